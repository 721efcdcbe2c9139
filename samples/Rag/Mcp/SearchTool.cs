using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Mcp;

/// <summary>A call of the tool "search": ranked passages, or with <paramref name="Exact"/> the lines that contain the query.</summary>
internal sealed record SearchTool(string Query, int Limit, bool Exact, FileFilter Filter)
{
    private const int ContextCharsMax = 300;

    private sealed record Hit(
        string? File, int? Line, int? Page, string Heading, int Offset, string Text, double Score, IReadOnlyList<string>? Columns,
        string? Warning, string? DetectedEncoding, IReadOnlyList<string>? Hidden);

    public async Task<object> RunAsync(DocumentLibrary library, Scope scope, CancellationToken ct)
    {
        Answerer.CheckSearch(Query, Limit);
        // Read first: the search may miss a file that is finished meanwhile.
        var (status, sources) = (scope.Status, scope.Sources);
        var filter = await library.QueryFilesAsync(files => Filter.ToExpressionAsync(scope, files, ct), ct);
        string? warning = null;
        var hits = Exact
            ? await library.QueryFilesAsync(
                files => files.ContainingAsync(Query, filter, ct).SelectMany(MatchingLines).Take(Limit + 1).ToListAsync(ct).AsTask(), ct)
            : [.. (await library.SearchAsync(scope, Query, Limit, ct, Filter.IsEmpty() ? null : filter, OnKeywordsOnly)).Select(Ranked)];
        var hint = hits.Count > Limit ? "There are more matches. Raise limit, or narrow the search with path."
            : hits.Count == 0 && !Filter.IsEmpty() ? "Nothing matches with these filters. list shows the paths, dates and properties."
            : null;
        return new
        {
            Passages = hits.Take(Limit), hint, warning, IndexingComplete = status.IsComplete, status.PendingFiles, status.PendingVectors,
        };

        void OnKeywordsOnly(string reason) =>
            warning = $"Searched by keyword only, so scores are at most 0.5. The query could not be embedded: {reason}";

        Hit Ranked(StoredPassage hit) => new(
            FileNames.Of(sources, hit.Source, hit.Path), hit.Passage.Line ?? hit.Passage.Units.FirstOrDefault().Line,
            hit.Passage.Units.FirstOrDefault().Page, hit.Passage.Heading, hit.Passage.Start, hit.Passage.Text, ScoreOf(hit),
            hit.Passage.Columns, hit.Passage.Warning, hit.Passage.DetectedEncoding, hit.Passage.HiddenSentences());

        IEnumerable<Hit> MatchingLines(IReadOnlyList<StoredPassage> file)
        {
            var text = string.Concat(file.Select(p => p.Passage.Text));
            for (int at, end = 0; (at = text.IndexOf(Query, end, StringComparison.OrdinalIgnoreCase)) >= 0;)
            {
                var start = ReadTool.Boundary(text, Math.Max(text.AsSpan(0, at).LastIndexOf('\n') + 1, at - ContextCharsMax));
                var lineEnd = text.IndexOf('\n', at + Query.Length);
                end = ReadTool.Boundary(text, Math.Min(lineEnd < 0 ? text.Length : lineEnd, at + Query.Length + ContextCharsMax));
                var passage = file.Last(p => p.Passage.Start <= at).Passage;
                var unit = passage.Units.LastOrDefault(u => passage.Start + u.Start <= at, passage.Units.FirstOrDefault());
                var line = passage.Line is null ? unit.Line : ReadTool.LineAt(text, start);
                yield return new(
                    FileNames.Of(sources, file[0].Source, file[0].Path), line, unit.Page, passage.Heading, start, text[start..end], 1,
                    passage.Columns, passage.Warning, passage.DetectedEncoding, passage.HiddenSentences());
            }
        }
    }

    /// <summary>
    /// The mean of the cosine similarity and the share of the query's terms in the passage. A fused rank would not do, because the best of
    /// bad hits also ranks first.
    /// </summary>
    private double ScoreOf(StoredPassage hit)
    {
        var asked = (LanguageDetector.Detect(Query) ?? TextLanguage.English).Terms(Query).ToHashSet();
        var share = (double)asked.Intersect(PassageTerms.Of(hit.Path, hit.Passage).Split(' ')).Count() / Math.Max(1, asked.Count);
        return Math.Round((Math.Clamp(hit.Score, 0, 1) + share) / 2, 2);
    }
}
