using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Segments.Backups;

/// <summary>The catalog of a whole deployment at one revision (docs/formats/backup.md). Each collection has a backup of its own.</summary>
internal sealed record DeploymentManifest
{
    public const string Key = "catalog.json";

    public required int FormatVersion { get; init; }
    public required DateTimeOffset TakenAt { get; init; }
    public required ImmutableArray<DatabaseRecord> Databases { get; init; }
    public required ImmutableArray<CollectionId> Collections { get; init; }
    public required ImmutableArray<AliasRecord> Aliases { get; init; }

    /// <summary>Null if users, roles and grants were never changed. Root's password is then a setting.</summary>
    public required AccessRecord? Access { get; init; }

    /// <summary>What the source had and the backup lacks, as text for the operator.</summary>
    public required ImmutableArray<string> LeftOut { get; init; }

    /// <summary>What damage has kept out of the backup. Release 0.7.0 recorded that in <see cref="LeftOut"/>.</summary>
    internal ImmutableArray<string> Gaps
    {
        get => StoredGaps ?? [.. LeftOut.Where(line => line.EndsWith("whose files are damaged; run doctor", StringComparison.Ordinal))];
        init => StoredGaps = value.IsEmpty ? null : value;
    }

    [JsonPropertyName(nameof(Gaps)), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? StoredGaps { get; init; }

    public byte[] Encode() => ManifestChecksum.Append(JsonSerializer.SerializeToUtf8Bytes(
        StoredGaps is null ? this : this with { FormatVersion = BackupManifest.VersionWithGaps }, BackupJson.Default.DeploymentManifest));

    public static DeploymentManifest Decode(ReadOnlySpan<byte> json) =>
        BackupManifest.Decode(json, Key, BackupJson.Default.DeploymentManifest, manifest => (manifest.FormatVersion, manifest.StoredGaps));
}
