using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace MiniMilvus.Storage;

/// <summary>
/// Names a process so that others can tell whether it still runs: <c>machine/process/life</c>. Names of machines are not unique and
/// containers have process tables of their own, so on Linux a life is the boot of the kernel, the process table, and when the process
/// began, by the kernel's count of ticks, which no setting of a clock changes.
/// </summary>
public static class ProcessMark
{
    private const char Separator = '/';

    /// <summary>Elsewhere the system derives a process's start from its clock, which two processes read a little differently.</summary>
    private static readonly TimeSpan s_startTolerance = TimeSpan.FromSeconds(2);

    /// <summary>The start of a process that this account may not inspect. It may be the marked one, or have reused its ID.</summary>
    private static readonly DateTime s_unknownStart = DateTime.MinValue;

    /// <summary>What the processes that we can see have in common; null where the system does not say.</summary>
    private static readonly string? s_table = Table();

    public static string Self { get; } = string.Create(
        CultureInfo.InvariantCulture, $"{Host()}{Separator}{Environment.ProcessId}{Separator}{Life(Environment.ProcessId) ?? "unknown"}");

    /// <summary>False only for a process that this one could see and that has ended.</summary>
    public static bool IsAlive(string mark)
    {
        if (mark.Split(Separator) is not [var host, var id, var life] || !int.TryParse(id, CultureInfo.InvariantCulture, out var process))
        {
            return true;
        }

        if (s_table is not null)
        {
            return !life.StartsWith(s_table, StringComparison.Ordinal) || Life(process) == life;
        }

        return OperatingSystem.IsLinux() || host != Host()
            || !DateTime.TryParse(life, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind, out var began)
            || (StartOf(process) is { } start && (start == s_unknownStart || (start - began).Duration() < s_startTolerance));
    }

    /// <summary>True only for a process that this one can see and that runs.</summary>
    public static bool IsRunning(string mark) => mark.Split(Separator) is [var host, var id, var life]
        && (s_table is null
            ? !OperatingSystem.IsLinux() && host == Host()
                && int.TryParse(id, CultureInfo.InvariantCulture, out var process) && StartOf(process) != s_unknownStart
            : life.StartsWith(s_table, StringComparison.Ordinal))
        && IsAlive(mark);

    internal static string Describe(string mark) =>
        mark.Split(Separator) is [var host, var id, _] ? $"process {id} on {host}" : "unknown process";

    /// <summary>Null when there is no such process.</summary>
    private static string? Life(int process)
    {
        if (s_table is null)
        {
            return OperatingSystem.IsLinux() ? null : StartOf(process)?.ToString("O", CultureInfo.InvariantCulture);
        }

        try
        {
            // The name, in brackets, may hold anything. Behind it: the state, and as the 20th field the start, in ticks since the boot.
            var stat = File.ReadAllText($"/proc/{process}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return fields[0] is "Z" or "X" ? null : s_table + fields[19];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static DateTime? StartOf(int process)
    {
        try
        {
            using var found = Process.GetProcessById(process);
            return found.StartTime.ToUniversalTime();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            return null;
        }
        catch (Win32Exception)
        {
            return s_unknownStart;
        }
    }

    private static string? Table()
    {
        try
        {
            if (!OperatingSystem.IsLinux())
            {
                return null;
            }

            var boot = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
            return File.ResolveLinkTarget("/proc/self/ns/pid", returnFinalTarget: false) is { Name: var table } ? $"{boot}.{table}." : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The whole name: .NET cuts it at the first dot.</summary>
    private static string Host()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.ReadAllText("/proc/sys/kernel/hostname").Trim() : Environment.MachineName;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Environment.MachineName;
        }
    }
}
