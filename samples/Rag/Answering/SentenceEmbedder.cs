using System.Collections.Concurrent;
using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Answering;

/// <summary>Embeds the sentences that an answer considers. Follow-up questions mostly meet the same ones, so they are cached.</summary>
internal sealed class SentenceEmbedder(Embedder embedder)
{
    private const int CachedFloatsMax = 1 << 20;

    private readonly ConcurrentDictionary<string, ReadOnlyMemory<float>> _cache = new();

    /// <summary>
    /// A sentence often refers to its subject only as "it", so its vector is shifted toward that of its headings. This ranks as well as
    /// embedding both together.
    /// </summary>
    public async Task<IEnumerable<float>> SimilaritiesAsync(
        ReadOnlyMemory<float> question, IReadOnlyList<Candidate> sentences, CancellationToken ct)
    {
        var headings = sentences.Select(c => PassageEmbedder.HeadingOf(c.Passage.Passage)).ToList();
        var vectors = await EmbedAsync(sentences.Select(c => c.Text).Concat(headings.Where(h => h.Length > 0)), ct);
        if (vectors.Values.Any(vector => vector.IsEmpty))
        {
            return sentences.Select(c => (float)c.Signals.PassageSimilarity);
        }
        return sentences.Zip(headings, (c, heading) => TensorPrimitives.Dot(
            question.Span, heading.Length == 0 ? vectors[c.Text].Span : Shift(vectors[c.Text].Span, vectors[heading].Span)));
    }

    /// <summary>If an endpoint is busy or fails, vectors are left empty: they only refine the ranking.</summary>
    public async Task<Dictionary<string, ReadOnlyMemory<float>>> EmbedAsync(IEnumerable<string> texts, CancellationToken ct)
    {
        var vectors = texts.Distinct().ToDictionary(text => text, text => _cache.GetValueOrDefault(text));
        var missing = vectors.Where(v => v.Value.IsEmpty).Select(v => v.Key).ToList();
        if (_cache.Count > CachedFloatsMax / embedder.Dimension)
        {
            _cache.Clear();
        }
        IReadOnlyList<ReadOnlyMemory<float>> embedded = [];
        await UserErrors.TryAsync(_ => { }, async () => embedded = await (embedder.WithoutRetries ?? embedder).EmbedAsync(missing, ct));
        foreach (var (text, vector) in missing.Zip(embedded))
        {
            _cache[text] = vectors[text] = vector;
        }
        return vectors;
    }

    /// <summary>The mean of the sentence's vector and the unit vector halfway between it and the headings.</summary>
    private static float[] Shift(ReadOnlySpan<float> sentence, ReadOnlySpan<float> heading)
    {
        var mean = new float[sentence.Length];
        TensorPrimitives.Add(heading, sentence, mean);
        TensorPrimitives.MultiplyAdd(mean, 1 / Math.Max(TensorPrimitives.Norm<float>(mean), 1e-6f), sentence, mean);
        TensorPrimitives.Multiply(mean, 0.5f, mean);
        return mean;
    }
}
