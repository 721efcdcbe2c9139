using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Tests;

public sealed class TextAnalyzerTests
{
    [Theory]
    [InlineData("", "Grüße, Welt! C3PO e-mail", "grüße welt c3po e mail")]
    [InlineData("""{"type":"standard","stop_words":["the"]}""", "The end of the road", "end of road")]
    [InlineData("""{"type":"english"}""", "The runners were running to connected connections", "runner were run connect connect")]
    [InlineData("""{"tokenizer":"whitespace"}""", "Keep-It  as it Is.", "Keep-It as it Is.")]
    [InlineData("""{"tokenizer":"standard","filter":["lowercase",{"type":"stop","stop_words":["_english_","x"]}]}""", "X is not Y", "y")]
    [InlineData("", "हिन्दी में u\u0308ber x² ❤️", "हिन्दी में u\u0308ber x²")]
    [InlineData("", "向量数据库，很快", "向量数据库 很快")]
    public void Texts_are_cut_as_the_field_says(string parameters, string text, string tokens) =>
        Assert.Equal(tokens.Split(' '), TextAnalyzer.Of(Field(parameters)).Tokens(text));

    [Theory]
    [InlineData("red fox", 1, "the fox", true)]
    [InlineData("red fox", 2, "the red hat", false)]
    [InlineData("red fox", 2, "fox fox fox", false)]
    [InlineData("red fox", 2, "a fox in red", true)]
    [InlineData("red red", 2, "red", true)]
    [InlineData("red fox", 3, "red fox", false)]
    [InlineData("", 1, "red fox", false)]
    public void A_text_matches_when_it_has_enough_of_the_words(string wanted, int minimum, string text, bool expected) =>
        Assert.Equal(expected, TextQuery.AnyOf(TextAnalyzer.Of(Field("")), wanted, minimum).IsMatch(text));

    [Theory]
    [InlineData("red fox", 0, "a red fox", true)]
    [InlineData("red fox", 0, "a red, quick fox", false)]
    [InlineData("red fox", 1, "a red, quick fox", true)]
    [InlineData("red fox", 1, "a fox red", false)]
    [InlineData("red fox", 2, "a fox red", true)]
    [InlineData("a b c", 2, "a x b x c", true)]
    [InlineData("a b c", 1, "a x b x c", false)]
    [InlineData("a b c", 0, "a b x a b c", true)]
    [InlineData("a b a", 0, "a b", false)]
    [InlineData("a b a", 0, "a b a", true)]
    [InlineData("fox", 0, "red fox", true)]
    [InlineData("", 5, "red fox", false)]
    [InlineData("red fox", 4294967295, "fox hunt, then red", true)]
    public void A_phrase_is_found_where_its_words_are_near_enough(string phrase, long slop, string text, bool expected) =>
        Assert.Equal(expected, TextQuery.Phrase(TextAnalyzer.Of(Field("")), phrase, slop).IsMatch(text));

    [Theory]
    [InlineData("red red", 0, "red", false)]
    [InlineData("red red", 1, "red", false)]
    [InlineData("red red", 4294967295, "red", false)]
    [InlineData("red red", 1, "red fox red", true)]
    [InlineData("a b a", 2, "a b", false)]
    [InlineData("a b a", 2, "a b x x x x a", false)]
    [InlineData("a b a", 2, "a b x x a", true)]
    public void Repeated_word_of_a_phrase_needs_as_many_positions(string phrase, long slop, string text, bool expected) =>
        Assert.Equal(expected, TextQuery.Phrase(TextAnalyzer.Of(Field("")), phrase, slop).IsMatch(text));

    /// <summary>Each letter but "d" is a token. The letters of a word share its position, as the parts of a compound do.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void Phrase_matches_exactly_if_some_assignment_of_positions_fits_the_slop(int lettersMax)
    {
        var random = new Random(3);
        var analyzer = new TextAnalyzer(text => text.Split(' ')
            .SelectMany((word, place) => word.Where(c => c != 'd').Select(c => new TextToken($"{c}", place, 0, 1))));
        var found = 0;
        for (var round = 0; round < 20_000; round++)
        {
            var (phrase, text, slop) = (Words(7), Words(random.Next(10) == 0 ? 200 : 12), random.Next(random.Next(10) == 0 ? 20 : 6));
            var words = analyzer.Places(phrase).Distinct().ToList();
            var occurrences = analyzer.Places(text).Distinct().ToList();
            var expected = words.Count > 0 && Fits(words, occurrences, [], int.MaxValue / 2, int.MinValue / 2, slop);
            Assert.True(expected == TextQuery.Phrase(analyzer, phrase, slop).IsMatch(text), $"'{phrase}' ~{slop} in '{text}': {expected}");
            found += expected ? 1 : 0;
        }

        Assert.InRange(found, 2000, 18_000);

        string Words(int most) => string.Join(' ', Enumerable.Range(0, random.Next(1, most))
            .Select(_ => random.GetString("abcd", random.Next(4) == 0 ? lettersMax : 1)));

        // Tries every free occurrence for the next word. Low and high bound the shifts of the words so far.
        static bool Fits(
            List<(string Token, int Place)> words, List<(string Token, int Place)> text, HashSet<(string, int)> used,
            int low, int high, int slop)
        {
            if (used.Count == words.Count)
            {
                return true;
            }

            var word = words[used.Count];
            foreach (var occurrence in text.Where(o => o.Token == word.Token))
            {
                var shift = occurrence.Place - word.Place;
                if (Math.Max(high, shift) - Math.Min(low, shift) <= slop && used.Add(occurrence))
                {
                    if (Fits(words, text, used, Math.Min(low, shift), Math.Max(high, shift), slop))
                    {
                        return true;
                    }

                    used.Remove(occurrence);
                }
            }

            return false;
        }
    }

    /// <summary>To compare each word of the phrase with each of the text would take a billion steps.</summary>
    [Fact]
    public void A_phrase_and_a_text_that_repeat_their_words_are_soon_compared()
    {
        var analyzer = TextAnalyzer.Of(Field(""));
        string Repeated(int times) => string.Concat(Enumerable.Repeat("a b ", times));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(TextQuery.Phrase(analyzer, Repeated(16_000), 0).IsMatch(Repeated(16_100)));
        Assert.False(TextQuery.Phrase(analyzer, Repeated(16_000) + "a a", 0).IsMatch(Repeated(16_100)));
        Assert.False(TextQuery.Phrase(analyzer, Repeated(8_000), 2).IsMatch(string.Join("x y ", Enumerable.Repeat(Repeated(3_000), 6))));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100 << 20);
    }

    [Fact]
    public void Words_that_are_dropped_keep_their_places_in_a_phrase()
    {
        var analyzer = TextAnalyzer.Of(Field("""{"stop_words":["the","a"]}"""));
        Assert.True(TextQuery.Phrase(analyzer, "catch the fox", 0).IsMatch("catch a fox"));
        Assert.False(TextQuery.Phrase(analyzer, "catch the fox", 0).IsMatch("catch fox"));
    }

    [Theory]
    [InlineData("caresses caress")]
    [InlineData("ponies poni")]
    [InlineData("agreed agre")]
    [InlineData("hopping hop")]
    [InlineData("filing file")]
    [InlineData("happy happi")]
    [InlineData("relational relat")]
    [InlineData("probate probat")]
    [InlineData("controlling control")]
    [InlineData("adoption adopt")]
    [InlineData("sky sky")]
    public void English_words_lose_their_endings(string wordAndStem)
    {
        var words = wordAndStem.Split(' ');
        Assert.Equal(words[1], Assert.Single(TextAnalyzer.Of(Field("""{"type":"english"}""")).Tokens(words[0])));
    }

    [Fact]
    public void A_text_of_one_endless_word_is_a_token_as_it_is()
    {
        var text = new string('y', 65528) + "ational";
        Assert.Equal([text], TextAnalyzer.Of(Field("""{"type":"english"}""")).Tokens(text));
    }

    [Theory]
    [InlineData("""{"type":"chinese"}""", ErrorReason.NotSupported)]
    [InlineData("""{"tokenizer":"jieba"}""", ErrorReason.NotSupported)]
    [InlineData("""{"tokenizer":"standard","filter":["asciifolding"]}""", ErrorReason.NotSupported)]
    [InlineData("english", ErrorReason.InvalidParameter)]
    public void Analyzer_that_this_server_does_not_have_is_refused(string parameters, ErrorReason reason)
    {
        var refused = Assert.Throws<MiniMilvusException>(() => TextAnalyzer.Of(Field(parameters)));
        Assert.Equal((ErrorKind.Invalid, reason), (refused.Kind, refused.Reason));
        Assert.Contains("'text'", refused.Message, StringComparison.Ordinal);
    }

    private static FieldSchema Field(string parameters)
    {
        var field = new FieldSchema { Id = new FieldId(1), Name = "text", Type = DataType.VarChar };
        return field with { TypeParams = field.TypeParams.Add("analyzer_params", parameters) };
    }
}
