using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>A log store's registration, kept as long as its data may be needed. A separate session key tracks liveness.</summary>
/// <param name="Address">HOST:PORT.</param>
/// <param name="Epoch">
/// A counter that the store raises on its disk before it updates this record. A disk with a lower value has lost data.
/// </param>
/// <param name="IsFull">The store currently rejects writes.</param>
/// <param name="IsDraining">The store is being decommissioned and gets no new segments.</param>
internal sealed record StoreRecord(string Id, string Address, string Zone, long Epoch, bool IsFull, bool IsDraining) : DurableRecord
{
    /// <summary>The store's protocol version; absent for version 1.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Protocol { get; init; }
}

/// <summary>The identity file on the store's disk.</summary>
internal sealed record StoreFile(string Id, string Deployment, long Epoch) : DurableRecord;

[JsonSerializable(typeof(StoreRecord))]
[JsonSerializable(typeof(StoreFile))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class StoreJson : JsonSerializerContext
{
    /// <summary>The key prefix of store records.</summary>
    public const string Stores = "woodpecker/stores/";

    /// <summary>The key prefix of sessions. Each running store has one key, which expires with its lease.</summary>
    public const string Sessions = "woodpecker/storesessions/";

    public static byte[] Write(StoreRecord record) => JsonSerializer.SerializeToUtf8Bytes(record, Default.StoreRecord);

    public static byte[] Write(StoreFile record) => JsonSerializer.SerializeToUtf8Bytes(record, Default.StoreFile);

    public static StoreRecord ReadStore(string key, ReadOnlySpan<byte> bytes) => DurableRecord.Read(key, bytes, Default.StoreRecord);

    public static StoreFile ReadFile(string path, ReadOnlySpan<byte> bytes) => DurableRecord.Read(path, bytes, Default.StoreFile);
}
