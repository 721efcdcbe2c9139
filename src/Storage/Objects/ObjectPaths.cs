using System.Globalization;
using MiniMilvus.Core;

namespace MiniMilvus.Storage.Objects;

/// <summary>
/// The one place where object paths are composed. Names carry the number of the attempt that wrote them, so that a retry (or a paused data
/// node that wakes up) never overwrites what another attempt may have committed.
/// </summary>
public static class ObjectPaths
{
    public const string SegmentsRoot = "segments/";
    public const string DeletesRoot = "deletes/";
    private const string GrowingGraphSuffix = ".graph";
    private const string ColdIndexSuffix = ".cold", BlockTableSuffix = ".blocks";

    /// <summary>segments/{collection}/: everything of a collection.</summary>
    public static string CollectionPrefix(CollectionId collection) => Text($"segments/{collection.Value}/");

    /// <summary>segments/{collection}/{partition}/{segment}/: everything of a segment, its indexes too.</summary>
    public static string SegmentPrefix(CollectionId collection, PartitionId partition, SegmentId segment) =>
        Text($"segments/{collection.Value}/{partition.Value}/{segment.Value}/");

    public static string ColumnFile(CollectionId collection, PartitionId partition, SegmentId segment, FieldId field, long attempt) =>
        Text($"{SegmentPrefix(collection, partition, segment)}{field.Value}-{attempt}.col");

    public static string Manifest(CollectionId collection, PartitionId partition, SegmentId segment, long attempt) =>
        Text($"{SegmentPrefix(collection, partition, segment)}manifest-{attempt}.json");

    public static string IndexFile(CollectionId collection, PartitionId partition, SegmentId segment, long indexId, long attempt) =>
        Text($"{SegmentPrefix(collection, partition, segment)}index/{indexId}-{attempt}.idx");

    /// <summary>The cold index that accompanies an index file. Builds that do not know the suffix never collect it.</summary>
    public static string ColdIndexOf(string indexPath) => indexPath + ColdIndexSuffix;

    /// <summary>The block table that a query node saves of an index file. No record names it.</summary>
    internal static string BlockTableOf(string indexPath) => indexPath + BlockTableSuffix;

    /// <summary>The index file that a cold index or a block table accompanies. Any other path is returned unchanged.</summary>
    public static string IndexFileOf(string path) =>
        path.EndsWith(ColdIndexSuffix, StringComparison.Ordinal) || path.EndsWith(BlockTableSuffix, StringComparison.Ordinal)
            ? path[..path.LastIndexOf('.')]
            : path;

    /// <summary>The graph that a query node saves of a growing segment. No record names it, and each save replaces the last.</summary>
    public static string GrowingGraph(CollectionId collection, PartitionId partition, SegmentId segment, FieldId field) =>
        Text($"{SegmentPrefix(collection, partition, segment)}{field.Value}{GrowingGraphSuffix}");

    /// <summary>The recovery checkpoint of a channel's owner. No record names it, and each save replaces the last.</summary>
    public static string RecoveryCheckpoint(PChannel channel) => $"recovery/{channel.Name}";

    /// <summary>receipts/{log}/: the saved idempotency keys of a log. The file with the highest name is current.</summary>
    public static string ReceiptsPrefix(PChannel channel) => $"receipts/{channel.Name}/";

    /// <summary>deletes/{collection}/: every delete file of a collection.</summary>
    public static string DeletesPrefix(CollectionId collection) => Text($"deletes/{collection.Value}/");

    /// <param name="id">Allocated for this file alone, so it stands for the attempt too.</param>
    public static string DeleteFile(CollectionId collection, VChannel channel, long id) =>
        Text($"deletes/{collection.Value}/{channel.Name}/{id}.del");

    /// <summary>
    /// The segment that a path under <see cref="SegmentsRoot"/> belongs to, for garbage collection; null when it is no such path.
    /// </summary>
    public static (CollectionId Collection, PartitionId Partition, SegmentId Segment)? ParseSegment(string path)
    {
        var parts = path.Split('/');
        return parts.Length >= 5 && parts[0] == "segments" && TryNumber(parts[1], out var collection)
            && TryNumber(parts[2], out var partition)
            && TryNumber(parts[3], out var segment)
                ? (new CollectionId(collection), new PartitionId(partition), new SegmentId(segment))
                : null;
    }

    /// <summary>
    /// The number of the attempt that wrote an object: what stands in its name before the extension, behind the last '-' if there is one.
    /// Null when it is no such name.
    /// </summary>
    public static long? ParseAttempt(string path)
    {
        var name = path[(path.LastIndexOf('/') + 1)..];
        var dot = name.LastIndexOf('.');
        return dot > 0 && name[dot..] is ".col" or ".json" or ".idx" or ".del"
            && TryNumber(name[(name.LastIndexOf('-', dot - 1) + 1)..dot], out var number) && number >= 0
            ? number
            : null;
    }

    /// <summary>The manifest that lists a column file. Any other path is returned unchanged.</summary>
    public static string ManifestOf(string path) => path.EndsWith(".col", StringComparison.Ordinal) && ParseAttempt(path) is { } attempt
        ? Text($"{path[..(path.LastIndexOf('/') + 1)]}manifest-{attempt}.json")
        : path;

    internal static CollectionId? ParseCollection(string path) =>
        path.Split('/') is ["segments" or "deletes", var id, ..] && TryNumber(id, out var number) ? new CollectionId(number) : null;

    public static bool IsIndexFile(string path) => path.EndsWith(".idx", StringComparison.Ordinal);

    public static bool IsGrowingGraph(string path) => path.EndsWith(GrowingGraphSuffix, StringComparison.Ordinal);

    private static bool TryNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
