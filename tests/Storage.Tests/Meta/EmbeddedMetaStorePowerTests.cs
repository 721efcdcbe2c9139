using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Tests.Meta;

/// <summary>A scripted workload is stopped at every step of its disk, and what is found afterwards must be what was promised.</summary>
[Trait("Speed", "Slow")]
public sealed class EmbeddedMetaStorePowerTests
{
    private static readonly EmbeddedMetaStoreOptions Small = new() { JournalBytesMax = 1500 };
    private static readonly EmbeddedMetaStoreOptions WithReserve = Small with { JournalReserveBytes = 32_000 };

    private static CancellationToken None => CancellationToken.None;

    public static TheoryData<string> Faults => new("cut", "cut-after", "torn-cut", "fail-before", "fail-after", "torn", "no-space");

    [Theory]
    [MemberData(nameof(Faults))]
    public void Stopped_at_any_step_the_store_keeps_every_acked_transaction_whole_and_no_half_one(string fault)
    {
        var steps = StepsOfOneRun();
        Assert.InRange(steps, 100, 2000);
        var refused = 0;
        for (var step = 1L; step <= steps; step++)
        {
            Pump.Run(async () => refused += (await RunAsync(step, number => Make(fault, (int)number))).Refused);
        }

        Assert.InRange(refused, steps / 2, steps); // some steps of a close and of tidying up nobody waits for
    }

    [Fact]
    public void Killed_at_any_step_the_store_keeps_every_acked_transaction()
    {
        var steps = StepsOfOneRun();
        var refused = 0;
        for (var step = 1L; step <= steps; step += 3)
        {
            Pump.Run(async () => refused += (await RunAsync(step, _ => null, kill: true)).Refused);
        }

        Assert.InRange(refused, steps / 6, steps);
    }

    [Fact]
    public void Cut_again_while_it_recovers_the_store_still_keeps_everything()
    {
        var again = 0;
        for (var step = 20L; step <= 120; step += 9)
        {
            for (var second = 1L; second <= 12; second++)
            {
                Pump.Run(async () => again += (await RunAsync(step, _ => new DiskFault.Cut(), cutWhileRecovering: second)).RecoveriesCut);
            }
        }

        Assert.True(again > 50, $"{again} recoveries were cut");
    }

    [Fact]
    public void Store_opens_and_commits_on_a_disk_that_stays_full_whichever_step_is_cut()
    {
        var cuts = 0;
        for (var step = 1; step <= 120; step++)
        {
            Pump.Run(async () =>
            {
                var (disk, model) = (new SimulatedDisk(TimeProvider.System, step), new Model());
                await CheckAndWorkAsync(disk, model);
                var at = disk.Steps + step;
                disk.OnStep = s => s.Number == at ? new DiskFault.Torn(step * 37, ThenCut: true) : NoNewSpace(s);
                cuts += await Record.ExceptionAsync(() => CheckAndWorkAsync(disk, model)) is { } e
                    && Assert.IsType<MiniMilvusException>(e).Kind == ErrorKind.Unavailable ? 1 : 0;
                await RestartOnFullDiskAsync(disk, model, step);
            });
        }

        Assert.Equal(120, cuts);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Cut_at_any_step_under_writers_that_never_pause_the_store_keeps_every_acked_transaction(bool isThenFull)
    {
        var cuts = 0;
        for (var step = 4L; step <= 160; step++)
        {
            Pump.Run(async () => cuts += await RunBusyAsync(step, isThenFull) ? 1 : 0);
        }

        Assert.True(cuts > 100, $"{cuts} of 157 cuts struck the writers");
    }

    /// <summary>Flushes take time, and six writers go on meanwhile: a snapshot is taken of a state that is ahead of the journal.</summary>
    private static async Task<bool> RunBusyAsync(long cutAt, bool isThenFull)
    {
        var struck = false;
        var time = new ManualTime();
        var disk = new SimulatedDisk(time, (int)cutAt);
        disk.OnStep = step => step.Number == cutAt
            ? new DiskFault.Cut()
            : step.Kind == DiskStepKind.Flush
            ? new DiskFault.Slow(TimeSpan.FromMilliseconds(1))
            : null;
        var model = new Model();
        var work = WorkAsync();
        while (!work.IsCompleted)
        {
            await Task.Yield();
            time.Advance(TimeSpan.FromMilliseconds(0.1));
        }

        await work;
        if (isThenFull && model.HasAcked)
        {
            await RestartOnFullDiskAsync(disk, model, (int)cutAt);
        }

        disk.OnStep = null;
        disk.PowerCut((int)cutAt + 1);
        await using var reopened = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", TimeProvider.System, Small, None);
        await model.CheckAsync(reopened);
        return struck;

        async Task WorkAsync()
        {
            try
            {
                var store = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", time, isThenFull ? WithReserve : Small, None);
                await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => model.WorkAsync(store)));
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                struck = true;
            }
        }
    }

    private static DiskFault.NoSpace? NoNewSpace(DiskStep step) =>
        step.Kind == DiskStepKind.Preallocate || (step.Kind == DiskStepKind.Write && step.Path.EndsWith(".tmp", StringComparison.Ordinal))
            ? new DiskFault.NoSpace()
            : null;

    /// <summary>Starts with no space, with space for a snapshot only, and twice with enough.</summary>
    private static async Task RestartOnFullDiskAsync(SimulatedDisk disk, Model model, int seed)
    {
        Func<DiskStep, DiskFault?>?[] starts = [NoNewSpace, s => s.Kind == DiskStepKind.Preallocate ? NoNewSpace(s) : null, null, null];
        foreach (var faults in starts)
        {
            disk.OnStep = faults;
            disk.PowerCut(seed++);
            await CheckAndWorkAsync(disk, model);
        }
    }

    private static async Task CheckAndWorkAsync(SimulatedDisk disk, Model model)
    {
        await using var store = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", TimeProvider.System, WithReserve, None);
        await model.CheckAsync(store);
        await model.WorkAsync(store);
    }

    private static long StepsOfOneRun()
    {
        var steps = 0L;
        Pump.Run(async () => steps = (await RunAsync(0, _ => null)).Steps);
        return steps;
    }

    private static DiskFault Make(string fault, int seed) => fault switch
    {
        "cut" => new DiskFault.Cut(),
        "cut-after" => new DiskFault.CutAfter(),
        "torn-cut" => new DiskFault.Torn(seed * 37 % 200, ThenCut: true),
        "fail-before" => new DiskFault.FailBefore(),
        "fail-after" => new DiskFault.FailAfter(),
        "torn" => new DiskFault.Torn(seed * 37 % 200, ThenCut: false),
        "no-space" => new DiskFault.NoSpace(),
        _ => throw new ArgumentOutOfRangeException(nameof(fault), fault, null),
    };

    private static async Task<(long Steps, int Refused, int RecoveriesCut)> RunAsync(
        long faultAt, Func<long, DiskFault?> fault, bool kill = false, long cutWhileRecovering = 0)
    {
        var disk = new SimulatedDisk(TimeProvider.System, (int)faultAt);
        disk.OnStep = step =>
        {
            if (step.Number != faultAt)
            {
                return null;
            }

            if (kill)
            {
                disk.Kill();
            }

            return fault(step.Number);
        };
        var model = new Model();
        var (refused, recoveriesCut) = (0, 0);
        try
        {
            var store = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", TimeProvider.System, Small, None);
            await model.WorkAsync(store);
            await store.DisposeAsync();
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable || e.Reason == ErrorReason.DiskFull)
        {
            refused = 1; // the fault struck: from here on the store must have refused everything
        }

        var steps = disk.Steps;
        disk.OnStep = null;
        disk.PowerCut((int)faultAt + 1);
        if (cutWhileRecovering > 0)
        {
            var at = disk.Steps + cutWhileRecovering;
            disk.OnStep = step => step.Number == at ? new DiskFault.Cut() : null;
            try
            {
                await (await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", TimeProvider.System, Small, None)).DisposeAsync();
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                recoveriesCut = 1;
            }

            disk.OnStep = null;
            disk.PowerCut((int)faultAt + 2);
        }

        var reopened = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "meta", TimeProvider.System, Small, None);
        await model.CheckAsync(reopened);
        await model.WorkAsync(reopened);
        await reopened.DisposeAsync();
        return (steps, refused, recoveriesCut);
    }

    /// <summary>Every transaction writes its number under two keys, a counter and a log of its own: a half one shows.</summary>
    private sealed class Model
    {
        private long _acked;
        private long _tried;
        private long _revision;

        public bool HasAcked => _acked > 0;

        public async Task WorkAsync(EmbeddedMetaStore store)
        {
            for (var i = 0; i < 20; i++)
            {
                var group = Enumerable.Range(0, 1 + (i % 3)).Select(_ => OneAsync(store)).ToArray();
                await Task.WhenAll(group);
            }
        }

        public async Task CheckAsync(EmbeddedMetaStore store)
        {
            var range = await store.RangeAsync("", None);
            Assert.True(range.Revision >= _revision, $"revision {range.Revision} after {_revision}");
            var left = Number(range, "left");
            Assert.Equal(left, Number(range, "right"));
            Assert.InRange(left, _acked, _tried);
            for (var n = 1L; n <= left; n++)
            {
                Assert.Contains(range.Entries, e => e.Key == Log(n));
            }

            Assert.Equal(left, range.Entries.Count(e => e.Key.StartsWith("log/", StringComparison.Ordinal)));
            (_acked, _tried, _revision) = (left, left, range.Revision);
        }

        private async Task OneAsync(EmbeddedMetaStore store)
        {
            var n = ++_tried;
            var value = System.Text.Encoding.ASCII.GetBytes(n.ToString(CultureInfo.InvariantCulture).PadRight(20));
            var result = await store.TransactAsync(
                [], [new MetaOperation.Put("left", value), new MetaOperation.Put(Log(n), value),
                    new MetaOperation.Put("right", value)], None);
            Assert.True(result.Succeeded);
            _acked = Math.Max(_acked, n);
            _revision = Math.Max(_revision, result.Revision);
        }

        private static string Log(long n) => $"log/{n:D5}";

        private static long Number(MetaRange range, string key) =>
            range.Entries.FirstOrDefault(e => e.Key == key) is { } entry ? long.Parse(entry.Value.Span, CultureInfo.InvariantCulture) : 0;
    }
}
