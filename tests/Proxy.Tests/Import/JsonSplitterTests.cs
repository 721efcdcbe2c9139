using System.Text;
using System.Text.Json;
using MiniMilvus.Import.Literals;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>The splitter finds the same values and the same errors as a reader that makes a token of every number.</summary>
public sealed class JsonSplitterTests
{
    private const int Texts = 3000;
    private const string Alphabet = "01-.e, \n[]{}\":x";

    private static readonly string[] s_leaves = ["0", "-1.5", "2e-300", "0.012345678901234567", "null", "\"\"", "\"]\"", "\"[1\\\"\""];

    [Fact]
    public void Well_formed_text_is_split_into_its_values()
    {
        var random = new Random(1);
        for (var i = 0; i < Texts; i++)
        {
            var json = Encoding.UTF8.GetBytes(RandomArray(random, depth: 0));
            var expected = Expected(json, isFinalBlock: true);

            Assert.Equal(expected, Outcome(parts => Split(JsonSplitter.OfWellFormed(json), parts)));
            Assert.Equal(expected, Outcome(parts => Split(JsonSplitter.Checking(json), parts)));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Damaged_or_truncated_text_has_the_outcome_of_a_plain_reader(bool isFinalBlock)
    {
        var random = new Random(2);
        for (var i = 0; i < Texts; i++)
        {
            var text = RandomArray(random, depth: 0);
            var at = random.Next(text.Length);
            text = i % 4 == 0 ? text[..at] : text.Remove(at, random.Next(2)).Insert(at, Alphabet[random.Next(Alphabet.Length)].ToString());
            var json = Encoding.UTF8.GetBytes(text);

            Assert.Equal(Expected(json, isFinalBlock), Outcome(parts => Split(JsonSplitter.Checking(json, isFinalBlock), parts)));
        }
    }

    private static string RandomArray(Random random, int depth)
    {
        var items = Enumerable.Range(0, random.Next(6)).Select(_ => RandomValue(random, depth + 1));
        return $"[{string.Join(random.Next(2) == 0 ? "," : ",\n ", items)}]";
    }

    private static string RandomValue(Random random, int depth) => random.Next(depth < 3 ? 4 : 1) switch
    {
        0 => s_leaves[random.Next(random.Next(4) == 0 ? s_leaves.Length : 4)],
        1 => random.Next(4) == 0 ? "{}" : $$"""{"a": {{RandomValue(random, depth + 1)}},"b":{{RandomValue(random, depth + 1)}} }""",
        _ => RandomArray(random, depth),
    };

    private static void Split(JsonSplitter splitter, List<string> parts)
    {
        while (splitter.Read() && splitter.Take() is { IsEmpty: false } value)
        {
            parts.Add(Encoding.UTF8.GetString(value.Span));
        }
    }

    private static List<string> Expected(byte[] json, bool isFinalBlock) => Outcome(parts =>
    {
        var reader = new Utf8JsonReader(json, isFinalBlock, new JsonReaderState(JsonText.ReaderOptions));
        reader.Read();
        while (reader.Read())
        {
            var start = (int)reader.TokenStartIndex;
            if (reader.TokenType != JsonTokenType.PropertyName && !reader.TrySkip())
            {
                break;
            }

            parts.Add(Encoding.UTF8.GetString(json[start..(int)reader.BytesConsumed]));
        }
    });

    private static List<string> Outcome(Action<List<string>> split)
    {
        var parts = new List<string>();
        try
        {
            split(parts);
        }
        catch (JsonException e)
        {
            parts.Add(e.Message);
        }

        return parts;
    }
}
