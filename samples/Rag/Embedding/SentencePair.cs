using Microsoft.ML.Tokenizers;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Embedding;

/// <summary>A question beside a sentence, as word pieces: what the model that compares them reads.</summary>
/// <param name="SentenceStart">Where the question's part ends.</param>
internal readonly record struct SentencePair(int[] Tokens, int SentenceStart)
{
    private const int QuestionMax = 48;
    private const int SentenceMax = 72;
    private const int HeadingMax = 16;
    private const int BeforeMax = 32;

    /// <summary>
    /// For each piece: 0 in the question and 1 behind it; 2 more where the other part has it too. A model this small would hardly notice by
    /// itself that one word of the question is missing.
    /// </summary>
    public int[] Kinds()
    {
        var kinds = new int[Tokens.Length];
        for (var i = 0; i < kinds.Length; i++)
        {
            var other = i < SentenceStart ? Tokens.AsSpan(SentenceStart) : Tokens.AsSpan(0, SentenceStart);
            kinds[i] = (i < SentenceStart ? 0 : 1) + (other.Contains(Tokens[i]) ? 2 : 0);
        }
        return kinds;
    }

    /// <summary>The sentence comes with the one before it and with its headings: "It costs 5 euros" alone says little.</summary>
    public static SentencePair Of(BertTokenizer tokenizer, int[] question, Passage passage, int unit)
    {
        var before = unit == 0 || passage.Units[unit].StandsAlone ? "" : passage.TextOf(passage.Units[unit - 1]);
        var heading = passage.Heading.Replace(Passage.HeadingSeparator, ". ", StringComparison.Ordinal);
        return Of(tokenizer, question, Sentence(tokenizer, passage.TextOf(passage.Units[unit]), before, heading));
    }

    /// <summary>What of a pair is the sentence's alone.</summary>
    public static int[] Sentence(BertTokenizer tokenizer, string sentence, string before, string heading) =>
    [
        .. Pieces(tokenizer, sentence).Take(SentenceMax), tokenizer.SeparatorTokenId,
        .. Pieces(tokenizer, heading).TakeLast(HeadingMax), tokenizer.SeparatorTokenId,
        .. Pieces(tokenizer, before).TakeLast(BeforeMax), tokenizer.SeparatorTokenId,
    ];

    public static SentencePair Of(BertTokenizer tokenizer, int[] question, int[] sentence) =>
        new([tokenizer.ClassificationTokenId, .. question, tokenizer.SeparatorTokenId, .. sentence], question.Length + 2);

    public static int[] Question(BertTokenizer tokenizer, string question) => [.. Pieces(tokenizer, question).Take(QuestionMax)];

    private static IReadOnlyList<int> Pieces(BertTokenizer tokenizer, string text) =>
        text.Length == 0 ? [] : tokenizer.EncodeToIds(Letters.Fold(GermanGlossary.ToEnglish(text)), addSpecialTokens: false);
}
