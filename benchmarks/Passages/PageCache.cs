using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Benchmarks.Passages;

/// <summary>Evicts the files of the measured server, and no others, from Linux's page cache.</summary>
internal static class PageCache
{
    private const int PidfdOpen = 434, ProcessMadvise = 440, MadvPageout = 21, FadvDontneed = 4;

    /// <summary>Mapped pages stay in the cache.</summary>
    public static void Evict(IEnumerable<string> paths)
    {
        foreach (var path in paths)
        {
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            if (Fadvise((int)file.DangerousGetHandle(), 0, 0, FadvDontneed) is not 0 and var error)
            {
                throw new Win32Exception(error);
            }
        }
    }

    /// <summary>Evicts the column files that a process has mapped. Requires root.</summary>
    /// <returns>The bytes that are still resident. The kernel skips a page that is mapped twice.</returns>
    public static long EvictColumns(int process)
    {
        using var handle = new SafeFileHandle(Checked(Syscall(PidfdOpen, process, null, 0, 0, 0)), ownsHandle: true);
        var columns = MappedColumns(process).ToList();
        columns.ForEach(c => Checked(Syscall(ProcessMadvise, handle.DangerousGetHandle(), [c.Start, c.End - c.Start], 1, MadvPageout, 0)));
        Evict(columns.Select(c => c.Path).Distinct());
        return MappedColumns(process).Sum(c => c.ResidentBytes);
    }

    private static IEnumerable<(long Start, long End, string Path, long ResidentBytes)> MappedColumns(int process)
    {
        string? mapping = null;
        foreach (var line in File.ReadLines($"/proc/{process}/smaps"))
        {
            if (line.EndsWith(".col", StringComparison.Ordinal))
            {
                mapping = line;
            }
            else if (mapping is not null && line.StartsWith("Rss:", StringComparison.Ordinal))
            {
                var range = Array.ConvertAll(mapping.Split(' ')[0].Split('-'), address => Convert.ToInt64(address, 16));
                var kilobytes = long.Parse(line["Rss:".Length..^"kB".Length], CultureInfo.InvariantCulture);
                yield return (range[0], range[1], mapping[mapping.IndexOf('/')..], 1024 * kilobytes);
                mapping = null;
            }
        }
    }

    private static nint Checked(nint result) => result >= 0 ? result : throw new Win32Exception();

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    private static extern int Fadvise(int file, long offset, long length, int advice);

    [DllImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static extern nint Syscall(nint number, nint process, long[]? ranges, nint count, nint advice, nint flags);
}
