using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>What a part of a stored log means to a server.</summary>
internal enum StretchKind
{
    Readable,

    /// <summary>Entries that a server needs, and that no copy has.</summary>
    Lost,

    /// <summary>Damage that loses no entry, as in a file header or footer. It can keep a server from opening the segment.</summary>
    Malformed,

    /// <summary>Damaged or missing bytes that no server reads: below the truncation point, or beyond the segment's end.</summary>
    Unneeded,
}

/// <summary>A range of entries, which may be empty, with the blocks that hold them or should have.</summary>
internal sealed record LogStretch(StretchKind Kind, LogPosition First, long Count, IReadOnlyList<BlockInspection> Blocks)
{
    /// <summary>Whether more entries than <see cref="Count"/> may be lost, because nothing records the end of the segment.</summary>
    public bool IsOpenEnded { get; init; }

    public LogPosition End => First with { Entry = First.Entry + Count };

    public IEnumerable<LogEntry> Entries => Blocks.SelectMany(block => block.Entries).Where(e => e.Position >= First && e.Position < End);

    /// <summary>Whether it has entries that cannot be read, whether or not a server needs them.</summary>
    public bool IsGap => Kind != StretchKind.Readable && Count > 0;

    public string Problem => Blocks is [var first, ..] ? $"{first.Where}: {first.Problem}" : $"the log is truncated beyond {First}";
}
