using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class LikeTests
{
    private static readonly string[] s_characters = ["a", "a", "b", "é", "中", "\U0001F600", "%", "_", "\\"];
    private static readonly string[] s_tokens = ["a", "a", "b", "é", "中", "\U0001F600", "%", "%", "%", "_", "_", "\\%", "\\_", "\\\\"];

    [Fact]
    [Trait("Speed", "Slow")]
    public void Pattern_matches_alike_in_fields_documents_arrays_and_their_indexes()
    {
        var random = new Random(1);
        string[][] texts = [.. Enumerable.Range(0, 300).Select(_ => random.GetItems(s_characters, random.Next(7)))];
        string[] values = Array.ConvertAll(texts, text => string.Concat(text));
        ImmutableArray<Column> columns = Columns(values);
        var (plain, indexed) = (new FilterSource(columns), new FilterSource(columns, blockRows: 150, indexedRows: 300));
        int matches = 0;
        for (int round = 0; round < 1000; round++)
        {
            string[] tokens = random.GetItems(s_tokens, random.Next(6));
            var pattern = new LikePattern(string.Concat(tokens));
            int[] expected = [.. Enumerable.Range(0, texts.Length).Where(row => Matches(texts[row], tokens))];
            matches += expected.Length;
            foreach (string operand in (string[])["s", "doc['escaped']", "doc['raw']", "doc['list'][0]"])
            {
                var like = (LikeFilter)FilterExpression.Parse($"{operand} like 'a%b'", ColumnPredicateTests.Schema)!;
                var filter = ColumnPredicate.Compile(like with { Pattern = pattern });
                Assert.True(expected.SequenceEqual(Enumerable.Range(0, texts.Length).Where(plain.Select(filter).Get)), pattern.Text);
                Assert.True(expected.SequenceEqual(Enumerable.Range(0, texts.Length).Where(indexed.Select(filter).Get)), pattern.Text);
            }
        }

        Assert.InRange(matches, 5000, 100_000);
    }

    [Fact]
    public void Half_of_a_surrogate_pair_matches_nothing()
    {
        var pattern = new LikePattern("\uD83D%");
        Assert.False(pattern.IsMatch("\U0001F600"u8, default));
        Assert.False(pattern.IsMatch("\uFFFD"u8, default));
    }

    private static bool Matches(ReadOnlySpan<string> text, ReadOnlySpan<string> tokens) => tokens switch
    {
        [] => text.IsEmpty,
        ["%", .. var rest] => Matches(text, rest) || (!text.IsEmpty && Matches(text[1..], tokens)),
        [var token, .. var rest] =>
            !text.IsEmpty && (token == "_" || (token[0] == '\\' ? token[1..] : token) == text[0]) && Matches(text[1..], rest),
    };

    private static ImmutableArray<Column> Columns(string[] values) =>
    [
        new StringColumn(new FieldId(104), values),
        new JsonColumn(new FieldId(106), Array.ConvertAll(values, value => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(Document(value)))),
    ];

    private static string Document(string value)
    {
        string raw = value.Replace("\\", "\\\\", StringComparison.Ordinal);
        return $$"""{"escaped":"{{JsonEncodedText.Encode(value)}}","raw":"{{raw}}","list":["{{raw}}"]}""";
    }
}
