using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Mcp;

/// <summary>A call of the tool "list".</summary>
internal sealed record ListTool(FileFilter Filter, bool NewestFirst, int Limit, int Offset)
{
    private const int LimitMax = 1_000;

    public Task<object> RunAsync(DocumentLibrary library, Scope scope, CancellationToken ct) => Limit is < 1 or > LimitMax || Offset < 0
        ? throw MiniMilvusException.Invalid($"limit must be from 1 to {LimitMax}, and offset at least 0.")
        : library.QueryFilesAsync(queries => ListAsync(queries, scope, ct), ct);

    private async Task<object> ListAsync(FileQueries queries, Scope scope, CancellationToken ct)
    {
        var (status, sources) = (scope.Status, scope.Sources);
        var all = (await queries.ListAsync(await Filter.ToExpressionAsync(scope, queries, ct), ct)).FindAll(queries.IsServed);
        var files = all.OrderBy(f => NewestFirst ? -f.Modified : 0).ThenBy(f => $"{f.Source}/{f.Path}", StringComparer.Ordinal)
            .Skip(Offset).Take(Limit).Select(f => new
            {
                File = FileNames.Of(sources, f.Source, f.Path), Modified = DateTimeOffset.FromUnixTimeSeconds(f.Modified).ToLocalTime(),
                Properties = f.Properties == PassageRow.NoProperties ? (JsonElement?)null : JsonElement.Parse(f.Properties),
            }).ToList();
        var nextOffset = all.Count - Offset > Limit ? Offset + Limit : (int?)null;
        return new { files, Total = all.Count, nextOffset, IndexingComplete = status.IsComplete, status.PendingFiles };
    }
}
