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

    private const string LocalModel = "--chat-url http://localhost:11434/v1 --chat-model llama3.2 --chat-temperature 0.2";
    private const string ModelHint = $"To summarize or explain, restart with a language model: {LocalModel}";

    /// <summary>Sentences whose score is within this distance of the best are quoted too.</summary>
    private const double LeadMax = 2.5;

    /// <summary>An endpoint's retries can outlast an assistant's call.</summary>
    private static readonly TimeSpan QueryEmbeddingTimeout = TimeSpan.FromSeconds(10);

    private readonly Ranker _ranker = new(embedder, crossEncoder);
    private bool _hasHinted;

    /// <summary>The commands that connect a local language model, or null if one is connected.</summary>
    /// <remarks>A semicolon separates them, because Windows PowerShell 5.1 has no other operator for that.</remarks>
    public string? ModelCommand => writer is not null ? null : "ollama pull llama3.2; "
        + $"{(RagOptions.Checkout is null ? "minimilvus-rag" : "dotnet run -c Release --project samples/Rag --")} {LocalModel}";

    /// <summary>How many hits have their sentences ranked, for a value of <c>--passages</c>.</summary>
    public static int RankedPassages(int passages) => passages + Math.Max(1, passages * 2 / 5);

    /// <param name="earlier">Null for a single question, which reaches a language model only if a sentence is related to it.</param>
    /// <param name="files">The files of the sources, newest first. They are enumerated only for a prompt.</param>
    /// <returns>The answer without a language model's text, and all sentences that were considered, best first.</returns>
    public async Task<(Answer Answer, IReadOnlyList<Candidate> Ranking)> QuoteAsync(
        string text, Conversation? earlier, PassageStore store, IEnumerable<string> sources, CancellationToken ct,
        IEnumerable<DocumentId>? files = null)
    {
        CheckLength(text);
        using var pause = embedder.Background.Pause();
        var (start, embedding, searching) = (Stopwatch.GetTimestamp(), TimeSpan.Zero, TimeSpan.Zero);
        var (searched, failure) = (sources.Prepend("").ToList(), (string?)null);
        var (reading, isFollowUp) = await FollowUp.ResolveAsync(text, earlier?.Subject ?? "", RetrieveAsync);
        var question = reading.Question;
        // A copy under another name is ranked too, because the question may name that file.
        var distinct = reading.Hits.DistinctBy(hit => (hit.Passage.Heading, hit.Content));
        var ranking = await _ranker.RankAsync(question, reading.Vector, [.. distinct], ct);
        var context = new AnswerContext(question.Text, isFollowUp, earlier ?? new("", [], [])) { Earlier = earlier };
        var answer = Compose(question, ranking) with { Context = context };
        var hasWords = ranking is [{ Signals.PassageWords: >= 0.5 }, ..]
            or [{ IsReranked: true, QuestionSimilarity: >= Ranker.SameQuestionMin }, ..];
        var isMatched = hasWords && answer is { IsKnown: true, IsUnsure: false };
        var next = FollowUp.Advance(context.Conversation, text, answer, hasWords, reading.Hits);
        var hints = writer is null && earlier is not null && !isMatched && !Interlocked.Exchange(ref _hasHinted, true);
        answer = answer.WithNotice(failure).WithNotice(hints ? ModelHint : null);
        answer = writer is null || (earlier is null && !answer.IsKnown)
            ? answer with { Context = context with { Conversation = next.Add(text) } }
            : await AddPromptAsync();
        return (answer with { Timing = new(embedding, searching, Stopwatch.GetElapsedTime(start) - embedding - searching) }, ranking);

        async Task<Answer> AddPromptAsync()
        {
            // Old evidence is preferably forgotten when the subject changes.
            var isKept = next.Evidence.Length <= Conversation.EvidenceMax / (next.Subject == earlier?.Subject ? 1 : 2)
                && (await store.GetAsync(next.Evidence, searched, ct)).Count == next.Evidence.Length;
            next = isKept ? next : next.WithoutAnswers();
            var quoted = answer.Quotes.Select(quote => reading.Hits.First(hit => Prompt.IsFrom(hit, quote)));
            IEnumerable<StoredPassage>[] rankings =
            [
                quoted.Concat(reading.Hits).Where(hit => hit.Passage.Units.Length > 0).DistinctBy(hit => hit.Content),
                await store.GetAsync([.. next.Turns.Reverse().SelectMany(turn => turn.Passages ?? [])], searched, ct),
                earlier is not { Documents.Count: > 0, Subject.Length: > 0 } ? [] : await store.FindAsync(
                    reading.Vector, Question.SearchTextOf(text), searched, QuotesMax, ct, FilterOf(earlier.Documents), failure is not null),
            ];
            var found = rankings.SelectMany(hits => hits.Take(Prompt.HitsMax).Index()).OrderBy(hit => hit.Index).Select(hit => hit.Item)
                .Where(hit => hit.Passage.Units.Length > 0).ToList();
            var (all, isRequest) = (files?.ToList() ?? [], earlier is not null && !FollowUp.IsSpecific(text, isMatched));
            // In a large folder, the other files are rarely related. A specific question may still be a comparison that matched by chance.
            var others = earlier is null ? [] : all
                .Where(file => all.Count <= Conversation.DocumentsMax || file.Source == DroppedFolder.Id).Take(Conversation.DocumentsMax)
                .Except(isRequest ? next.Documents : found.Select(hit => new DocumentId(hit.Source, hit.Path))).ToList();
            var prompt = new Prompt(text, next.Turns, all, writer.ContextTokens);
            prompt.Add(
                found, await SampleAsync(isRequest ? next.Documents : [], writer.DocumentPassagesMax),
                await SampleAsync(others, isRequest ? writer.DocumentPassagesMax : QuotesMax * others.Count));
            return prompt.AttachTo(answer with { Context = context with { Conversation = next } }, text);
        }

        async Task<Sample> SampleAsync(IReadOnlyList<DocumentId> documents, int count)
        {
            var (sampled, isWhole) =
                documents.Count == 0 ? ([], true) : await new FileQueries(store).SampleAsync(FilterOf(documents), count, searched, ct);
            return new(sampled, isWhole);
        }

        async Task<Retrieval> RetrieveAsync(string query)
        {
            var began = Stopwatch.GetTimestamp();
            var vector = await EmbedAsync(query, store, reason => failure = $"Searched by keyword only: {reason}", ct);
            var (words, embedded) = (Question.SearchTextOf(query), Stopwatch.GetTimestamp());
            var hits = await store.FindAsync(vector, words, searched, RankedPassages(passages), ct, isByWordsOnly: failure is not null);
            (embedding, searching) =
                (embedding + Stopwatch.GetElapsedTime(began, embedded), searching + Stopwatch.GetElapsedTime(embedded));
            var asked = Question.Of(query, hits, embedder.IsBuiltIn);
            return failure is null
                ? new Retrieval(asked, vector, await _ranker.MatchQuestionsAsync(vector, hits, ct))
                : new Retrieval(asked with { Scoring = Scoring.Words }, vector, hits);
        }
    }

    /// <inheritdoc cref="ILibrary.WriteAsync"/>
    public async Task<Answer> WriteAsync(Answer quoted, Func<string, Task>? onText, CancellationToken ct)
    {
        var start = Stopwatch.GetTimestamp();
        var answer = writer is null || quoted.Context is not { Prompt.IsEmpty: false }
            ? quoted
            : await writer.WriteAsync(quoted, onText, ct);
        return answer with { Timing = answer.Timing with { Answering = answer.Timing.Answering + Stopwatch.GetElapsedTime(start) } };
    }

    /// <summary>The best passages by the database's hybrid search alone. Their order does not depend on the limit.</summary>
    /// <param name="onKeywordsOnly">Allows a keyword search if the endpoint cannot embed the query, and receives the reason.</param>
    public async Task<IReadOnlyList<StoredPassage>> SearchAsync(
        string query, PassageStore store, IEnumerable<string> sources, int limit, CancellationToken ct, string? condition = null,
        Action<string>? onKeywordsOnly = null)
    {
        CheckSearch(query, limit);
        using var pause = embedder.Background.Pause();
        var vector = await EmbedAsync(query, store, onKeywordsOnly, ct);
        return await store.FindAsync(
            vector, Question.SearchTextOf(query), sources, limit, ct, condition, !vector.Span.ContainsAnyExcept(0));
    }

    /// <summary>Returns zeros if the endpoint fails and a keyword search is allowed.</summary>
    private async Task<ReadOnlyMemory<float>> EmbedAsync(
        string query, PassageStore store, Action<string>? onKeywordsOnly, CancellationToken ct)
    {
        var mayFallBack = onKeywordsOnly is not null && !store.IsVectorOnly && !embedder.IsBuiltIn;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(ct);
        deadline.CancelAfter(mayFallBack ? QueryEmbeddingTimeout : Timeout.InfiniteTimeSpan);
        try
        {
            return await embedder.EmbedAsync(query, deadline.Token);
        }
        catch (Exception e) when (mayFallBack && !ct.IsCancellationRequested)
        {
            onKeywordsOnly!(deadline.IsCancellationRequested ? $"no result within {QueryEmbeddingTimeout.TotalSeconds} s." : e.Message);
            return new float[embedder.Dimension];
        }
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
        PreferVisible(related, c => scoring.IsRelatedAlone(c.Signals) || scoring.ConfidenceOf(c.Signals) >= confidenceMin);
        var best = related.FirstOrDefault(ranking[0]);
        // The weights are fitted within one language. Across languages, a shared name is enough to score well.
        var isForeign = LanguageDetector.Differ(question.Text, best.Passage.Passage.CleanText);
        var confidence = isForeign ? 0 : scoring.ConfidenceOf(best.Signals);
        var answer = related.Count == 0
            ? new Answer(false, confidence, [], null, QuoteRange.Around(best).ToQuote(0), default)
            : new Answer(true, confidence, [.. Quotes(related)], null, null, default) { IsUnsure = confidence < confidenceMin };
        var isUnknown = scoring == Scoring.Words && embedder.IsBuiltIn;
        return answer
            .WithNotice(isUnknown ? $"Ranked by words: the model does not know {question.Language.Name}." : null)
            .WithNotice(isForeign ? "The question and the best match are in different languages." : null);
    }

    private static string FilterOf(IEnumerable<DocumentId> files) => string.Join(" or ", files.Select(
        file => $"({PassageStore.In(PassageSchema.Source, [file.Source])} and {PassageStore.In(PassageSchema.Path, [file.Path])})"));

    private static void CheckLength(string text)
    {
        if (text.Length > QuestionCharsMax)
        {
            throw MiniMilvusException.Invalid(string.Create(
                CultureInfo.InvariantCulture, $"The question has {text.Length:N0} characters; the limit is {QuestionCharsMax:N0}."));
        }
    }

    /// <summary>If the best sentence is hidden, moves the best visible one that may answer ahead of it.</summary>
    private static void PreferVisible(List<Candidate> ranking, Func<Candidate, bool> mayAnswer)
    {
        if (ranking is [var best, ..] && QuoteRange.Around(best).IsHidden
            && ranking.Find(c => mayAnswer(c) && !QuoteRange.Around(c).IsHidden) is { } visible)
        {
            ranking.Remove(visible);
            ranking.Insert(0, visible);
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
        // After a visible first quote, the hidden ones come last.
        return chosen.OrderBy(c => c.IsHidden && !chosen[0].IsHidden).Select((c, i) => c.ToQuote(i + 1));
    }
}
