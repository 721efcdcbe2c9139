using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// Answers a question by quoting the best sentences of the retrieved passages. Below the confidence threshold the quotes are marked as
/// unsure; if no sentence is related to the question, the answer is "I don't know".
/// </summary>
internal sealed class Answerer(Embedder embedder, CrossEncoder? crossEncoder, int passages, double? threshold, AnswerWriter? writer)
{
    public const int QuestionCharsMax = 4_000;
    public const int QuotesMax = 3;
    public const int SearchLimitMax = 100;

    /// <summary>Sentences whose score is within this distance of the best are quoted too.</summary>
    private const double LeadMax = 2.5;

    /// <summary>An endpoint's retries can outlast an assistant's call.</summary>
    private static readonly TimeSpan QueryEmbeddingTimeout = TimeSpan.FromSeconds(10);

    private readonly Ranker _ranker = new(embedder, crossEncoder);

    /// <returns>The answer, and all sentences that were considered, best first.</returns>
    public async Task<(Answer Answer, IReadOnlyList<Candidate> Ranking)> AnswerAsync(
        string text, PassageStore store, IEnumerable<string> sources, CancellationToken ct)
    {
        CheckLength(text);
        var start = Stopwatch.GetTimestamp();
        var vector = await embedder.EmbedAsync(text, ct);
        var words = Question.SearchTextOf(text);
        var embedded = Stopwatch.GetTimestamp();
        var found = await store.FindAsync(vector, words, sources, passages, ct);
        var searched = Stopwatch.GetTimestamp();
        var question = Question.Of(text, found, embedder.IsBuiltIn);
        var ranking = await _ranker.RankAsync(question, vector, found, ct);
        var answer = Compose(question, ranking);
        if (answer.IsKnown && writer is not null)
        {
            var (written, notice) = await writer.WriteAsync(text, answer, ranking, ct);
            answer = written.WithNotice(notice);
        }
        var timing = new AnswerTiming(
            Stopwatch.GetElapsedTime(start, embedded), Stopwatch.GetElapsedTime(embedded, searched), Stopwatch.GetElapsedTime(searched));
        return (answer with { Timing = timing }, ranking);
    }

    /// <summary>The best passages by the database's hybrid search alone. Their order does not depend on the limit.</summary>
    /// <param name="onKeywordsOnly">Allows a keyword search if the endpoint cannot embed the query, and receives the reason.</param>
    public async Task<IReadOnlyList<StoredPassage>> SearchAsync(
        string query, PassageStore store, IEnumerable<string> sources, int limit, CancellationToken ct, string? condition = null,
        Action<string>? onKeywordsOnly = null)
    {
        CheckSearch(query, limit);
        var mayFallBack = onKeywordsOnly is not null && store.HasWords && !embedder.IsBuiltIn;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(ct);
        deadline.CancelAfter(mayFallBack ? QueryEmbeddingTimeout : Timeout.InfiniteTimeSpan);
        (ReadOnlyMemory<float> Vector, int Depth) nearest;
        try
        {
            nearest = (await embedder.EmbedAsync(query, deadline.Token), SearchLimitMax);
        }
        catch (Exception e) when (mayFallBack && !ct.IsCancellationRequested)
        {
            onKeywordsOnly!(deadline.IsCancellationRequested ? $"no result within {QueryEmbeddingTimeout.TotalSeconds} s." : e.Message);
            nearest = (new float[embedder.Dimension], 0);
        }
        return await store.FuseAsync(
            nearest.Vector, Question.SearchTextOf(query), sources, (nearest.Depth, SearchLimitMax), limit, ct, condition: condition);
    }

    public static void CheckSearch(string query, int limit)
    {
        CheckLength(query);
        if (string.IsNullOrWhiteSpace(query) || limit is < 1 or > SearchLimitMax)
        {
            throw MiniMilvusException.Invalid($"A search needs a query that is not blank and a limit from 1 to {SearchLimitMax}.");
        }
    }

    /// <summary>Loads the cross-encoder ahead of a question that is certain to come.</summary>
    public void WarmUp() => crossEncoder?.Score("When does it open?", [(CarryOver.Note("It opens at noon."), 0)]);

    /// <summary>The answer that a ranking gives, without a language model.</summary>
    public Answer Compose(Question question, IReadOnlyList<Candidate> ranking)
    {
        if (ranking.Count == 0)
        {
            return new Answer(false, 0, [], null, null, default);
        }
        var (scoring, confidenceMin) = (question.Scoring, threshold ?? Scoring.DefaultThreshold);
        var related = ranking.Take(Ranker.RerankedMax)
            .Where(c => scoring.IsRelated(c.Signals) || scoring.ConfidenceOf(c.Signals) >= confidenceMin).ToList();
        var best = related.FirstOrDefault(ranking[0]);
        // The weights are fitted within one language. Across languages, a shared name is enough to score well.
        var isForeign = LanguageDetector.Differ(question.Text, best.Passage.Passage.CleanText);
        var confidence = isForeign ? 0 : scoring.ConfidenceOf(best.Signals);
        var answer = related.Count == 0
            ? new Answer(false, confidence, [], null, QuoteRange.Around(best).ToQuote(0), default)
            : new Answer(true, confidence, [.. Quotes(related)], null, null, default) { IsUnsure = confidence < confidenceMin };
        return answer
            .WithNotice(scoring == Scoring.Words ? $"Ranked by words: the model does not know {question.Language.Name}." : null)
            .WithNotice(isForeign ? "The question and the best match are in different languages." : null);
    }

    private static void CheckLength(string text)
    {
        if (text.Length > QuestionCharsMax)
        {
            throw MiniMilvusException.Invalid(string.Create(
                CultureInfo.InvariantCulture, $"The question has {text.Length:N0} characters; the limit is {QuestionCharsMax:N0}."));
        }
    }

    private static IEnumerable<Quote> Quotes(List<Candidate> ranking)
    {
        var chosen = new List<QuoteRange>();
        // A sentence that only repeats the question is no answer, so the runner-up from its passage is quoted whatever its score.
        var said = ranking[0].IsEcho && ranking.Count > 1 && ranking[1].Passage.Id == ranking[0].Passage.Id ? ranking[1] : ranking[0];
        foreach (var candidate in ranking.TakeWhile(
            c => chosen.Count < QuotesMax && (c == said || ranking[0].Score - c.Score <= LeadMax)))
        {
            if (chosen.Exists(c => c.Contains(candidate) || c.Text.Contains(candidate.Text, StringComparison.Ordinal)))
            {
                continue;
            }
            var range = QuoteRange.Around(candidate);
            var other = chosen.FindIndex(range.Overlaps);
            if (other < 0)
            {
                chosen.Add(range);
            }
            else
            {
                chosen[other] = chosen[other].With(range);
            }
        }
        return chosen.Select((c, i) => c.ToQuote(i + 1));
    }
}
