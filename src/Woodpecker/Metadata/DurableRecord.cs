using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// A versioned JSON record in the metadata store. Newer versions are rejected, because unknown fields may change the meaning of known ones.
/// </summary>
internal abstract record DurableRecord
{
    public const int DefaultVersion = 1;

    /// <summary>
    /// The format version; 1 if the JSON has no such field. The property uses <c>set</c> because the generated deserializer would overwrite
    /// a missing <c>init</c> property with 0.
    /// </summary>
    [JsonPropertyOrder(-1)]
    public int Version { get; set; } = DefaultVersion;

    /// <param name="maxVersion">The highest supported version of this record type.</param>
    public static T Read<T>(string key, ReadOnlySpan<byte> bytes, JsonTypeInfo<T> type, int maxVersion = DefaultVersion)
        where T : DurableRecord
    {
        try
        {
            var record = JsonSerializer.Deserialize(bytes, type) ?? throw new JsonException("null");
            return record.Version >= 1 && record.Version <= maxVersion
                ? record
                : throw MiniMilvusException.Corrupted(
                    $"metadata {key}: expected a record of version 1 to {maxVersion}, found version {record.Version}");
        }
        catch (JsonException e)
        {
            throw MiniMilvusException.Corrupted($"metadata {key}: not a valid Woodpecker record: {e.Message}", e);
        }
    }
}
