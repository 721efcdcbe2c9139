using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Peers;

/// <summary>The authors of sqlite-vec publish its binaries on npm.</summary>
internal static class NpmPackage
{
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(3);

    /// <summary>Extracts one file or folder of a package, unless it is cached, and returns its path.</summary>
    public static async Task<string> FetchAsync(string name, string version, string entry)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Bench.CacheFolder, $"{name}-{version}")).FullName;
        var path = Path.Combine(folder, "package", entry);
        if (!Path.Exists(path))
        {
            await PeerProcess.RunAsync(s_limit, "npm", "pack", $"{name}@{version}", "--pack-destination", folder);
            await PeerProcess.RunAsync(
                s_limit, "tar", "-xzf", Path.Combine(folder, $"{name}-{version}.tgz"), "-C", folder, $"package/{entry}");
        }

        return path;
    }
}
