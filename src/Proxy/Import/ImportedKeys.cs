using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments.Keys;

namespace MiniMilvus.Proxy.Import;

/// <summary>
/// Checks that publishing an import gives no key a second row (S17). Writes need not pause for this: one that follows an imported row
/// replaces it, and one that precedes it is in the flushed files.
/// </summary>
internal sealed class ImportedKeys(ImportRecord import, StoredKeys flushed, MemoryBudget memory)
{
    /// <summary>The size of a key's hash in a set.</summary>
    private const int HashBytes = 20;

    /// <summary>A shard with more keys is checked in several passes. One pass takes up to 80 MB, or a 16th of the memory.</summary>
    private long PassRowsMax => Math.Clamp(memory.BytesMax / 16 / HashBytes, 100_000, 4_000_000);

    /// <returns>What is wrong with the first key that has another row, or null.</returns>
    public async ValueTask<string?> FindConflictAsync(CancellationToken ct)
    {
        var partition = import.Part.Whole;
        var parts = import.Parts.ToHashSet();
        foreach (var shard in flushed.Segments.Where(s => import.NamesNoPartition || s.Partition.Whole == partition)
            .GroupBy(s => s.Channel))
        {
            var imported = shard.Where(s => parts.Contains(s.Partition)).ToList();
            var others = shard.Except(imported).Where(s => imported.Exists(own => StoredKeys.MayHave(s, own.Keys))).ToList();
            var passes = (int)((imported.Sum(s => s.Rows) + PassRowsMax - 1) / PassRowsMax);
            for (var pass = 0; pass < passes; pass++)
            {
                if (await FindConflictAsync(imported, others, pass, passes, ct) is { } conflict)
                {
                    return conflict;
                }
            }
        }

        return null;
    }

    private async ValueTask<string?> FindConflictAsync(
        List<SegmentRecord> imported, List<SegmentRecord> others, int pass, int passes, CancellationToken ct)
    {
        var rows = (int)(imported.Sum(s => s.Rows) / passes);
        using var reservation = memory.Charge((long)rows * HashBytes);
        var hashes = new HashSet<ulong>(rows);
        foreach (var (index, segment) in imported.Concat(others).Index())
        {
            var isImported = index < imported.Count;
            var live = await flushed.OpenAsync(segment, ct);
            foreach (var row in live.Rows())
            {
                var hash = KeyHash.Of(live.Keys, row, seed: 0);
                if (hash % (ulong)passes != (ulong)pass || (isImported ? hashes.Add(hash) : !hashes.Contains(hash)))
                {
                    continue;
                }

                // Equal hashes do not prove that the keys are equal.
                if ((await flushed.FindAsync(imported, live.Keys.Take([row]), ct)).Count > (isImported ? 1 : 0))
                {
                    return Describe(RowBatch.KeyOf(live.Keys, row), isImported ? null : segment);
                }
            }
        }

        return null;
    }

    /// <param name="segment">The one that has the other row, or null if the import has both.</param>
    private string Describe(PrimaryKey key, SegmentRecord? segment)
    {
        var field = flushed.Collection.Schema.PrimaryKey.Name;
        return flushed.Collection.Partitions.FirstOrDefault(p => p.Id == segment?.Partition) switch
        {
            null => $"expected each primary key ('{field}') once in the files, found {key} twice",
            { State: DdlState.Importing } => $"primary key {key} ('{field}') is also in the files of another running import",
            var home when home.Id.Whole != import.Part.Whole => $"primary key {key} ('{field}') has a row in another partition; "
                + "name the partition to import into",
            _ when flushed.Collection.Schema.PartitionKey is not null => $"primary key {key} ('{field}') already has a row, which may be "
                + "another tenant's; an import replaces no rows, so choose another key, or insert the new rows",
            var home => $"primary key {key} ('{field}') already has a row in partition '{home.Name}'; "
                + "an import replaces no rows, so delete them first, or insert the new ones",
        };
    }
}
