using System.Globalization;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Free-space limits for the sample's own server. The server's defaults suit a dedicated disk: they reject all writes on a 1 TB laptop
/// with 19 GB free. Indexing stops well before the server does, which leaves space for deletes.
/// </summary>
internal static class DiskLimits
{
    public const int FullErrorCode = 7;
    private const long IndexingFreeBytesMin = 128 << 20, ServerFreeBytesMin = 8 << 20;

    /// <summary>Adds the server's settings to its environment, unless the user has set them.</summary>
    public static void Apply(IDictionary<string, string?> environment)
    {
        foreach (var (name, value) in new[] { ("DiskFreeBytesMin", ServerFreeBytesMin), ("DiskUsedFractionMax", 1), ("DiskSlowBytes", 0) })
        {
            var variable = $"MINIMILVUS__Woodpecker__{name}";
            if (!environment.Keys.Contains(variable, StringComparer.OrdinalIgnoreCase))
            {
                environment[variable] = value.ToString(CultureInfo.InvariantCulture);
            }
        }
    }

    /// <summary>A Windows network path is not a drive, so only the server's limit applies to it.</summary>
    public static bool IsNearlyFull(string folder) => folder is not ['\\', '\\', ..]
        && new DriveInfo(folder) is { IsReady: true, AvailableFreeSpace: < IndexingFreeBytesMin, TotalSize: > 0 };
}
