using System.Runtime.CompilerServices;
using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Log compaction derives a sealed copy from a segment's blocks, and deletes those only later. Until then, they supply the entries that
/// are damaged in the copy (D9). The damage is still reported, because a server reads only the copy.
/// </summary>
internal static class OriginalBlocks
{
    /// <summary>The originals of a rewritten copy still have the entries that its repair has discarded.</summary>
    public static bool MayRemain(SegmentInspection segment) =>
        segment is { SealedAs: { } copy, IsSwept: false, End: not null } && SealedCopies.NumberOf(copy) == 0;

    public static async IAsyncEnumerable<BlockInspection> FillGapsAsync(
        IAsyncEnumerable<BlockInspection> copy, Func<IAsyncEnumerable<BlockInspection>> scanOriginals,
        LogPosition firstNeeded, LogPosition end, [EnumeratorCancellation] CancellationToken ct)
    {
        var next = end with { Entry = 0 };
        var followsDamage = false;
        await foreach (var block in copy.WithCancellation(ct))
        {
            var isIntact = block.Verdict == BlockVerdict.Intact;
            var until = block.IsFooter ? end : block.First;
            if (followsDamage && (isIntact || block.IsFooter) && until > next && until > firstNeeded)
            {
                await foreach (var original in scanOriginals().TakeWhile(original => original.First < until).WithCancellation(ct))
                {
                    if (original.Verdict == BlockVerdict.Intact && original.First >= next && original.End <= until)
                    {
                        yield return original;
                    }
                }
            }

            followsDamage = !isIntact;
            next = isIntact ? block.End : next;
            yield return block;
        }
    }
}
