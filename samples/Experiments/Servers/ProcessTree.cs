using System.Globalization;

namespace MiniMilvus.Experiments;

/// <summary>The CPU time and memory of a process and its descendants, from Linux's /proc. Elsewhere they are NaN.</summary>
internal sealed class ProcessTree(int root)
{
    private const double TicksPerSecond = 100;

    /// <summary>Includes children that have exited, such as PostgreSQL's parallel workers. The resolution is 10 ms.</summary>
    public double CpuSeconds => !OperatingSystem.IsLinux() ? double.NaN : Members(root).Select(id => Read(id, "stat")).Sum(stat =>
        stat[(stat.LastIndexOf(')') + 1)..].Split(' ').Skip(12).Take(4).Sum(Number)) / TicksPerSecond;

    /// <summary>Includes mapped files. Memory that several of the processes share counts once.</summary>
    public double ResidentBytes => !OperatingSystem.IsLinux() ? double.NaN
        : Members(root) is { Count: > 1 } all ? all.Sum(id => Bytes(id, "smaps_rollup", "Pss:")) : Bytes(root, "status", "VmRSS:");

    /// <summary>The kernel records a peak only for each process, so callers sample this while there are several.</summary>
    public double PeakBytes => !OperatingSystem.IsLinux() ? double.NaN : Math.Max(ResidentBytes, Bytes(root, "status", "VmHWM:"));

    public double AnonymousBytes => !OperatingSystem.IsLinux() ? double.NaN : Bytes(root, "status", "RssAnon:");

    public double Descriptors => !OperatingSystem.IsLinux() ? double.NaN : Directory.GetFileSystemEntries($"/proc/{root}/fd").Length;

    /// <summary>The bytes passed to write calls. The counter write_bytes would charge a whole folio for each small append.</summary>
    public double WrittenBytes => !File.Exists($"/proc/{root}/io") ? double.NaN : Members(root).SelectMany(id => Read(id, "io").Split('\n'))
        .Sum(line => line.Split(' ') is ["wchar:", var bytes] ? Number(bytes) : 0);

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private List<int> Members(int id) =>
        [id, .. Read(id, $"task/{id}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries).SelectMany(c => Members((int)Number(c)))];

    private double Bytes(int id, string file, string field) => 1024 * Read(id, file).Split('\n')
        .Where(line => line.StartsWith(field, StringComparison.Ordinal)).Sum(line => Number(line[field.Length..^"kB".Length]));

    private string Read(int id, string file)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/{file}");
        }
        catch (Exception e) when (id != root && e is IOException or UnauthorizedAccessException)
        {
            // The child exited after it was listed.
            return "";
        }
    }
}
