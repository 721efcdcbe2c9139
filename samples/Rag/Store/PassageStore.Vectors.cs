using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <content>The rows that have no vector yet. They are the durable work queue of <see cref="Library.VectorFront"/>.</content>
internal sealed partial class PassageStore
{
    /// <summary>The number of rows without a vector, by path.</summary>
    /// <param name="paths">Null for the whole source.</param>
    public async Task<Dictionary<string, int>> CountPendingAsync(string source, IEnumerable<string>? paths, CancellationToken ct) =>
        await ScanAsync(IsPending(source, paths), [PassageSchema.Path], QueryRowsMax, ct)
            .SelectMany(page => page.Column<string>(PassageSchema.Path).Data).CountBy(path => path)
            .ToDictionaryAsync(cancellationToken: ct);

    /// <summary>The first rows of these files that have no vector.</summary>
    public async Task<List<PassageRow>> PendingAsync(string source, IEnumerable<string> paths, int limit, CancellationToken ct) =>
        PassageRow.Read(await collection.QueryAsync(
            IsPending(source, paths), new() { OutputFields = [.. RowFields], Limit = limit, ConsistencyLevel = ConsistencyLevel.Strong },
            ct));

    /// <summary>
    /// Adds vectors to the rows that are pending now, which may belong to a newer version than the rows that were embedded. The caller must
    /// exclude other writers of these files.
    /// </summary>
    /// <param name="vectorOf">Returns an empty vector for a passage that was not embedded.</param>
    /// <returns>The rows that were written.</returns>
    public async Task<List<PassageRow>> AddVectorsAsync(
        string source, IEnumerable<string> paths, int limit, Func<Passage, ReadOnlyMemory<float>> vectorOf, CancellationToken ct)
    {
        var rows = (await PendingAsync(source, paths, limit, ct))
            .Select(row => row with { Content = row.Content with { Vector = vectorOf(row.Content.Passage), HasVector = true } })
            .Where(row => !row.Content.Vector.IsEmpty).ToList();
        await UpsertAsync(rows, CancellationToken.None); // An abandoned write could overtake the next writer's.
        return rows;
    }

    private static string IsPending(string source, IEnumerable<string>? paths) =>
        $"{PassageSchema.HasVector} == false{(paths is null ? "" : $" and {In(PassageSchema.Path, paths)}")} "
        + $"and {In(PassageSchema.Source, [source])}";
}
