using System.Diagnostics;
using System.Globalization;

namespace MiniMilvus.Experiments.Tests;

public sealed class RecoveryProgramTests : IDisposable
{
    private readonly string _output = new TemporaryFolder().Path;

    public void Dispose() => Directory.Delete(_output, recursive: true);

    [Fact]
    public async Task A_short_run_writes_the_report_and_one_line_per_size()
    {
        var (code, errors) = await RunAsync("--only", "replay", "--backends", "local", "--rows", "4000,500", "--repeats", "1");

        Assert.True(code == 0, errors);
        var folder = Assert.Single(Directory.GetDirectories(_output));
        Assert.Empty(Directory.GetDirectories(folder));
        Assert.Equal(
            ["recovery.csv", "replay-slope.svg", "replay-stages.svg", "report.html", "run.json", "samples.csv"],
            Directory.GetFiles(folder).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        var stages = RunFiles.Read(folder, "Recovery").Samples.Of("stage_ms").FindAll(s => s.X == 4000);
        Assert.Equal(["launch", "resolve", "open", "listen", "start", "recover"], stages.Select(s => s.Series));
        var lines = await File.ReadAllLinesAsync(Path.Combine(_output, "recovery.csv"));
        Assert.Equal("acked_rows,bytes,ready_ms,first_answer_ms,all_visible_ms,found,missing,doubled,wrong,unacknowledged_found", lines[0]);
        Assert.Equal(3, lines.Length);
        foreach (var (line, size) in lines.Skip(1).Zip([4000, 500]))
        {
            var values = Array.ConvertAll(line.Split(','), text => long.Parse(text, CultureInfo.InvariantCulture));
            Assert.InRange(values[0], size, size + 2000);
            Assert.True(values[1] > size * SyntheticVectors.Dimension * sizeof(float), line);
            Assert.Equal([values[0] + values[9], 0, 0, 0], values[5..9]);
        }
    }

    [Theory]
    [InlineData("0")]
    [InlineData("2000000000")]
    public async Task An_impossible_size_is_rejected_in_one_line(string size)
    {
        var (code, errors) = await RunAsync("--rows", $"500,{size}");

        Assert.Equal((2, $"Recovery: --rows: expected sizes from 1 to 5000000, found {size}"), (code, errors.Trim()));
        Assert.Empty(Directory.GetFileSystemEntries(_output));
    }

    private async Task<(int Code, string Errors)> RunAsync(params string[] arguments)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "MiniMilvus.Recovery.dll");
        using var process = Process.Start(new ProcessStartInfo("dotnet", [program, "--output", _output, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            var errors = process.StandardError.ReadToEndAsync();
            await Task.WhenAll(errors, process.StandardOutput.ReadToEndAsync(), process.WaitForExitAsync())
                .WaitAsync(TimeSpan.FromMinutes(5));
            return (process.ExitCode, await errors);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
