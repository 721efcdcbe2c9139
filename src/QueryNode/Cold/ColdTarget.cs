using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>One segment of a <see cref="ColdIndexSearch"/>. A damaged index sets <see cref="IsDamaged"/> instead of throwing.</summary>
/// <param name="keyBase">Added to a row number to form a candidate id that is unique across segments.</param>
internal sealed class ColdTarget(ColdRead read, ColdPart part, SegmentIndexRecord file, long keyBase, IComputePool pool)
{
    private readonly string _path = ObjectPaths.ColdIndexOf(file.Path);
    private ColdSource _source;
    private Task<BitSet?>? _visibleRows;

    public ColdPart Part => part;

    public ColdIndex? Head { get; private set; }

    /// <summary>
    /// The memory held until <see cref="Close"/>: the index head, which has the centroids, and the bitmap of visible rows.
    /// </summary>
    public long OpenBytes => file.ColdHeadBytes + (part.Stored.Record.Rows / 8);

    /// <summary>The number of visible rows, or an upper bound if no list was scanned.</summary>
    public long Visible { get; private set; } = part.Stored.Record.Rows;

    public bool IsDamaged { get; private set; }

    public Task OpenAsync(VectorSpace space, CancellationToken ct) => CatchDamageAsync(async () =>
    {
        Head = ColdIndex.Open(await read.Files.Store.Objects.GetRangeAsync(_path, 0, file.ColdHeadBytes, ct), space);
        _source = Head.Source;
    });

    public void Close() => (Head, _visibleRows) = (null, null);

    /// <summary>Checks the index against the manifest. This must precede any use of its row numbers.</summary>
    public Task VerifyAsync(CancellationToken ct) => CatchDamageAsync(async () =>
    {
        var reader = await read.OpenAsync(part.Stored, ct);
        _source.Verify(reader.Manifest.Rows, reader.Indexed(file.Field).Checksum);
    });

    public Task ScanAsync(ColdProbe probe, ColdCandidates[] best, CancellationToken ct)
    {
        var filtering = _visibleRows ??= FindVisibleAsync(ct);
        return Task.WhenAll(filtering, CatchDamageAsync(async () =>
        {
            using var lease = await read.Files.Ranges.ReserveAsync(probe.Ranges.Sum(r => (long)r.Bytes), ct);
            var lists = await Task.WhenAll(
                probe.Ranges.Select(r => read.Files.Store.Objects.GetRangeAsync(_path, r.Offset, r.Bytes, ct).AsTask()));
            var allowed = await filtering;
            Visible = allowed?.Count() ?? Visible;
            if (!IsDamaged)
            {
                await pool.RunAsync(() => probe.Scan(lists, allowed, keyBase, best), ct);
            }
        }));
    }

    /// <returns>Null if all rows are visible.</returns>
    private async Task<BitSet?> FindVisibleAsync(CancellationToken ct)
    {
        if (part.IsFullyVisible(read.Resident))
        {
            return null;
        }

        await VerifyAsync(ct);
        return await read.FindVisibleAsync(part, isFiltered: true, keys: null, ct);
    }

    private async Task CatchDamageAsync(Func<Task> step)
    {
        if (!await read.Files.TryReadIndexAsync(part.Stored, file, step))
        {
            IsDamaged = true;
        }
    }
}
