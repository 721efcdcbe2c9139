using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// A world in which collections are snapshotted, forked, compacted and dropped while a client writes and faults strike. A new fork must
/// match its source's model at its timestamp (F1), and from then on its own model. In the end, no shared file may remain.
/// </summary>
internal sealed class ForkRun
{
    public const string ForkOfFork = "a fork was forked";
    public const string OutlivedSource = "a fork outlived its source";

    private const int CollectionsMax = 4;
    private const int Keys = 60;

    /// <summary>The fixed scenario of the runs with one fault at a given step. Each step acts on the newest collection.</summary>
    private static readonly Step[] s_story =
    [
        Step.Write, Step.Snapshot, Step.Write, Step.Write, Step.Compact, Step.Wait, Step.ForkAtPast, Step.Compact, Step.Wait,
        Step.Restore, Step.DropOldest, Step.Snapshot, Step.Write, Step.Restore, Step.DropSnapshot,
    ];

    private readonly SimWorld _world;
    private readonly Random _random;
    private readonly SimClient _client;
    private readonly SharedFileChecker _files;
    private readonly int _retentionSeconds;
    private readonly List<CollectionModel> _collections = [];
    private readonly List<(CollectionModel Source, string Name, ulong At)> _snapshots = [];
    private readonly List<(CollectionModel Model, ulong Tick, long At, int Generation)> _acks = [];
    private long _value;
    private int _names;
    private bool _hasEnded;

    private ForkRun(SimWorld world)
    {
        (_world, _random, _files) = (world, new Random((world.Seed * 13) + 5), new SharedFileChecker(world));
        _client = new SimClient(world, new Random(world.Seed), "forker");
        _retentionSeconds = world.Seed % 2 * 8;
    }

    private enum Step { Write, Snapshot, Restore, ForkAtPast, Compact, Wait, Reload, DropSnapshot, DropOldest }

    /// <summary>Forty random steps with a concurrent writer, disk faults and crashes.</summary>
    public static SeedReport Run(int seed, SimOptions? options = null)
    {
        var world = new SimWorld(seed, (options ?? new SimOptions()) with { StepsClock = false });
        var random = new Random((seed * 17) + 3);
        world.Faults = new SeededFaults(random, Stations.Of(world.Options.Deployment), 8, () => world.Scheduler.Now) { IsOn = true };
        return Run(world, [Step.Write, .. Enumerable.Range(0, 40).Select(_ => (Step)random.Next(9))], isDisturbed: true);
    }

    public static SeedReport RunStory(IFaultPlan faults) => Run(new SimWorld(7) { Faults = faults }, s_story, isDisturbed: false);

    private static SeedReport Run(SimWorld world, Step[] steps, bool isDisturbed)
    {
        var run = new ForkRun(world);
        return world.Play(() => run.StoryAsync(steps, isDisturbed));
    }

    private async Task StoryAsync(Step[] steps, bool isDisturbed)
    {
        var first = new CollectionModel("original", 2, _world.Violations);
        await SeedRun.CreateAsync(_client, first);
        var retention = new KeyValuePair { Key = Core.Catalog.RetentionPeriod.Property, Value = $"{_retentionSeconds}" };
        await _client.UntilOkAsync("set retention", (s, c) =>
            s.AlterCollection(new AlterCollectionRequest { CollectionName = first.Name, Properties = { retention } }.Sent(), c));
        _collections.Add(first);
        Task[] background = isDisturbed ? [WriteAlongAsync(), CrashAsync()] : [];
        foreach (var step in steps.TakeWhile(_ => !_world.Violations.Any))
        {
            await TakeAsync(step, _collections[isDisturbed ? _random.Next(_collections.Count) : _collections.Count - 1]);
        }

        (_hasEnded, _world.Faults) = (true, NoFaults.Instance);
        await Task.WhenAll(background);
        if (_world.Violations.Any)
        {
            return;
        }

        await _world.RestartAsync();
        await _files.CheckSnapshotsAsync();
        foreach (var (source, name, at) in _snapshots)
        {
            await ForkAsync(source, name, at);
        }

        foreach (var model in _collections.ToList())
        {
            await CheckAsync(model);
            await DropAsync(model);
        }

        await _world.DelayAsync(TimeSpan.FromSeconds(6));
        await _files.CheckNothingIsLeftAsync();
    }

    private async Task TakeAsync(Step step, CollectionModel model)
    {
        var hasRoom = _collections.Count < CollectionsMax;
        switch (step)
        {
            case Step.Write:
                for (var i = 0; i < 5; i++)
                {
                    await WriteAsync(model);
                }

                break;
            case Step.Snapshot:
                await SnapshotAsync(model);
                break;
            case Step.Restore when hasRoom && _snapshots.Count > 0:
                var (source, name, at) = _snapshots[_random.Next(_snapshots.Count)];
                await ForkAsync(source, name, at);
                break;
            case Step.ForkAtPast when hasRoom && _acks.FindAll(a => a.Model == model) is { Count: > 0 } acks:
                var ack = acks[Math.Max(0, acks.Count - 8)];
                // A restart moves the oracle ahead, so only within one life is the age of a timestamp known.
                if (!await ForkAsync(model, "", ack.Tick) && ack.Generation == _world.Generation
                    && TimeSpan.FromTicks(_world.Scheduler.Now - ack.At).TotalSeconds < _retentionSeconds - 1)
                {
                    _world.Violations.Add("F5 a time within the retention period can be forked", $"{model.Name} at {ack.Tick}");
                }

                break;
            case Step.Compact:
                await _client.FlushAsync(model);
                await _world.DelayAsync(TimeSpan.FromSeconds(1));
                await _client.CompactAsync(model);
                break;
            case Step.Wait:
                await _world.DelayAsync(TimeSpan.FromSeconds(4));
                await CheckAsync(model);
                break;
            case Step.Reload:
                await _client.UntilOkAsync(
                    "release", (s, c) => s.ReleaseCollection(new ReleaseCollectionRequest { CollectionName = model.Name }.Sent(), c));
                await LoadAsync(model.Name);
                await CheckAsync(model);
                break;
            case Step.DropSnapshot when _snapshots.Count > 0:
                var drop = new DropSnapshotRequest { CollectionName = _snapshots[0].Source.Name, Name = _snapshots[0].Name };
                _snapshots.RemoveAt(0);
                await _client.UntilOkAsync("drop snapshot", (s, c) => s.DropSnapshot(drop.Sent(), c));
                break;
            case Step.DropOldest when _collections.Count > 1:
                Happened.Shared.Add(OutlivedSource);
                await DropAsync(_collections[0]);
                break;
        }
    }

    /// <summary>A request stays on one shard, so that the model knows its exact timestamp.</summary>
    private async Task WriteAsync(CollectionModel model)
    {
        await _world.ClusterAsync(); // Two writers that chose their keys during a restart could choose the same one.
        var (shard, isDelete) = (_random.Next(model.Shards), _random.Next(3) == 0);
        var keys = Enumerable.Range(0, 16).Select(_ => (long)_random.Next(Keys)).Distinct()
            .Where(key => model.ShardOf(key) == shard && !model.Of(key).IsUncertain).ToList();
        var rows = keys.ConvertAll(key => (key, isDelete ? default(long?) : ++_value));
        if (rows.Count > 0 && await _client.WriteAsync(model, isDelete ? "delete" : "upsert", rows) is { IsOk: true } ack)
        {
            _acks.Add((model, ack.Message!.Timestamp, _world.Scheduler.Now, ack.Generation));
        }
    }

    private async Task SnapshotAsync(CollectionModel model)
    {
        var (name, acked, at) = ($"s{_names++}", model.LastAcked, 0UL);
        await _client.UntilOkAsync($"snapshot {name} of {model.Name}", async (s, c) =>
        {
            var status = Repeatable(await s.CreateSnapshot(new CreateSnapshotRequest { CollectionName = model.Name, Name = name }, c));
            var described = await s.DescribeSnapshot(new DescribeSnapshotRequest { CollectionName = model.Name, Name = name }, c);
            at = (ulong)described.CreateTs;
            return status.Code == 0 ? described.Status : status;
        });
        _snapshots.Add((model, name, at));
        if (at < acked)
        {
            _world.Violations.Add("F1 a snapshot contains every acked write", $"{name} of {model.Name}: at {at}, acked {acked}");
        }

        await _files.RememberAsync();
    }

    /// <summary>Returns false if the time was rejected as too old.</summary>
    private async Task<bool> ForkAsync(CollectionModel source, string snapshot, ulong at)
    {
        var fork = new CollectionModel($"fork{_names++}", source.Shards, _world.Violations);
        var request = new RestoreSnapshotRequest { CollectionName = source.Name, Name = snapshot, TargetCollectionName = fork.Name };
        if (snapshot.Length == 0)
        {
            request.Base = new MsgBase { Properties = { ["minimilvus.at"] = at.ToString(CultureInfo.InvariantCulture) } };
        }

        var isTooOld = false;
        await _client.UntilOkAsync($"fork {source.Name} '{snapshot}' at {at} as {fork.Name}", async (s, c) =>
        {
            var status = (await s.RestoreSnapshot(request.Sent(), c)).Status;
            isTooOld = snapshot.Length == 0 && status.Reason.Contains("expected a time at or after", StringComparison.Ordinal);
            return isTooOld ? new Status() : Repeatable(status);
        });
        if (isTooOld)
        {
            return false;
        }

        await LoadAsync(fork.Name);
        List<(long Key, long Value)> rows = [];
        await _client.UntilOkAsync($"read {fork.Name}", async (s, c) =>
        {
            var answer = await s.Query(Wire.Query(fork.Name, RowFilter.None.Text, ConsistencyLevel.Strong, 0, count: false), c);
            rows = answer.FieldsData.Count == 0 ? [] : [.. answer.FieldsData.Longs("id").Zip(answer.FieldsData.Longs("v"))];
            return answer.Status;
        });
        source.CheckWhole($"{fork.Name} as a fork", new ModelRead(at), RowFilter.None, rows);
        fork.Acked(fork.Begin([.. rows.Select(r => (r.Key, (long?)r.Value))], _world.Generation), 1);
        _collections.Add(fork);
        Happened.Shared.Add(source.Name == "original" ? "the original was forked" : ForkOfFork);
        await CheckAsync(fork);
        await _files.RememberAsync();
        return true;
    }

    /// <summary>Names are never reused, so a taken one means that an earlier attempt succeeded.</summary>
    internal static Status Repeatable(Status status) =>
        status.Reason.Contains("already exists", StringComparison.Ordinal) ? new Status() : status;

    private Task LoadAsync(string name) =>
        _client.UntilOkAsync($"load {name}", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = name }.Sent(), c));

    private Task DropAsync(CollectionModel model)
    {
        _collections.Remove(model);
        _snapshots.RemoveAll(s => s.Source == model);
        return _client.UntilOkAsync(
            $"drop {model.Name}", (s, c) => s.DropCollection(new DropCollectionRequest { CollectionName = model.Name }.Sent(), c));
    }

    private async Task CheckAsync(CollectionModel model)
    {
        var byKey = new RowFilter($"id in [{string.Join(',', Enumerable.Range(0, Keys))}]", (_, _) => true);
        await _client.UntilTrueAsync("query", () => _client.QueryAsync(model, ConsistencyLevel.Strong));
        await _client.UntilTrueAsync("query by key", () => _client.QueryAsync(model, ConsistencyLevel.Strong, byKey));
        await _client.UntilTrueAsync("count", () => _client.CountAsync(model, ConsistencyLevel.Strong));
        await _client.UntilTrueAsync("search", () => _client.SearchAsync(model, ConsistencyLevel.Strong, Keys));
    }

    private async Task WriteAlongAsync()
    {
        while (!_hasEnded)
        {
            await WriteAsync(_collections[_random.Next(_collections.Count)]);
            await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(4) == 0 ? _random.Next(1500) : _random.Next(10)));
        }
    }

    private async Task CrashAsync()
    {
        while (!_hasEnded)
        {
            await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(500, 15_000)));
            Action crash = _random.Next(2) == 0 ? _world.Cut : _world.Kill;
            crash();
        }
    }
}
