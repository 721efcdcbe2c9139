using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Tests;

public sealed class WordSplitterTests
{
    [Fact]
    public void Ascii_text_is_split_like_other_text()
    {
        var random = new Random(1);
        for (var length = 0; length < 2_000; length++)
        {
            var choices = length % 3 == 0 ? "aZ9aZ9aZ9aZ9aZ9aZ9aZ9 " : "/09:@AZ[`az{ \u0010\u007F";
            var text = new string(random.GetItems(choices.AsSpan(), length % 200));
            Assert.Equal(WordSplitter.Standard(text + "，"), WordSplitter.Standard(text));
        }
    }
}
