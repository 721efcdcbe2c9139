using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A log's metadata record. <paramref name="Deleted"/> is set while its data is being removed.</summary>
internal sealed record LogRecord(long Epoch, string WriterId, long TruncatedSegment, long TruncatedEntry, bool Deleted) : DurableRecord
{
    /// <summary>The first segment number: 0, or higher than any number used by a previously deleted log.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long First { get; init; }

    [JsonIgnore]
    public LogPosition TruncatedUntil => new(TruncatedSegment, TruncatedEntry);

    public LogRecord WithTruncatedUntil(LogPosition until) => this with { TruncatedSegment = until.Segment, TruncatedEntry = until.Entry };
}
