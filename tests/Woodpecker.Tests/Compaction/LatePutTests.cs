using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Woodpecker.Tests.Compaction;

/// <summary>The counterexamples of spec/log.pml in which a put arrives after compaction has freed its block number (W3).</summary>
public sealed class LatePutTests : IAsyncDisposable
{
    private readonly CompactionWorld _world = new();
    private readonly List<ObjectWoodpecker> _processes = [];

    [Fact]
    public async Task Block_that_replaces_a_deleted_footer_is_not_acked()
    {
        var (late, resume) = await HoldBlockAsync();
        await TakeOverAndCompactAsync();
        resume();
        await Expect.KindAsync(ErrorKind.Fenced, () => late.Durable);
        Assert.Contains("00000000", await _world.KeysAsync(0));
    }

    [Fact]
    public async Task Late_footer_does_not_confirm_a_late_block()
    {
        var (late, resumeWriter) = await HoldBlockAsync();
        var resumeRecovery = await HoldRecoveryAsync();
        var (first, resumeReader) = await HoldReaderAsync();
        await TakeOverAndCompactAsync();
        resumeWriter();
        await Expect.KindAsync(ErrorKind.Fenced, () => late.Durable);
        await resumeRecovery();
        Assert.Contains("00000001", await _world.KeysAsync(0));
        resumeReader();
        Assert.Equal(1, TestLog.Number(await first));
    }

    [Fact]
    public async Task Late_footer_in_place_of_a_compacted_block_is_not_corruption()
    {
        var (late, resumeWriter) = await HoldBlockAsync();
        var resumeRecovery = await HoldRecoveryAsync();
        var (first, resumeReader) = await HoldReaderAsync();
        resumeWriter();
        await Expect.KindAsync(ErrorKind.Fenced, () => late.Durable);
        await TakeOverAndCompactAsync();
        await resumeRecovery();
        Assert.Contains("00000000", await _world.KeysAsync(0));
        resumeReader();
        Assert.Equal(0, TestLog.Number(await first));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_processes.Select(process => process.DisposeAsync().AsTask()));
        await _world.DisposeAsync();
    }

    private ObjectWoodpecker Start(out InterceptedObjects link)
    {
        link = new InterceptedObjects(_world.Objects);
        _processes.Add(new ObjectWoodpecker(
            link, _world.Meta, TestLog.Small with { ReadsAheadMax = 0 }, new ManualTime { HasRealTimers = true }, NoStations.Instance,
            $"frozen-{_processes.Count}"));
        return _processes[^1];
    }

    private async Task<(PendingAppend Late, Action Resume)> HoldBlockAsync()
    {
        var writer = await _world.CreateAsync(Start(out var link));
        var (reached, resume) = link.Hold("put");
        var late = await writer.EnqueueAsync(TestLog.Entry(0), default);
        await reached;
        return (late, resume);
    }

    private async Task<Func<Task>> HoldRecoveryAsync()
    {
        var log = Start(out var link);
        var (reached, resume) = link.Hold("put");
        var opening = log.OpenWriterAsync(TestLog.Name, new Term(2), default).AsTask();
        await reached;
        return () =>
        {
            resume();
            return Expect.KindAsync(ErrorKind.Fenced, () => opening);
        };
    }

    private async Task<(Task<LogEntry> First, Action Resume)> HoldReaderAsync()
    {
        var log = Start(out var link);
        var (reached, resume) = link.Hold("get");
        var first = log.ReadAsync(TestLog.Name, LogPosition.Beginning, LogPosition.Max, default).FirstAsync().AsTask();
        await reached;
        return (first, resume);
    }

    private async Task TakeOverAndCompactAsync()
    {
        await CompactionWorld.AppendAsync(await _world.Start().OpenWriterAsync(TestLog.Name, new Term(3), default), from: 1, count: 2);
        await _world.SweptAsync(0);
    }
}
