using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// The lock that fences a log's writers if the object store lacks conditional puts (docs/decisions/0008-etcd-lock.md). It also stores the
/// confirmed position: the first <paramref name="Entries"/> entries (<paramref name="Blocks"/> blocks) of <paramref name="Segment"/> are
/// confirmed, as are all earlier segments.
/// </summary>
/// <param name="FencingToken">
/// The log record's revision when the lock was acquired. Together with the epoch it identifies the acquisition, even across logs of the
/// same name. It always exceeds the previous token, although revisions start again when the metadata moves to another store.
/// </param>
internal sealed record LogLockRecord(long Epoch, string WriterId, [property: JsonPropertyName("taken")] long FencingToken, long Segment,
    long Entries, long Blocks) : DurableRecord
{
    public static readonly LogLockRecord Free = new(0, "", 0, 0, 0, 0);

    [JsonIgnore]
    public LogPosition Confirmed => new(Segment, Entries);
}

[JsonSerializable(typeof(LogLockRecord))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
internal sealed partial class LockJson : JsonSerializerContext
{
    public static byte[] Write(LogLockRecord record) => JsonSerializer.SerializeToUtf8Bytes(record, Default.LogLockRecord);

    public static LogLockRecord Read(string key, ReadOnlySpan<byte> bytes) => DurableRecord.Read(key, bytes, Default.LogLockRecord);
}
