using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Tests;

/// <summary>docs/formats/message.md shows the bytes that the golden test holds.</summary>
public sealed class AnalyzedTextsTests
{
    private const string Golden = "6500000000000000" + "02000000" + "02000000" + "05000000" + "03000000"
        + "02000000" + "05000000" + "01000000" + "03000000"
        + "00000000" + "01010000" + "FF010000" + "2C010000" + "FE000000" + "610062006300";

    [Fact]
    public void Tokens_are_encoded_as_documented_and_precede_the_columns()
    {
        var bytes = Encode(rows: 2);

        Assert.Equal(1, bytes[6]);
        Assert.StartsWith(Golden, Convert.ToHexString(bytes.AsSpan(MessageCodec.HeaderBytes)), StringComparison.Ordinal);
        var texts = Assert.Single(Assert.IsType<InsertBody>(MessageCodec.Decode(bytes, default).Body).Texts);
        Assert.Equal([("a", 0), ("bc", 1)], TokensOf(texts, 0));
        Assert.Equal([("bc", 300), ("a", TextToken.NoPosition)], TokensOf(texts, 1));
    }

    [Fact]
    public void Message_that_is_cut_short_or_has_other_rows_is_corrupted()
    {
        var whole = Encode(rows: 2);
        var damaged = Enumerable.Range(0, whole.Length).Select(length => whole[..length]).Append(Encode(rows: 3));

        Assert.All(damaged, bytes =>
            Assert.Equal(ErrorKind.Corrupted, Assert.Throws<MiniMilvusException>(() => MessageCodec.Decode(bytes, default)).Kind));
    }

    private static byte[] Encode(int rows)
    {
        var writer = new AnalyzedTextsWriter(new FieldId(101), expectedEntries: 0);
        var a = writer.AddToken("a");
        var bc = writer.AddToken("bc");
        writer.AddOccurrence(a, 0);
        writer.AddOccurrence(bc, 1);
        writer.EndRow();
        writer.AddOccurrence(bc, 300);
        writer.AddOccurrence(a, TextToken.NoPosition);
        writer.EndRow();

        var keys = new ScalarColumn<long>(new FieldId(100), DataType.Int64, new long[rows]);
        var insert = new InsertBody(new(7), new(8), new(9), 1, new RowBatch(keys.Field, [keys])) { Texts = [writer.ToTexts()] };
        return MessageCodec.Encode(new LogMessage { Term = new(2), TimeTick = new(3), Body = insert }).ToArray();
    }

    private static List<(string Token, int Position)> TokensOf(AnalyzedTexts texts, int row)
    {
        var tokens = new List<(string Token, int Position)>();
        foreach (var (token, position) in texts.OccurrencesAt(row))
        {
            tokens.Add((texts.TokenAt(token).ToString(), position));
        }

        return tokens;
    }
}
