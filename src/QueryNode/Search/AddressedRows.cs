using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Search;

/// <summary>Reads rows by address. A search at the same timestamp has found them, so they are visible. Ticks are not read.</summary>
internal static class AddressedRows
{
    public static async Task<RetrieveResult> ReadAsync(
        RetrieveRequest request, ReadView view, ISegmentSource segments, ReadServices node, CancellationToken ct)
    {
        Dictionary<SegmentId, long> sizes = view.Segments.ToDictionary(s => s.Id, s => (long)s.Rows);
        foreach (var part in view.Cold)
        {
            sizes[part.Stored.Id] = part.Stored.Record.Rows;
        }

        var rows = new List<FoundRow>(request.Addresses.Length);
        foreach (var (segment, row) in request.Addresses)
        {
            if (row >= 0 && row < sizes.GetValueOrDefault(segment))
            {
                rows.Add(new FoundRow(segment, row, Key: default, Tick: default));
            }
        }

        var (runOf, key) = (await segments.FetchAsync(rows, ct), view.Schema.PrimaryKey.Id);
        for (var i = 0; i < rows.Count; i++)
        {
            var run = runOf(rows[i]);
            rows[i] = rows[i] with { Key = RowBatch.KeyOf(run.Find(key)!, rows[i].Row - run.FirstRow) };
        }

        var columns = await new OutputColumns(request.OutputFields, view, segments, node).ReadAsync(rows, pageBytes: 0, ct);
        return new RetrieveResult(columns, rows.Count, view.Earliest);
    }
}
