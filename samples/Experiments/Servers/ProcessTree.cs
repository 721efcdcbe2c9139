using System.Globalization;

namespace MiniMilvus.Experiments;

/// <summary>The CPU time and memory of a process and its descendants, from Linux's /proc. Elsewhere they are NaN.</summary>
internal sealed class ProcessTree(int root)
{
    private const double TicksPerSecond = 100;

    /// <summary>The process, and then its descendants.</summary>
    public List<int> Members => MembersOf(root);

    /// <summary>Includes children that have exited, such as PostgreSQL's parallel workers. The resolution is 10 ms.</summary>
    public double CpuSeconds => !OperatingSystem.IsLinux() ? double.NaN : Members.Select(id => Read(id, "stat")).Sum(stat =>
        stat[(stat.LastIndexOf(')') + 1)..].Split(' ').Skip(12).Take(4).Sum(Number)) / TicksPerSecond;

    /// <summary>
    /// The proportional set size, in which a page counts once, however often the processes map it. <c>Mapped</c> pages belong to files, and
    /// the kernel can drop them. <c>Anonymous</c> ones include shared memory, such as the buffers of PostgreSQL.
    /// </summary>
    public (double Anonymous, double Mapped) Memory
    {
        get
        {
            var rollups = OperatingSystem.IsLinux() ? string.Concat(Members.Select(id => Read(id, "smaps_rollup"))) : null;
            return (Bytes(rollups, "Pss_Anon:") + Bytes(rollups, "Pss_Shmem:"), Bytes(rollups, "Pss_File:"));
        }
    }

    public double ResidentBytes => Memory is var (anonymous, mapped) ? anonymous + mapped : 0;

    /// <summary>The kernel's peak for the first process, which counts a page once for each of its mappings.</summary>
    public double PeakBytes => Bytes(OperatingSystem.IsLinux() ? Read(root, "status") : null, "VmHWM:");

    public double Descriptors => !OperatingSystem.IsLinux() ? double.NaN : Directory.GetFileSystemEntries($"/proc/{root}/fd").Length;

    /// <summary>The bytes passed to write calls. The counter write_bytes would charge a whole folio for each small append.</summary>
    public double WrittenBytes => !File.Exists($"/proc/{root}/io") ? double.NaN : Members.SelectMany(id => Read(id, "io").Split('\n'))
        .Sum(line => line.Split(' ') is ["wchar:", var bytes] ? Number(bytes) : 0);

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static double Bytes(string? text, string field) => text is null ? double.NaN : 1024 * text.Split('\n')
        .Where(line => line.StartsWith(field, StringComparison.Ordinal)).Sum(line => Number(line[field.Length..^"kB".Length]));

    private List<int> MembersOf(int id) =>
    [
        id, .. Read(id, $"task/{id}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries).SelectMany(c => MembersOf((int)Number(c))),
    ];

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
