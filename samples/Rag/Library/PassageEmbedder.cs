using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Gives passages and their sentences vectors. By itself a sentence often only says "it", so its vector is turned towards that of its
/// headings. That ranks as well as embedding it once more below them, which is two fifths of the work.
/// </summary>
internal sealed class PassageEmbedder(Embedder embedder)
{
    private readonly int _unitsMax = UnitVectors.UnitsMax(embedder.Dimension);

    /// <summary>How many units a passage is best cut into.</summary>
    public int UnitsMax => Math.Min(Chunker.UnitsMax, _unitsMax);

    public async Task<IReadOnlyList<EmbeddedPassage>> EmbedAsync(IReadOnlyList<Passage> passages, CancellationToken ct)
    {
        // Typed sentences, and passages that were cut for another model, may have more units than fit into a row.
        passages = [.. passages.Select(p => p.WithUnits(_unitsMax))];
        var headings = passages.Select(HeadingOf).Where(h => h.Length > 0);
        var texts = passages.SelectMany(p => p.Units.Select(p.TextOf).Prepend(TextOf(p))).Concat(headings).Distinct().ToList();
        var vectors = texts.Zip(await embedder.EmbedAsync(texts, ct)).ToDictionary();
        return [.. passages.Select(p => new EmbeddedPassage(p, vectors[TextOf(p)], [.. p.Units.Select(u => VectorOf(p, u))]))];

        ReadOnlyMemory<float> VectorOf(Passage passage, Unit unit) => passage.Heading.Length == 0
            ? vectors[passage.TextOf(unit)]
            : Below(vectors[HeadingOf(passage)].Span, vectors[passage.TextOf(unit)].Span);
    }

    public static ILookup<string, StoredPassage> ByText(IEnumerable<StoredPassage> stored) =>
        stored.DistinctBy(p => (p.Passage.Heading, KeyOf(p.Passage))).ToLookup(p => KeyOf(p.Passage));

    /// <summary>
    /// Embeds only passages whose text is new. The others keep their vectors, even if the file name or a heading above them has changed.
    /// </summary>
    public async Task<IReadOnlyList<EmbeddedPassage>> EmbedAsync(
        IReadOnlyList<Passage> passages, ILookup<string, StoredPassage> previous, CancellationToken ct)
    {
        var matches = passages.Select(p => (New: p, Old: previous[KeyOf(p)].MaxBy(old => old.Passage.Heading == p.Heading))).ToList();
        var changed = matches.Where(m => m.Old is null).Select(m => m.New).ToList();
        var embedded = new Queue<EmbeddedPassage>(changed.Count == 0 ? [] : await EmbedAsync(changed, ct));
        return [.. matches.Select(m => m.Old is null ? embedded.Dequeue()
            : new(m.New, m.Old.Vector, [.. m.Old.UnitVectors], true, m.Old.Passage.Heading == m.New.Heading ? m.Old.Terms : null))];
    }

    /// <summary>Without sentences: enough to find passages, and not to answer from them.</summary>
    public async Task<IReadOnlyList<EmbeddedPassage>> EmbedWholeAsync(IReadOnlyList<Passage> passages, CancellationToken ct)
    {
        var vectors = await embedder.EmbedAsync(passages.Select(TextOf), ct);
        return [.. passages.Zip(vectors, (passage, vector) => new EmbeddedPassage(passage with { Units = [] }, vector, []))];
    }

    private static string KeyOf(Passage passage) => string.Join('\0', passage.Units.Select(passage.TextOf).Append(passage.Text.TrimEnd()));

    private static string TextOf(Passage passage) => $"{HeadingOf(passage)}.\n{passage.Text}";

    private static string HeadingOf(Passage passage) => passage.Heading.Replace(Passage.HeadingSeparator, ". ", StringComparison.Ordinal);

    /// <summary>The mean of the sentence by itself, and of the direction between it and its headings.</summary>
    private static float[] Below(ReadOnlySpan<float> heading, ReadOnlySpan<float> sentence)
    {
        var mean = new float[sentence.Length];
        TensorPrimitives.Add(heading, sentence, mean);
        TensorPrimitives.MultiplyAdd(mean, 1 / Math.Max(TensorPrimitives.Norm<float>(mean), 1e-6f), sentence, mean);
        TensorPrimitives.Multiply(mean, 0.5f, mean);
        return mean;
    }
}
