using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Language;

/// <summary>Words that are no typing errors: those of the sentence model and of <c>words.txt</c>, and their English plurals.</summary>
internal static class KnownWords
{
    private static readonly Lazy<HashSet<string>> Listed = new(Read);

    /// <param name="word">In small letters without accents.</param>
    public static bool Has(string word) => IsListed(word) || (word.EndsWith('s') && IsListed(word[..^1]));

    private static bool IsListed(string word) => SentenceModel.Words.Contains(word) || Listed.Value.Contains(word);

    private static HashSet<string> Read()
    {
        using var reader = new StreamReader(typeof(KnownWords).Assembly.GetManifestResourceStream("words.txt")!);
        var lines = reader.ReadToEnd().Split('\n', StringSplitOptions.TrimEntries);
        return [.. lines.Where(l => !l.StartsWith('#')).SelectMany(l => l.Split(' '))];
    }
}
