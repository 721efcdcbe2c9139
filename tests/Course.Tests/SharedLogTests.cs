using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Tests;

public sealed class SharedLogTests
{
    private const string Ask = "replica => replica(query, limit, guarantee)", Signal = "shard.Signal();";
    private const string Retry = "await Task.WhenAny(answer.Task, clock.DelayAsync(RetryMs));", Wait = "await safeTime.WaitAsync(at);";
    private const string Checkpoint = "var checkpoint = (await catalog.ReadAsync()).Checkpoint;", Load = "await node.HandOffAsync();";
    private const string Loaded = "safeTime.Advance(checkpoint);", Advance = "safeTime.Advance(message.Timestamp);";
    private const string Lease = "clock.DelayAsync(IRetention.LeaseMs)";

    private static readonly Dictionary<string, (string Rule, string[] Edits)> s_mistakes = new()
    {
        ["reads each shard at its own position"] = ("cut", [Ask, "async replica => await replica(query, limit, await shard.EndAsync())"]),
        ["skips pending writes, as the engine does"] =
            ("cut", [Ask, "async replica => await replica(query, limit, Math.Min(guarantee, await shard.EndAsync()))"]),
        ["takes a timestamp for each attempt"] = ("cut", [Ask, "replica => replica(query, limit, oracle.Next())"]),
        ["reads at the lowest position"] = ("Q1", ["oracle.Next()", "Math.Min(await shards[0].EndAsync(), await shards[1].EndAsync())"]),
        ["signals one shard"] = ("Q6", [Signal, "shards[0].Signal();"]),
        ["signals ten times"] = ("Q6", [Signal, "if (attempt < first + 10) " + Signal]),
        ["never stops asking"] = ("load", [Signal, Signal + "if (attempt == 0) _ = Nag(); async Task Nag() { while (true) "
            + "{ await clock.DelayAsync(500); shard.Signal(); } }"]),
        ["does not fail over"] = ("availability", ["attempt % shard", "first % shard"]),
        ["waits for a silent node"] = ("availability", ["_ = TryAsync(shard.Replicas[attempt % shard.Replicas.Count]);",
            "var t = TryAsync(shard.Replicas[attempt % 2]); while (await Task.WhenAny(t, clock.DelayAsync(500)) != t) " + Signal]),
        ["shares one rotation between the shards"] =
            ("availability", ["attempt % shard", "(attempt == first ? first : _searches++) % shard"]),
        ["takes a failed shard for empty"] = ("Q1", ["// The next attempt", "answer.TrySetResult([]); //"]),
        ["gives up after fifty attempts"] =
            ("availability", [Retry, "if (attempt > first + 50) throw new IOException();" + Retry]),
        ["prefers the first node"] = ("load", ["_searches++", "_searches"]),
        ["asks both nodes at once"] = ("load", [Retry, "if (attempt > first) " + Retry]),
        ["loses patience after the first timeout"] = ("load", ["DelayAsync(RetryMs)", "DelayAsync(attempt == first ? RetryMs : 50)"]),
        ["never returns to a node that has failed"] = ("load",
        [
            "int _searches;", "int _searches; int? _survivor;", "attempt = first;", "attempt = _survivor ?? first;",
            "_ = TryAsync(", "if (attempt > (_survivor ?? first)) _survivor = attempt % 2; _ = TryAsync(",
        ]),
        ["abandons a request after 700 ms"] = ("availability", ["answer.TrySetResult(await search(replica));",
            "var (call, late) = (search(replica), clock.DelayAsync(700)); await call; if (!late.IsCompleted) "
                + "answer.TrySetResult(await call);"]),
        ["concatenates the answers"] = ("nearest", [".OrderBy(hit => hit.Distance)", ""]),
        ["returns the limit for each shard"] = ("nearest", [".Take(limit)", ""]),
        ["divides the limit between the shards"] = ("nearest", ["limit, guarantee", "limit / 2, guarantee"]),

        ["sleeps instead of waiting"] = ("Q1", [Wait, "await clock.DelayAsync(1000);"]),
        ["waits for an hour at most"] = ("Q1", [Wait, "await Task.WhenAny(safeTime.WaitAsync(at), clock.DelayAsync(3_600_000));"]),
        ["answers while it loads"] = ("Q1", [Wait, "if (_node != null) " + Wait]),
        ["searches its latest state"] = ("Q1", ["Search(query, limit, at)", "Search(query, limit, long.MaxValue - 1)"]),
        ["advances before it applies"] = ("Q1", [Advance, "", "if (message.Operation", Advance + "if (message.Operation"]),
        ["advances before it has loaded"] = ("Q1", [Loaded, "", Load, Loaded + Load]),
        ["does not advance to the checkpoint"] = ("catch-up", [Loaded, ""]),
        ["reads the checkpoint after the files"] = ("Q1", [Checkpoint, "", Load, Load + Checkpoint]),
        ["skips what was truncated"] = ("Q1", ["= newNode()", "= _node ?? newNode()", Load, "if (_node == null) " + Load]),
        ["serves from a half-loaded node"] = ("Q1", [Load, "if (_node != null) _node = newNode();" + Load]),
        ["stops at a truncated log"] = ("catch-up", ["LogTruncatedException or ", ""]),
        ["stops at a failed download"] = ("availability", [" or IOException", ""]),
        ["loads ten times at most"] = ("catch-up", ["while (true)", "for (var i = 0; i < 10; i++)"]),
        ["hands off during a load"] = ("Q2", ["= newNode()", "= _node ??= newNode()"]),
        ["never hands off"] = ("Q8", ["_node?.HandOffAsync() ?? ", ""]),

        ["ignores the checkpoint"] = ("S3", [".Append(checkpoint)", ".DefaultIfEmpty(checkpoint)"]),
        ["ignores the readers"] = ("lease", ["!lease.Expiry.IsCompleted", "false"]),
        ["waits for a dead reader"] = ("lease", ["!lease.Expiry.IsCompleted", "true"]),
        ["remembers one reader"] = ("lease", ["_leases[reader]", "_leases[\"\"]"]),
        ["shortens the lease"] = ("lease", [Lease, "clock.DelayAsync(900)"]),
        ["extends the lease"] = ("lease", [Lease, "clock.DelayAsync(2500)"]),
        ["lets an old timer end a renewed lease"] =
            ("lease", [Lease, "_leases.GetValueOrDefault(reader).Expiry is { IsCompleted: false } old ? old : " + Lease]),
        ["never lowers a position"] = ("lease", ["= (position,", "= (Math.Max(position, _leases.GetValueOrDefault(reader).Position),"]),
    };

    public static TheoryData<string> Mistakes => [.. s_mistakes.Keys];

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void Mistake_is_caught_with_its_rule(string mistake)
    {
        var (rule, edits) = s_mistakes[mistake];
        var failure = FirstFailure(new(Learner.Compile(Learner.Edit(12, edits)), n => n == 12), Chapter.Get(12).Seeds);
        Assert.True(failure?.Rule == rule, $"expected {rule}, found {failure}");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Both_designs_pass_on_both_designs_of_the_earlier_chapters(bool isOther, bool isEarlierOther)
    {
        var other = typeof(SharedLogTests).Assembly.GetTypes()
            .Where(type => type.Namespace == typeof(OtherDesign.PeriodicTicks).Namespace && !type.IsNested).ToList();
        var seeds = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 1_000 : 5;
        Assert.Null(FirstFailure(new(other, n => (n <= 5 && isEarlierOther) || (n == 12 && isOther)), seeds));
    }

    /// <summary>Seeds 5, 15, 25 and 35 end with slow nodes or with the calm after a failover.</summary>
    [Fact]
    public void Router_may_abandon_a_request_after_a_second_and_choose_nodes_at_random() =>
        Assert.Empty(Runs.Failures(12, [typeof(OtherDesign.SequentialRouter), .. Parts.Solution.Where(t => t.Name != "Router")],
            [5, 15, 25, 35]));

    [Fact]
    public void Trace_shows_the_retries_for_a_slow_node() => Assert.Contains(
        Learner.Check(12, Parts.Solution, seed: 5).Replay!.Steps.SkipWhile(step => !step.Text.EndsWith("800 ms", StringComparison.Ordinal)),
        step => step.Node == "proxy" && step.Text.EndsWith("(retry 3)", StringComparison.Ordinal));

    [Fact]
    public void Replay_shows_a_node_that_loses_its_memory_and_loads_the_files()
    {
        var steps = Learner.Check(12, Parts.Solution, seed: 0).Replay!.Steps;
        Assert.Empty(RowsOfB(steps.Single(step => step.Text == "node B crashes")));
        Assert.Equal([("a", BlockState.Memory), ("b", BlockState.Deleted)], RowsOfB(steps[^1]).Select(row => (row.Text[..1], row.State)));
        Assert.Equal(["shard 0", "shard 1"], steps[^1].Log.Where(cell => cell.Kind == CellKind.Tick).Select(cell => cell.Log));
        Assert.All(steps[^1].Log.Where(cell => cell.Kind != CellKind.Tick), cell => Assert.Equal(CellState.Truncated, cell.State));

        static IEnumerable<Block> RowsOfB(ReplayStep step) => step.Panels!.Single(panel => panel.Title == "node B").Strips
            .Where(strip => strip.Kind == StripKind.Sealed).SelectMany(strip => strip.Blocks);
    }

    /// <summary>A check without the shrinking, which would take most of the time.</summary>
    private static Failure? FirstFailure(Parts parts, int seeds)
    {
        var (chapter, progress) = (Chapter.Get(12), new Progress { ThreadId = Environment.CurrentManagedThreadId });
        var failures = from seed in Enumerable.Range(0, seeds + 1)
                       let failure = chapter.CreateWorld(new(parts, progress, seed == 0, false)).Run(chapter.Schedule(seed)).Failure
                       where failure is not null
                       select failure with { Explanation = $"seed {seed}: {failure.Explanation}" };
        return failures.FirstOrDefault();
    }
}
