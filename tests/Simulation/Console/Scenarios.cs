using MiniMilvus.Host;
using MiniMilvus.Simulation.Rot;
using MiniMilvus.Simulation.Backups;
using MiniMilvus.Simulation.Workload;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Console;

/// <param name="Required">What must have happened after a number of seeds. Runs in which it has not prove too little.</param>
internal sealed record SeededScenario(Func<int, SeedReport> Run, Func<int, IReadOnlyList<string>>? Required = null);

/// <summary>The commands that take a range of seeds. A seed alone decides its run, so <c>NAME SEED 1</c> replays it.</summary>
internal static class Scenarios
{
    private static readonly SeedSize s_calm = new() { WithFaults = false, WithCrashes = false, Victims = Roles.None };

    public static readonly Dictionary<string, SeededScenario> ByName = new()
    {
        ["range"] = new(seed => SeedRun.Run(seed, new() { Backups = BackupPlan.Occasional }), SeedRun.Required),
        ["calm"] = new(seed => SeedRun.Run(seed, s_calm), _ => [Happened.Compacted]),
        ["replicas"] = new(
            seed => Disturb(seed, Roles.QueryNode, new() { QueryNodes = 2 + (seed % 2) }),
            From(2, "another query node was asked instead of one that failed", "a query node let go of a shard")),
        ["owners"] = new(
            seed => Disturb(seed, Roles.StreamingNode, new() { Deployment = seed % 3 == 0 ? Deployment.Quorum : Deployment.Cluster }),
            From(1, "a streaming node took a channel over")),
        ["coordinators"] = new(Failovers, From(2, Happened.DeposedLeaderAsked, Happened.DeposedLeaderWrote)),
        ["bucket"] = new(OnBucket, From(2, Happened.ColdRead, Happened.SegmentPromoted, Happened.SegmentEvicted)),
        ["tenants"] = new(Tenants, From(1, Happened.ShardClosed, Happened.Compacted)),
        ["imports"] = new(ImportRun.Run, From(6, Happened.ImportBegunAnew, Happened.ImportFailed)),
        ["forks"] = new(seed => ForkRun.Run(seed), From(10, ForkRun.ForkOfFork, ForkRun.OutlivedSource)),
        ["undo"] = new(UndoRun.Run),
        ["backups"] = new(Backups, BackupClient.Required),
        ["moves"] = new(MoveRun.Run, MoveRun.Required),
        ["rewind"] = new(RewindRun.Run),
        ["restores"] = new(RestoreRun.Run, From(2, RestoredServer.Served, RestoredServer.Rejected, RestoredServer.Repaired,
            RestoredServer.ImportLost, RestoredServer.CollectionLost)),
        ["damage"] = new(DamageRun.Run, From(6, DamageRun.Reported)),
        ["rot"] = new(RotRun.Run, RotRun.Required),
        ["rot-files"] = new(RotRun.RunOnEachFile, RotRun.RequiredOnEachFile),
        ["log-rot"] = new(LogRotRun.Run, LogRotRun.Required),
        ["survivors"] = new(SurvivorRun.Run, SurvivorRun.Required),
        ["memory"] = new(MemoryRun.Run, _ => [Happened.ColdRead, Happened.Compacted]),
        ["consistency"] = new(ConsistencyRun.Run),
        ["iterators"] = new(IteratorRun.Run, From(4, IteratorRun.LeftSnapshot, IteratorRun.IndexReplaced, Happened.SegmentEvicted)),
        ["updates"] = new(PartialUpsertRun.Run),
        ["keys"] = new(KeyRun.Run, KeyRun.Required),
        ["versions"] = new(VersionRun.Run, VersionRun.Required),
    };

    /// <summary>The scenarios that take turns in <c>fresh</c>.</summary>
    public static readonly string[] Fresh =
        ["range", "backups", "moves", "range", "rot", "keys", "versions", "rot-files", "log-rot", "survivors"];

    private static Func<int, IReadOnlyList<string>> From(int seedsMin, params string[] events) => seeds => seeds < seedsMin ? [] : events;

    private static SeedReport Disturb(int seed, Roles victims, SimOptions options) =>
        SeedRun.Run(seed, s_calm with { Operations = 300, WithCrashes = seed % 2 == 0, Victims = victims }, options: options);

    /// <summary>The timestamp window exceeds the lease, so that a deposed leader has timestamps left.</summary>
    private static SeedReport Failovers(int seed)
    {
        var coordinator = new SimOptions().Coordinator with { TimestampWindow = TimeSpan.FromSeconds(15) };
        return Disturb(seed, Roles.Coordinator, new() { Deployment = Deployment.Cluster, Coordinator = coordinator });
    }

    /// <summary>Shards are flushed and closed within a second, so that reads, writes and faults meet them in every state.</summary>
    private static SeedReport Tenants(int seed)
    {
        var options = SimOptions.Of(seed);
        options = options with
        {
            QueryNode = options.QueryNode with { ShardsKeptOpen = 1, ShardIdleTimeout = TimeSpan.FromMilliseconds(200) },
            DataNode = options.DataNode with { SealIdle = TimeSpan.FromMilliseconds(400), SmallSegmentRows = 12 },
        };
        return SeedRun.Run(seed, new SeedSize { Tenants = 9 }, options: options);
    }

    /// <summary>Every third seed has no faults, so twelve seeds cover each deployment with and without them.</summary>
    private static SeedReport Backups(int seed)
    {
        var size = (seed % 3 == 0 ? s_calm : new()) with { Operations = 160, Clients = 2, Backups = BackupPlan.Thorough };
        var options = SimOptions.Of(seed) with { StepsClock = false };
        return SeedRun.Run(seed, size, options: ImportRun.Options(new SimFiles(), options));
    }

    private static SeedReport OnBucket(int seed)
    {
        var options = SimOptions.Of(seed, Deployment.Bucket);
        var idle = TimeSpan.FromMilliseconds(seed % 3 * 300);
        options = options with
        {
            QueryNode = options.QueryNode with { SegmentIdleTimeout = idle, SealedBytesMax = seed % 2 == 0 ? 48 * 1024 : 1 << 20 },
            DataNode = options.DataNode with { WritesSmallColdIndexes = seed % 4 != 0 },
        };
        return seed % 2 == 0 ? ForkRun.Run(seed, options) : SeedRun.Run(seed, options: options);
    }
}
