using System.Diagnostics;

namespace MiniMilvus.Storage.Tests;

/// <summary>Who is alive is told by the kernel's own count, and of other machines and containers nothing is told.</summary>
public sealed class ProcessMarkTests
{
    [Fact]
    public void A_process_that_runs_is_alive_and_its_number_in_another_life_is_not()
    {
        Assert.True(ProcessMark.IsAlive(ProcessMark.Self));
        Assert.True(ProcessMark.IsRunning(ProcessMark.Self));
        if (OperatingSystem.IsLinux())
        {
            var (known, began) = Split(ProcessMark.Self);
            Assert.False(ProcessMark.IsAlive($"{known}.{began - 1}"));
            Assert.False(ProcessMark.IsRunning($"{known}.{began - 1}"));
        }
    }

    [Fact]
    public async Task A_process_that_has_ended_is_not_alive()
    {
        using var other = Process.Start(new ProcessStartInfo("dotnet", "--version") { RedirectStandardOutput = true })!;
        await other.WaitForExitAsync();
        var parts = ProcessMark.Self.Split('/');
        Assert.False(ProcessMark.IsAlive($"{parts[0]}/{other.Id}/{parts[2]}"));
    }

    /// <summary>Two containers have the same name, the same process ids and often the same second of birth.</summary>
    [Theory]
    [InlineData("another-boot.pid:[4026531836].81042")]
    [InlineData("2026-11-21T16:32:53.9140547Z")] // as older versions wrote
    [InlineData("unknown")]
    public void Nobody_in_another_process_table_is_taken_for_dead_or_known_to_run(string life)
    {
        Tools.RequireLinux();
        var mark = $"{ProcessMark.Self.Split('/')[0]}/999999/{life}";
        Assert.True(ProcessMark.IsAlive(mark));
        Assert.False(ProcessMark.IsRunning(mark));
    }

    private static (string Known, long Began) Split(string mark)
    {
        var at = mark.LastIndexOf('.');
        return (mark[..at], long.Parse(mark[(at + 1)..], System.Globalization.CultureInfo.InvariantCulture));
    }
}
