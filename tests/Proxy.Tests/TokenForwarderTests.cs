using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

public sealed class TokenForwarderTests
{
    private static readonly AnalyzedTexts s_texts = OneRow();

    private static readonly RowBatch s_rows = new(new FieldId(100),
    [
        new ScalarColumn<long>(new FieldId(100), DataType.Int64, new long[1]),
        new SparseVectorColumn(new FieldId(102), new ReadOnlyMemory<byte>[1]) { Input = s_texts },
        new SparseVectorColumn(new FieldId(103), new ReadOnlyMemory<byte>[1]) { Input = s_texts },
    ]);

    [Fact]
    public void Tokens_that_feed_two_functions_are_sent_once() => Assert.Same(s_texts, Assert.Single(TokenForwarder.Find(s_rows)));

    [Theory]
    [InlineData(4, 2, 1)]
    [InlineData(3, 2, 0)]
    [InlineData(4, 1, 0)]
    public void Tokens_are_left_out_near_a_size_limit(int messagesPerRequest, int messagesPerEntry, int fields)
    {
        var insert = new InsertBody(new(7), new(8), new(9), 1, s_rows) { Texts = [s_texts] };
        var forwarder = new TokenForwarder(messagesPerRequest * insert.Bytes, messagesPerEntry * (int)insert.Bytes);

        var limited = forwarder.Limit([insert, insert]).Cast<InsertBody>();

        Assert.Equal([(s_rows, fields), (s_rows, fields)], limited.Select(message => (message.Rows, message.Texts.Length)));
    }

    private static AnalyzedTexts OneRow()
    {
        var writer = new AnalyzedTextsWriter(new FieldId(101), expectedEntries: 1);
        writer.AddOccurrence(writer.AddToken("fox"), 0);
        writer.EndRow();
        return writer.ToTexts();
    }
}
