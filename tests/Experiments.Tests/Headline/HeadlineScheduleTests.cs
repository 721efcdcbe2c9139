using MiniMilvus.Benchmarks.Headline;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Experiments.Tests;

public sealed class HeadlineScheduleTests : IDisposable
{
    private static readonly Machine s_machine = new("Linux", "EPYC", 2, 1, ".NET");
    private static readonly string[] s_threeRounds = [.. Enumerable.Repeat(HeadlineRow.Benchmarks, 3).SelectMany(round => round)];

    private readonly TemporaryFolder _folder = new();
    private readonly List<string> _measured = [];

    private string ResultFile => Path.Combine(_folder.Path, "headline.jsonl");

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Interrupted_run_resumes_and_completes_three_interleaved_rounds()
    {
        await Assert.ThrowsAsync<OperationCanceledException>(() => HeadlineSchedule.RunAsync(
            ResultFile, "c1", s_machine, name => _measured.Count < 11 ? MeasureAsync(name) : throw new OperationCanceledException()));
        Assert.Empty(await HeadlineSchedule.RunAsync(ResultFile, "c1", s_machine, MeasureAsync));
        Assert.Equal(s_threeRounds, _measured);
        Assert.Equal(s_threeRounds, StoredRun.ReadAll(ResultFile).Select(run => run.Benchmark));
    }

    [Fact]
    public async Task Failed_benchmark_is_reported_and_is_all_that_the_next_run_measures()
    {
        var incomplete = await HeadlineSchedule.RunAsync(
            ResultFile, "c1", s_machine, name => Task.FromResult<List<Measurement>?>(name == "strong" ? null : []));
        Assert.Equal(["strong"], incomplete);
        Assert.Empty(await HeadlineSchedule.RunAsync(ResultFile, "c1", s_machine, MeasureAsync));
        Assert.Equal(["strong", "strong", "strong"], _measured);
    }

    [Fact]
    public async Task Runs_of_another_commit_are_replaced()
    {
        StoredRun.WriteAll(ResultFile, [new("strong", "c0", s_machine with { Processor = "Xeon" }, [])]);
        await HeadlineSchedule.RunAsync(ResultFile, "c1", s_machine, MeasureAsync);
        Assert.Equal(s_threeRounds, _measured);
        Assert.All(StoredRun.ReadAll(ResultFile), run => Assert.Equal("c1", run.Commit));
    }

    [Fact]
    public async Task Resuming_on_another_processor_is_rejected_before_anything_is_measured()
    {
        StoredRun.WriteAll(ResultFile, [new("strong", "c1", s_machine with { Processor = "Xeon" }, [])]);
        await Assert.ThrowsAsync<FormatException>(() => HeadlineSchedule.RunAsync(ResultFile, "c1", s_machine, MeasureAsync));
        Assert.Empty(_measured);
    }

    private Task<List<Measurement>?> MeasureAsync(string benchmark)
    {
        _measured.Add(benchmark);
        return Task.FromResult<List<Measurement>?>([Measurement.Info("figure", 1, "ms")]);
    }
}
