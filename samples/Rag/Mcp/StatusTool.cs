using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Mcp;

/// <summary>The result of the tool "status".</summary>
internal static class StatusTool
{
    private const int PathsMax = 20;

    public static object Run(Scope scope, int? serverProcess)
    {
        var (status, sources) = (scope.Status, scope.Sources);
        return new
        {
            IndexingComplete = status.IsComplete, status.PendingFiles, status.PendingVectors, status.VectorProblem,
            IndexerProcess = Environment.ProcessId, serverProcess,
            Sources = sources.Select(s => new
            {
                s.Name, s.Folder, Files = s.Files.Count(f => f.Passages > 0), Passages = s.Files.Sum(f => f.Passages),
                SkippedFiles = s.Files.Count(f => f.SkippedBecause is not null),
                NotIndexed = s.Skipped.Select(g => new { g.Reason, g.IsFailure, Count = g.Paths.Length, Paths = g.Paths.Take(PathsMax) }),
                Warnings = s.Files.Where(f => f is { Warning: not null, Passages: > 0 }).GroupBy(f => f.Warning, f => f.Path)
                    .Select(paths => new { Reason = paths.Key, Count = paths.Count(), Paths = paths.Take(PathsMax) }),
                Problems = s.Skipped.SelectMany(g => g.Paths.Select(path => $"{path}: {g.Reason}")).Take(PathsMax),
            }),
            Updates = scope.Updates.Select(u => new
            {
                u.Number, File = FileNames.Of(sources, u.Source, u.Path), u.Passages, u.Embedded,
                ReadMs = u.Read.TotalMilliseconds, EmbedMs = u.Embed.TotalMilliseconds,
                DurableMs = u.Durable.TotalMilliseconds, SearchableMs = u.Searchable.TotalMilliseconds,
            }),
        };
    }
}
