using System.Globalization;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>A log store's file paths. Segments use the local log's layout, so the same code reads both.</summary>
internal static class ReplicaPaths
{
    private const string FenceSuffix = ".fence";

    public static string Folder(string log) => LocalPaths.Folder(log);

    public static string Segment(ReplicaId replica) => LocalPaths.Segment(replica.Log, replica.Segment);

    public static string Fence(ReplicaId replica) =>
        string.Create(CultureInfo.InvariantCulture, $"{Folder(replica.Log)}/{replica.Segment:D8}{FenceSuffix}");

    /// <summary>The file that holds the log's floor: all segments below that number are permanently deleted.</summary>
    public static string Floor(string log) => $"{Folder(log)}/FLOOR";

    /// <summary>Parses the segment number from the name of a segment or fence file; null for other files.</summary>
    public static long? Parse(string file) => LocalPaths.ParseSegment(file)
        ?? (file.EndsWith(FenceSuffix, StringComparison.Ordinal)
            && long.TryParse(file.AsSpan(..^FenceSuffix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                ? number
                : null);
}
