using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Metadata;

[JsonSerializable(typeof(LogRecord))]
[JsonSerializable(typeof(LogSegmentRecord))]
[
    JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true)]
internal sealed partial class RecordJson : JsonSerializerContext
{
    public const int VersionWithReplicas = 2;

    public static byte[] Write(LogRecord record) => JsonSerializer.SerializeToUtf8Bytes(record, Default.LogRecord);

    public static byte[] Write(LogSegmentRecord record) => JsonSerializer.SerializeToUtf8Bytes(record, Default.LogSegmentRecord);

    public static LogRecord ReadLog(string key, ReadOnlySpan<byte> bytes) => DurableRecord.Read(key, bytes, Default.LogRecord);

    public static LogSegmentRecord ReadSegment(string key, ReadOnlySpan<byte> bytes)
    {
        var record = DurableRecord.Read(key, bytes, Default.LogSegmentRecord, VersionWithReplicas);
        var mustHaveReplicas = record.Version == VersionWithReplicas;
        var hasReplicas = record.Replicas is not null;
        return hasReplicas == mustHaveReplicas ? record : throw MiniMilvusException.Corrupted(
            $"metadata {key}: a segment record must list replicas if and only if its version is {VersionWithReplicas}; "
            + $"found version {record.Version} with '{record.Replicas}'");
    }
}
