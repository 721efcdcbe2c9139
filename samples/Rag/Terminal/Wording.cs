using System.Globalization;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Text shared by both screens.</summary>
internal static class Wording
{
    public const string Unknown = "I don't know: I found no answer in the documents.";
    public const string Unsure = "Unsure: this is the best match, but it may not answer the question.";
    private const string NotMeasured = "-";

    public static string PlaceOf(Quote quote) =>
        quote.Source.Length == 0 ? "typed in" : string.Join(", ", new[] { quote.Path, quote.Place }.Where(p => p.Length > 0));

    /// <summary>Precedes the text of a quote.</summary>
    public static string LabelOf(Quote quote) => quote.IsHidden ? "(hidden text) " : "";

    /// <summary>The quotes, and the other passages that the written answer cites.</summary>
    public static IEnumerable<Quote> SourcesOf(Answer answer) => answer.Quotes.UnionBy(
        (answer.Context?.Passages ?? []).IntersectBy(WrittenText.CitationsIn(answer.Written ?? ""), p => p.Number), q => q.Number);

    public static string? NoticeOf(Answer answer) =>
        answer.WithNotice(answer.Context is { IsFollowUp: true } c ? $"Follow-up about: {c.Conversation.Subject}" : null).Notice;

    /// <summary>One line for each list item, with a bullet unless it is numbered.</summary>
    public static IEnumerable<string> LinesOf(Quote quote)
    {
        int[] cuts = [0, .. quote.Items is [0] ? [] : quote.Items, quote.Text.Length];
        return cuts.Zip(cuts.Skip(1), (from, to) => quote.Text[from..to].Trim())
            .Select((line, i) => i == 0 || line is [>= '0' and <= '9', ..] ? line : $"• {line}").Where(line => line.Length > 0);
    }

    public static string Of(AnswerTiming timing) => string.Create(
        CultureInfo.InvariantCulture,
        $"embedded in {timing.Embedding.TotalMilliseconds:F1} ms, searched in {timing.Searching.TotalMilliseconds:F1} ms, "
        + $"answered in {timing.Answering.TotalMilliseconds:F1} ms");

    public static string Of(IndexingProgress progress) => string.Create(
        CultureInfo.InvariantCulture,
        $"{(progress.Front == IndexingFront.Vectors ? "Embedded" : "Keywords")} "
        + $"{progress.PassagesDone} of {progress.PassagesTotal} passages"
        + $"{(progress.Left is { } left ? $", {Math.Ceiling(left.TotalSeconds)} s left" : "")}");

    public static string Of(Source source)
    {
        var read = source.Files.Count(f => f.Passages > 0);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{source.Name}: {source.Files.Sum(f => f.Passages):N0} passages of {read:N0} {(read == 1 ? "file" : "files")}"
            + $"{(source.IsTicked ? "" : ", not searched")}");
    }

    public static string Of(SkippedGroup group)
    {
        var named = group.IsFailure ? 20 : 3;
        var more = group.Paths.Length > named ? $" and {group.Paths.Length - named} more" : "";
        return $"{string.Join(", ", group.Paths.Take(named))}{more}: {group.Reason}";
    }

    public static IEnumerable<string> Warnings(Source source) => source.Files.Where(f => f is { Warning: not null, Passages: > 0 })
        .GroupBy(f => f.Warning!, f => f.Path).Select(paths => Of(new SkippedGroup(paths.Key, IsFailure: false, [.. paths])));

    public static IEnumerable<string> Encodings(Source source) => source.Files
        .Where(f => f is { DetectedEncoding: not null, Passages: > 0 })
        .GroupBy(f => f.DetectedEncoding, f => f.Path)
        .Select(paths => Of(new SkippedGroup($"read as {paths.Key}", IsFailure: false, [.. paths])));

    public static string Percent(double share) =>
        share.ToString("P0", CultureInfo.InvariantCulture).Replace(" ", "", StringComparison.Ordinal);

    /// <summary>What full-text search adds among thousands of passages.</summary>
    public static IEnumerable<string> Of(LargeStoreResult result) => result.Figures.Select(f => string.Create(
        CultureInfo.InvariantCulture,
        $"{result.Passages:N0} passages in one store, {f.Questions} questions about {f.Subject}: the correct passage is retrieved for "
        + $"{Percent((double)f.FoundByMeaning / f.Questions)} by vector search, "
        + $"{Percent((double)f.FoundByBoth / f.Questions)} by hybrid search"));

    public static IEnumerable<(string Name, string Value)> Figures(CollectionResult result)
    {
        yield return ("right sentence shown", Share(result.Answerable, r => r.ShowsAnswer));
        yield return ("in the first quote", Share(result.Answerable, r => r.ShowsAnswerFirst));
        yield return ("BM25, best sentence", Share(result.Answerable, r => r.Bm25Rank == 1));
        yield return ("BM25, best three", Share(result.Answerable, r => r.Bm25Rank is > 0 and <= Answerer.QuotesMax));
        yield return ("marked unsure", Share(result.Answerable, r => r.Answer.IsUnsure));
        yield return ("needless abstentions", Share(result.Answerable, r => !r.Answer.IsKnown));
        yield return ("confident on off-topic", Share(result.OffTopic, r => r.IsConfident));
        yield return ("confident on near misses", Share(result.NearMisses, r => r.IsConfident));
        yield return ("passage hit rate (@1, @5, MRR)", Of(result.Ranks));
        yield return ("vector search only (@1, @5, MRR)", result.RanksByMeaning is { } ranks ? Of(ranks) : NotMeasured);
    }

    private static string Share(IReadOnlyList<QuestionResult> results, Func<QuestionResult, bool> counts) => results.Count == 0
        ? NotMeasured
        : string.Create(
            CultureInfo.InvariantCulture,
            $"{Percent((double)results.Count(counts) / results.Count)} ({results.Count(counts)} of {results.Count})");

    private static string Of(RankFigures ranks) =>
        string.Create(CultureInfo.InvariantCulture, $"{Percent(ranks.First)}, {Percent(ranks.AmongFive)}, {ranks.MeanReciprocalRank:F3}");
}
