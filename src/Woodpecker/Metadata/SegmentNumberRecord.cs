namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>The first segment number for the next new log. It is higher than any number used by a deleted log.</summary>
internal sealed record SegmentNumberRecord(long First) : DurableRecord;
