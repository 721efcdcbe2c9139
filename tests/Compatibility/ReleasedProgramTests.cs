using System.Diagnostics;

namespace MiniMilvus.Compatibility;

/// <summary>Programs that follow the manual of a release keep working: its samples in Released/ compile unchanged.</summary>
public sealed class ReleasedProgramTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Released_sample_of_the_log_prints_what_it_printed()
    {
        var folder = new TemporaryFolder();
        try
        {
            var start = new ProcessStartInfo("dotnet") { RedirectStandardOutput = true, RedirectStandardError = true };
            start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, "MiniMilvus.ReleasedLog.dll"));
            start.ArgumentList.Add(folder.Path);
            using var sample = Process.Start(start)!;
            var errors = sample.StandardError.ReadToEndAsync();
            var printed = (await sample.StandardOutput.ReadToEndAsync().WaitAsync(Patience)).ReplaceLineEndings("\n");
            await sample.WaitForExitAsync().WaitAsync(Patience);
            Assert.True(sample.ExitCode == 0, await errors);
            string[] acked = ["acked  0/0", "acked  0/1", "acked  0/2"];
            Assert.Equal(acked, printed.Split('\n').Where(line => line.StartsWith("acked", StringComparison.Ordinal)));
            Assert.Equal(["read   0/2  a cake", "read   1/0  the bill"],
                printed.Split('\n').Where(line => line.StartsWith("read", StringComparison.Ordinal)).TakeLast(2));
        }
        finally
        {
            folder.Delete();
        }
    }
}
