using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tests;

public sealed class TokenCountTests
{
    [Theory]
    [InlineData("{}")]
    [InlineData("{'type': 'english'}")]
    [InlineData("{'stop_words': ['a']}")]
    [InlineData("{'tokenizer': 'standard'}")]
    [InlineData("{'tokenizer': 'standard', 'filter': ['lowercase']}")]
    [InlineData("{'tokenizer': 'standard', 'filter': ['alphanumonly']}")]
    [InlineData("{'tokenizer': 'whitespace', 'filter': ['lowercase']}")]
    public void Term_frequencies_are_those_of_the_tokens(string parameters)
    {
        var (analyzer, random) = (Fields.Analyzer(parameters), new Random(1));
        for (var length = 0; length < 400; length++)
        {
            var text = string.Concat(Enumerable.Range(0, length).Select(_ => (char)random.Next(length % 4 == 0 ? 256 : 128)));
            Assert.Equal(TokenCounts.Of(new TextAnalyzer(analyzer.Analyze), text).ToArray(), TokenCounts.Of(analyzer, text).ToArray());
        }
    }
}
