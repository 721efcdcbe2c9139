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
    public const int Newest = 1;

    /// <summary>Records without this field are version 1. It has a setter because an absent init property would be read as 0.</summary>
    [JsonPropertyOrder(-1)]
    public int Version { get; set; } = Newest;

    /// <param name="newest">The highest supported version of this record type.</param>
    public static T Read<T>(string key, ReadOnlySpan<byte> bytes, JsonTypeInfo<T> type, int newest = Newest)
        where T : DurableRecord
    {
        try
        {
            var record = JsonSerializer.Deserialize(bytes, type) ?? throw new JsonException("null");
            return record.Version >= 1 && record.Version <= newest
                ? record
                : throw MiniMilvusException.Corrupted(
                    $"metadata {key}: expected a record of version 1 to {newest}, found version {record.Version}");
        }
        catch (JsonException e)
        {
            throw MiniMilvusException.Corrupted($"metadata {key}: expected a record of a log, found {e.Message}", e);
        }
    }
}
