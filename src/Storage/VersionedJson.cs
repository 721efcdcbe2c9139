using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Storage;

/// <summary>Records that stand alone, each saying which version of its form it has: JSON in camel case, whole or refused.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true, RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(DeploymentMark.Mark))]
[JsonSerializable(typeof(StoreCapabilities))]
internal sealed partial class VersionedJson : JsonSerializerContext
{
    public static byte[] Encode<T>(T record) => JsonSerializer.SerializeToUtf8Bytes(record, typeof(T), Default);

    /// <param name="what">The record as messages name it.</param>
    /// <exception cref="MiniMilvusException">Corrupted: it is no such record, or a later release wrote it.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> bytes, string what, Func<T, int> versionOf, int newest)
        where T : class
    {
        try
        {
            var record = (T?)JsonSerializer.Deserialize(bytes, typeof(T), Default) ?? throw new JsonException("null");
            return versionOf(record) is >= 1 and var version && version <= newest
                ? record
                : throw MiniMilvusException.Corrupted(
                    $"{what}: expected a record of version 1 to {newest}, found version {versionOf(record)}");
        }
        catch (JsonException e)
        {
            throw MiniMilvusException.Corrupted($"{what}: expected a record of version 1 to {newest}, found {e.Message}", e);
        }
    }
}
