using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// The object keys of a segment's blocks. With lock fencing, each key includes the writer's epoch and fencing token. A delayed put from an
/// old writer therefore cannot overwrite a newer writer's block, even if the log was deleted and recreated under the same name.
/// </summary>
internal readonly record struct BlockKeys(string Log, long Segment, long Epoch, long? FencingToken)
{
    public static BlockKeys Of(string log, LogSegmentRecord segment) => new(log, segment.Number, segment.Epoch, segment.FencingToken);

    public string this[long number] => FencingToken is { } token
        ? LogObjectKeys.LockedBlock(Log, Segment, number, Epoch, token)
        : LogObjectKeys.Block(Log, Segment, number);
}
