using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Finds the block that holds an entry by exponential search over block headers, followed by binary search. Skipped blocks are not
/// verified, because the reader does not need them.
/// </summary>
internal static class BlockSearch
{
    /// <summary>Returns a block at or before the one that holds the entry, or block 0 if no probed header is valid.</summary>
    /// <param name="readHeader">Returns the header of a data block, or null if the block is absent, damaged or a footer.</param>
    /// <param name="near">The first block to probe. It affects only the number of requests.</param>
    public static async ValueTask<(long Number, long FirstEntry)> FindAsync(
        Func<long, CancellationToken, ValueTask<BlockHeader?>> readHeader, long entry, long near, CancellationToken ct)
    {
        var low = (Number: 0L, FirstEntry: 0L);
        if (entry == 0)
        {
            return low;
        }

        for (long next = Math.Max(1, near), high = long.MaxValue, step = 1; high - low.Number > 1; step *= 2)
        {
            (low, high, next) = await ProbeAsync(next) is { } found ? (found, high, next + step) : (low, next, next - step);
            next = low.Number < next && next < high ? next : low.Number + ((high - low.Number) / 2);
        }

        return low;

        // A footer counts as a miss, so the search always ends on a data block.
        async ValueTask<(long, long)?> ProbeAsync(long number) =>
            await readHeader(number, ct) is { } header && header.FirstEntry <= entry ? (number, header.FirstEntry) : null;
    }
}
