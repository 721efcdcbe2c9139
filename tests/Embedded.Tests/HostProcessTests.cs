using System.Diagnostics;

namespace MiniMilvus.Embedded.Tests;

/// <summary>Runs tests/EmbeddedProcess, because other tests share this process's heap, thread pool and timers.</summary>
public sealed class HostProcessTests
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Database_leaves_its_host_process_alone()
    {
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(
            own.FullName, "../../../../EmbeddedProcess/bin", own.Parent!.Name, own.Name, "MiniMilvus.EmbeddedProcess.dll");
        var cycles = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? "100" : "3";
        var settings = AnyDisk.Settings.Select(s => $"{s.Key}={s.Value}");
        using var process = Process.Start(new ProcessStartInfo("dotnet", [program, cycles, .. settings])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0 && output[1].Length == 0, output[1]);
        Assert.Equal(
            [
                "rows written beside 415 MiB: 30", "becomes idle: True", "forced collections: 0", "threads added to the pool's minimum: 0",
                "unobserved exceptions: 0", "timers left: 0", "meters left: []",
            ],
            output[0].TrimEnd().Split(Environment.NewLine));
    }
}
