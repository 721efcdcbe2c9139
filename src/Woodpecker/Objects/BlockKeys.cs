using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// The keys of a segment's blocks. With lock fencing they include the term and fencing token, so a late put from an old writer, even of a
/// deleted log with the same name, lands on a key that is never read.
/// </summary>
internal readonly record struct BlockKeys(string Log, long Segment, long Epoch, long? FencingToken)
{
    public static BlockKeys Of(string log, LogSegmentRecord segment) => new(log, segment.Number, segment.Epoch, segment.FencingToken);

    public string this[long number] => FencingToken is { } revision
        ? LogObjectKeys.LockedBlock(Log, Segment, number, Epoch, revision)
        : LogObjectKeys.Block(Log, Segment, number);
}
