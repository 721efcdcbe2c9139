using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// Ranks the sentences of the retrieved passages in stages of rising cost: all by words and their passage's vector, the best of those by
/// their own vectors, and the best of those with the cross-encoder.
/// </summary>
internal sealed class Ranker(Embedder embedder, CrossEncoder? crossEncoder)
{
    public const int RerankedMax = 20;
    public const int EmbeddedMax = 3 * RerankedMax;
    private const int EndpointPassagesMax = 5;

    private readonly SentenceEmbedder _sentences = new(embedder);

    /// <param name="vector">The question's embedding.</param>
    public async Task<IReadOnlyList<Candidate>> RankAsync(
        Question question, ReadOnlyMemory<float> vector, IReadOnlyList<StoredPassage> passages, CancellationToken ct)
    {
        var ranking = WordMatch.Measure(question, passages).ToList();
        if (question.Scoring == Scoring.Words)
        {
            // To the built-in model, any two texts in a language that it does not know look similar.
            return Sorted(ranking);
        }
        // An endpoint may count each text against a quota.
        var (passagesMax, sentencesMax) = embedder.Probe is null ? (passages.Count, EmbeddedMax) : (EndpointPassagesMax, RerankedMax);
        var pending = await _sentences.EmbedAsync(
            passages.Where(p => !p.HasVector).Take(passagesMax).Select(p => PassageEmbedder.TextOf(p.Passage)), ct);
        ranking = Sorted(ranking.Select(c => c with { Signals = c.Signals with { PassageSimilarity = SimilarityOf(c.Passage) } }));
        var similarities = await _sentences.SimilaritiesAsync(vector, [.. ranking.Take(sentencesMax)], ct);
        var embedded = ranking.Zip(similarities, (c, similarity) => c with { Signals = c.Signals with { Similarity = similarity } });
        ranking = [.. Sorted(embedded), .. ranking.Skip(sentencesMax)];
        if (crossEncoder is null || question.Scoring != Scoring.Models || ranking.Count == 0)
        {
            return ranking;
        }
        var odds = crossEncoder.Score(question.Text, [.. ranking.Take(RerankedMax).Select(c => (c.Passage.Passage, c.Unit))]);
        var reranked = ranking.Zip(odds, (c, score) => c with { Signals = c.Signals with { CrossEncoder = score }, IsReranked = true });
        return [.. Sorted(reranked), .. ranking.Skip(RerankedMax)];

        List<Candidate> Sorted(IEnumerable<Candidate> candidates) =>
            [.. candidates.Select(c => c with { Score = c.Signals.Dot(question.Scoring.Ranking) }).OrderByDescending(c => c.Score)];

        float SimilarityOf(StoredPassage p) =>
            !p.HasVector && pending.GetValueOrDefault(PassageEmbedder.TextOf(p.Passage)) is { IsEmpty: false } own
                ? TensorPrimitives.Dot(vector.Span, own.Span)
                : p.Score;
    }
}
