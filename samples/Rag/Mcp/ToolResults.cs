using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Mcp;

/// <summary>The results of the MCP tools. All text comes from the database: a caller's path is never opened.</summary>
internal static class ToolResults
{
    private const int ReadCharsMax = 50_000;
    private const int ProblemsMax = 20;

    public sealed record Search(string Query, int Limit);

    public sealed record Read(string File, int Offset, int Before, int After);

    public static async Task<object> SearchAsync(DocumentLibrary library, Scope scope, Search search, CancellationToken ct)
    {
        // Read first: the search may miss a file that is finished meanwhile.
        var status = scope.Status;
        var passages =
            from hit in await library.SearchAsync(scope, search.Query, search.Limit, ct)
            let first = hit.Passage.Units.FirstOrDefault()
            let file = FileOf(scope.Sources.FirstOrDefault(s => s.Id == hit.Source), hit.Path)
            let line = hit.Passage.Line ?? first.Line
            select new { file, line, first.Page, hit.Passage.Heading, Offset = hit.Passage.Start, hit.Passage.Text };
        return new { passages, IndexingComplete = status.IsComplete, status.PendingFiles };
    }

    public static async Task<object> ReadAsync(ILibrary library, Scope scope, Read read, CancellationToken ct)
    {
        var (source, path) = scope.Sources
            .SelectMany(s => s.Files.Where(f => FileOf(s, f.Path) == read.File).Select(f => (s.Id, f.Path))).FirstOrDefault();
        if (source is null || await library.OpenAsync(source, path, ct) is not { Text: var text })
        {
            throw MiniMilvusException.Invalid($"{read.File} is not an indexed file. Pass the file of a search hit.");
        }
        if (read.Offset < 0 || read.Offset > text.Length || read.Before is < 0 or > ReadCharsMax || read.After is < 0 or > ReadCharsMax)
        {
            throw MiniMilvusException.Invalid($"offset must be from 0 to {text.Length}, and before and after from 0 to {ReadCharsMax}.");
        }
        var (start, end) = (Boundary(Math.Max(0, read.Offset - read.Before)), Boundary(read.Offset + read.After));
        return new { read.File, Offset = start, NextOffset = end < text.Length ? end : (int?)null, Text = text[start..end] };

        int Boundary(int at) => at >= text.Length ? text.Length : char.IsLowSurrogate(text[at]) ? at + 1 : at;
    }

    public static object Status(Scope scope, int? serverProcess) => new
    {
        IndexingComplete = scope.Status.IsComplete, scope.Status.PendingFiles, IndexerProcess = Environment.ProcessId, serverProcess,
        Sources = scope.Sources.Select(s => new
        {
            s.Name, s.Folder, Files = s.Files.Count(f => f.Passages > 0), Passages = s.Files.Sum(f => f.Passages),
            SkippedFiles = s.Files.Count(f => f.SkippedBecause is not null),
            Problems = s.Skipped.SelectMany(g => g.Paths.Select(path => $"{path}: {g.Reason}")).Take(ProblemsMax),
        }),
        Updates = scope.Updates.Select(u => new
        {
            u.Number, File = FileOf(scope.Sources.FirstOrDefault(s => s.Id == u.Source), u.Path), u.Passages, u.Embedded,
            ReadMs = u.Read.TotalMilliseconds, EmbedMs = u.Embed.TotalMilliseconds,
            DurableMs = u.Durable.TotalMilliseconds, SearchableMs = u.Searchable.TotalMilliseconds,
        }),
    };

    /// <summary>The absolute path, if the source is a folder or a single file. A typed sentence has no file.</summary>
    private static string? FileOf(Source? source, string path) =>
        source is null ? null
        : Path.GetFileName(source.Folder) == path && !Directory.Exists(source.Folder) ? source.Folder
        : Path.Join(source.Folder ?? source.Name, path.Replace('/', Path.DirectorySeparatorChar));
}
