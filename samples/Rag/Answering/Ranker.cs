using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// Ranks the sentences of the retrieved passages in stages of rising cost: all by words and their passage's vector, the best of those by
/// their own vectors, and the best of those with the cross-encoder. The first sentence below a heading that is a question is matched
/// by that question too, because an answer such as "Yes, on a lead." shares nothing with what was asked.
/// </summary>
internal sealed class Ranker(Embedder embedder, CrossEncoder? crossEncoder)
{
    public const int RerankedMax = 20;
    public const int EmbeddedMax = 3 * RerankedMax;
    private const int EndpointPassagesMax = 5;

    /// <summary>Two questions with this similarity are as likely to ask the same as not.</summary>
    public const double SameQuestionMin = 0.6;

    /// <summary>The log odds of that, per unit of similarity.</summary>
    private const double SameQuestionSlope = 20;

    private readonly SentenceEmbedder _sentences = new(embedder);

    /// <summary>Sets <see cref="StoredPassage.QuestionSimilarity"/>.</summary>
    public async Task<IReadOnlyList<StoredPassage>> MatchQuestionsAsync(
        ReadOnlyMemory<float> vector, IReadOnlyList<StoredPassage> passages, CancellationToken ct)
    {
        var questions = passages.SelectMany(p => p.Passage.Questions());
        var vectors = await _sentences.EmbedAsync(embedder.Probe is null ? questions : questions.Take(RerankedMax), ct);
        return [.. passages.Select(p => p with { QuestionSimilarity = p.Passage.Questions().Select(Similarity).DefaultIfEmpty().Max() })];

        float Similarity(string question) =>
            vectors.GetValueOrDefault(question) is { IsEmpty: false } own ? TensorPrimitives.Dot(vector.Span, own.Span) : 0;
    }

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
            [.. candidates.Select(c => question.Scoring == Scoring.Words ? c : WithQuestion(c))
                .Select(c => c with { Score = c.Signals.Dot(question.Scoring.Ranking) }).OrderByDescending(c => c.Score)];

        float SimilarityOf(StoredPassage p) =>
            !p.HasVector && pending.GetValueOrDefault(PassageEmbedder.TextOf(p.Passage)) is { IsEmpty: false } own
                ? TensorPrimitives.Dot(vector.Span, own.Span)
                : p.Score;
    }

    /// <summary>Each model's signal becomes that of the heading's question, where that is the better match.</summary>
    private static Candidate WithQuestion(Candidate candidate)
    {
        var (signals, similarity) = (candidate.Signals, candidate.QuestionSimilarity);
        if (similarity <= 0)
        {
            return candidate;
        }
        var odds = SameQuestionSlope * (similarity - SameQuestionMin);
        return candidate with
        {
            Signals = signals with
            {
                Similarity = Math.Max(signals.Similarity, similarity),
                PassageSimilarity = Math.Max(signals.PassageSimilarity, similarity),
                CrossEncoder = candidate.IsReranked ? Math.Max(signals.CrossEncoder, odds) : 0,
            },
        };
    }
}
