using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;

namespace MiniMilvus.Segments.Backups;

/// <summary>
/// A collection as it was at one tick: what a read at that tick sees, and nothing else (docs/formats/backup.md). Written last, so that
/// whoever sees it has the whole backup.
/// </summary>
public sealed record BackupManifest
{
    public const int CurrentVersion = 1;

    /// <summary>Releases that would not report the gaps reject this version.</summary>
    internal const int VersionWithGaps = 2;

    /// <summary>The key of the manifest; everything else is named by it.</summary>
    public const string Key = "backup.json";

    public int FormatVersion { get; init; } = CurrentVersion;

    /// <summary>As the catalog had it: schema, partitions, indexes, properties.</summary>
    public required CollectionRecord Collection { get; init; }

    /// <summary>The backup has no later write, and every earlier one that was acknowledged when it was chosen.</summary>
    public required Timestamp Tick { get; init; }

    public required DateTimeOffset TakenAt { get; init; }
    public required ImmutableArray<BackupShard> Shards { get; init; }
    public required ImmutableArray<BackupSegment> Segments { get; init; }

    /// <summary>
    /// The highest number among generated primary keys; 0 where keys are given. Keys that a restored collection generates lie above.
    /// </summary>
    public required long HighestAutoId { get; init; }

    /// <summary>What the backup lacks because its source was damaged, as text for the operator.</summary>
    internal ImmutableArray<string> Gaps { get => StoredGaps ?? []; init => StoredGaps = value.IsEmpty ? null : value; }

    [JsonInclude, JsonPropertyName(nameof(Gaps)), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal ImmutableArray<string>? StoredGaps { get; set; }

    [JsonIgnore]
    public long Rows => Segments.Sum(s => (long)s.Rows);

    /// <summary>JSON whose last property is the checksum of all that stands before it.</summary>
    public byte[] Encode() => ManifestChecksum.Append(JsonSerializer.SerializeToUtf8Bytes(
        Gaps.IsEmpty ? this : this with { FormatVersion = VersionWithGaps }, BackupJson.Default.BackupManifest));

    public static BackupManifest Decode(ReadOnlySpan<byte> json, string name) =>
        Decode(json, name, BackupJson.Default.BackupManifest, manifest => (manifest.FormatVersion, manifest.StoredGaps));

    internal static T Decode<T>(ReadOnlySpan<byte> json, string name, JsonTypeInfo<T> type,
        Func<T, (int Version, ImmutableArray<string>? Gaps)> read)
    {
        if (!ManifestChecksum.Require(json, name))
        {
            throw MiniMilvusException.Corrupted(
                $"{name}: expected a backup's manifest with its checksum, found {json.Length} bytes without one");
        }

        try
        {
            var manifest = JsonSerializer.Deserialize(json, type)
                ?? throw MiniMilvusException.Corrupted($"{name}: expected a backup's manifest, found null");
            return read(manifest) is (CurrentVersion, null) or (VersionWithGaps, not null)
                ? manifest
                : throw MiniMilvusException.Corrupted($"{name}: expected a backup of version {CurrentVersion}, "
                    + $"found version {read(manifest).Version}; upgrade MiniMilvus to read it");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or ArgumentException or InvalidOperationException)
        {
            throw MiniMilvusException.Corrupted($"{name}: not a backup's manifest: {e.Message}", e);
        }
    }
}

[
    JsonSourceGenerationOptions(WriteIndented = true, NewLine = "\n", UseStringEnumConverter = true, RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BackupManifest))]
[JsonSerializable(typeof(DeploymentManifest))]
internal sealed partial class BackupJson : JsonSerializerContext;
