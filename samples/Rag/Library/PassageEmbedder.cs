using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>Gives each passage one vector, from the model or from a previous version of its file.</summary>
internal sealed class PassageEmbedder(Embedder embedder, KeptVectors? kept = null)
{
    private readonly float[] _placeholder = new float[embedder.Dimension];

    public static string TextOf(Passage passage) => $"{HeadingOf(passage)}.\n{passage.CleanText}";

    public static string HeadingOf(Passage passage) => passage.Heading.Replace(Passage.HeadingSeparator, ". ", StringComparison.Ordinal);

    public async Task<IReadOnlyList<EmbeddedPassage>> EmbedAsync(IReadOnlyList<Passage> passages, CancellationToken ct)
    {
        var texts = passages.Select(TextOf).ToList();
        var known = kept is null ? [] : await kept.FindAsync(texts, ct);
        var fresh = new Queue<ReadOnlyMemory<float>>(
            await embedder.EmbedAsync(texts.Where(text => !known.ContainsKey(text)), ct, isBackground: true));
        return [.. passages.Zip(texts, (p, text) => new EmbeddedPassage(p, known.TryGetValue(text, out var old) ? old : fresh.Dequeue()))];
    }

    /// <summary>
    /// Prepares a file's rows without calling the model. Unchanged text keeps its vector, even if the file name or a heading above it has
    /// changed. New text gets a placeholder, which is permanent if the passage has no clean text.
    /// </summary>
    public List<EmbeddedPassage> Reuse(string path, IEnumerable<Passage> passages, IEnumerable<StoredPassage> previous)
    {
        var byText = previous.OrderBy(p => !p.HasVector).DistinctBy(p => (p.Passage.Heading, KeyOf(p.Passage)))
            .ToLookup(p => KeyOf(p.Passage));
        return [.. passages.Select(p =>
        {
            var old = byText[KeyOf(p)].MaxBy(o => o.Passage.Heading == p.Heading);
            var isSame = old?.Path == path && (old.Passage.Heading, old.Passage.Text) == (p.Heading, p.Text);
            var terms = isSame && p.CleanText.Length > 0 ? old!.Terms : null; // Without clean text, they depend on the position.
            var isFinal = old is { HasVector: true } || p.CleanText.Length == 0;
            return new EmbeddedPassage(p, old?.Vector ?? _placeholder, terms ?? PassageTerms.Of(path, p), isFinal);
        })];
    }

    private static string KeyOf(Passage passage) => passage.CleanText.Length > 0 ? passage.CleanText.TrimEnd() : passage.Text;
}
