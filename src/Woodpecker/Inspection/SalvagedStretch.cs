using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>A range of a damaged segment: either a valid block or a run of lost entries.</summary>
/// <param name="Count">The number of entries, at least 1.</param>
/// <param name="Block">The valid block with its entries, or null if they are lost.</param>
public sealed record SalvagedStretch(LogPosition First, long Count, BlockInspection? Block)
{
    /// <summary>The position just after the last entry of the range.</summary>
    public LogPosition End => First with { Entry = First.Entry + Count };
}
