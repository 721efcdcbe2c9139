using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Simulation.World.FailingFiles;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// One file or all files of a collection fail permanently. Another collection on the same logs must keep working (D6), and whatever the
/// victim's users notice must be reported (D7). Then the fault ends or the victim is dropped, and all reports must end too.
/// </summary>
internal sealed class DamageRun(SimWorld world, FailingFiles files, Random random)
{
    public const string Reported = "a lasting fault was reported";

    private const string Isolation = "D6 a fault stays in its collection", Status = "D7 a lasting fault is reported";

    /// <summary>The suffix selects one file; without one, all fail. Their number and that of the deployments are coprime.</summary>
    private static readonly (string Verb, string? Suffix, ErrorKind Error)[] s_faults =
    [
        (Read, ".del", ErrorKind.Invalid), (Read, ".col", ErrorKind.Corrupted), (Read, ".col", ErrorKind.Unavailable),
        (Read, null, ErrorKind.Invalid), (Put, null, ErrorKind.Unavailable), (Delete, ".col", ErrorKind.Invalid),
        (Read, ".del", ErrorKind.NotFound), (Read, ".idx", ErrorKind.Invalid), (Read, ".json", ErrorKind.NotFound),
        (Put, null, ErrorKind.Invalid), (Read, null, ErrorKind.Unavailable), (Delete, null, ErrorKind.Unavailable),
        (Read, ".col", ErrorKind.Invalid),
    ];

    private readonly SimClient _client = new(world, random, "client");
    private readonly CollectionModel _victim = new("victim", 2, world.Violations), _other = new("other", 3, world.Violations);
    private long _next;

    private SimCluster Cluster => world.Current ?? throw new InvalidOperationException($"[{Isolation}] the server has exited");

    private CatalogSnapshot Catalog => Cluster.Catalog.Current;

    public static SeedReport Run(int seed)
    {
        var (files, options) = (new FailingFiles(), SimOptions.Of(seed, (Deployment)(1 + ((seed + 2) % 3))));
        var log = options.StreamingNode with { BacklogBytesMax = 128 * 1024 };
        var world = new SimWorld(seed, options with { Seams = files, StreamingNode = log, StepsClock = false, LostAppendReplies = 0 });
        return world.Play(new DamageRun(world, files, new Random(seed)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        await PrepareAsync(_other);
        await PrepareAsync(_victim);
        var (verb, suffix, error) = s_faults[world.Seed % s_faults.Length];
        var id = RecordOf(_victim).Id;
        var file = suffix is null ? null : (await ListAsync(_victim)).Where(key => key.EndsWith(suffix, StringComparison.Ordinal))
            .OrderBy(_ => random.Next()).FirstOrDefault("no file");
        world.Log.Add($"FAULT: every {verb} of {file ?? "the victim's files"} is {error}");
        (world.IsDamaged, world.FaultCount) = (true, 1);
        files.ErrorOf = (asked, key) => asked == verb && (file is null ? key.Split('/')[1] == $"{id.Value}" : key == file) ? error : null;
        await (world.Seed % 2 == 1 ? world.RestartAsync() : Task.CompletedTask);

        var (life, victim) = (world.Generation, FindSymptomAsync(_victim));
        await world.DelayAsync(TimeSpan.FromSeconds(15));
        var positions = RecordOf(_other).Channels.Select(Catalog.CheckpointOf).OfType<ChannelCheckpoint>().ToList();
        Require(Isolation, await FindSymptomAsync(_other));
        // Only the log has the rows of a shard that cannot flush.
        Require(Isolation, verb == Put ? null : await WaitAsync("truncation", () => IsTruncatedAsync(positions)));
        if (await victim is { } symptom)
        {
            Happened.Shared.Add(Reported);
            Require(Status, await WaitAsync($"a report of \"{symptom}\"", async () =>
                (await FaultsAsync()).Any(f => f.Collection == _victim.Name && f.Kind != FaultReport.PendingErasure)));
        }

        Require(Status, (await FaultsAsync()).FirstOrDefault(fault => fault.Collection == _other.Name)?.ToString());
        Require(Isolation, world.Generation == life ? null : "the server has exited");
        await EndFaultAsync(byDrop: verb != Delete && random.Next(3) == 0);
    }

    private async Task PrepareAsync(CollectionModel model)
    {
        await SeedRun.CreateAsync(_client, model);
        await _client.UntilTrueAsync("upsert", () => UpsertAsync(model, 0, 70));
        await _client.FlushAsync(model);
        await world.DelayAsync(TimeSpan.FromSeconds(6));
        await _client.WriteAsync(model, "delete", [(1, null), (2, null)]); // Too few for a compaction, so their files stay.
        await _client.FlushAsync(model);
        await world.DelayAsync(TimeSpan.FromSeconds(model == _victim ? 12 : 0));
    }

    private async Task EndFaultAsync(bool byDrop)
    {
        world.Log.Add("the fault ends");
        if (byDrop)
        {
            await _client.UntilOkAsync("drop", (service, call) => service.DropCollection(new() { CollectionName = _victim.Name }, call));
        }
        else
        {
            files.ErrorOf = (_, _) => null;
        }

        var late = await WaitAsync("the end of all reports", async () => (await FaultsAsync()).Count == 0, seconds: 200);
        Require(Status, late is null ? null : $"{late}: {string.Join(", ", await FaultsAsync())}");
        Require(Isolation, await FindSymptomAsync(byDrop ? _other : _victim));
        await FinalCheck.RunAsync(world, Cluster, _client, byDrop ? [_other] : [_victim, _other]);
    }

    /// <summary>Replaces rows, reads them and erases the old ones. Returns what did not work, or null.</summary>
    private async Task<string?> FindSymptomAsync(CollectionModel model)
    {
        var old = (await ListAsync(model)).FindAll(key => key.EndsWith(".col", StringComparison.Ordinal));

        // Beside a victim that cannot flush, only a quarter of the growing quota is free. A larger request succeeds only by a race.
        var batches = new Queue<int[]>(Enumerable.Range(3, 67).Chunk(model == _other ? 17 : 67));
        return await WaitAsync("a write", WriteAsync)
            ?? await WaitAsync("a compaction request", () => _client.CompactAsync(model))
            ?? await WaitAsync("a query", () => _client.QueryAsync(model, ConsistencyLevel.Strong))
            ?? await WaitAsync("a search", () => _client.SearchAsync(model, ConsistencyLevel.Strong, 5))
            ?? await WaitAsync("an erasure", async () => !(await ListAsync(model)).Intersect(old).Any()
                && !(await FaultsAsync()).Any(f => f.Collection == model.Name && f.Kind == FaultReport.PendingErasure));

        async Task<bool> WriteAsync()
        {
            while (batches.TryPeek(out var keys) && await UpsertAsync(model, keys[0], keys.Length))
            {
                batches.Dequeue();
            }

            return batches.Count == 0;
        }
    }

    private async Task<bool> UpsertAsync(CollectionModel model, int first, int count) =>
        (await _client.WriteAsync(model, "upsert", [.. Enumerable.Range(first, count).Select(key => ((long)key, (long?)_next++))])).IsOk;

    private CollectionRecord RecordOf(CollectionModel model) => Catalog.Collections.Values.Single(c => c.Name == model.Name);

    private Task<List<string>> ListAsync(CollectionModel model) => Cluster.Process.CallAsync(async () =>
        (await Cluster.Objects.ListFilesAsync(RecordOf(model).Id, default)).ConvertAll(file => file.Key));

    private Task<IReadOnlyList<FaultReport>> FaultsAsync() =>
        Cluster.Process.CallAsync(async () => (await Cluster.Host.Process.View.ReadAsync(default)).Faults ?? []);

    private Task<bool> IsTruncatedAsync(List<ChannelCheckpoint> shards) => Cluster.Process.CallAsync(async () =>
        await shards.ToAsyncEnumerable().AllAsync(async (shard, ct) =>
            (await Cluster.Log.GetWatermarksAsync(shard.Channel.PChannel.Name, ct)).TruncatedUntil > shard.Position));

    private async Task<string?> WaitAsync(string what, Func<Task<bool>> isDone, int seconds = 40)
    {
        for (var end = world.Scheduler.Now + TimeSpan.FromSeconds(seconds).Ticks; !world.Violations.Any && !await isDone();)
        {
            if (world.Scheduler.Now > end)
            {
                return $"waited {seconds} s for {what}";
            }

            await world.DelayAsync(TimeSpan.FromSeconds(1));
        }

        return null;
    }

    private void Require(string rule, string? problem)
    {
        if (problem is not null)
        {
            world.Violations.Add(rule, $"{s_faults[world.Seed % s_faults.Length]}: {problem}");
        }
    }
}
