namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A reader lease: retains <paramref name="Segment"/> and all later segments for as long as it is renewed.</summary>
internal sealed record LogReaderRecord(long Segment) : DurableRecord;
