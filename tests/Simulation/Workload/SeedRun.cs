using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Backups;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Workload;

/// <summary>How much a run does.</summary>
internal sealed record SeedSize
{
    public int Operations { get; init; } = 520;

    public int Clients { get; init; } = 4;

    public int Faults { get; init; } = 14;

    /// <summary>Further collections. Each gets few operations, so that it is often idle and flushed.</summary>
    public int Tenants { get; init; }

    /// <summary>Null for a world without backups.</summary>
    public BackupPlan? Backups { get; init; }

    public bool WithFaults { get; init; } = true;

    /// <summary>Whether the machine fails and the server is restarted now and then, beside the plan's faults.</summary>
    public bool WithCrashes { get; init; } = true;

    /// <summary>The roles whose separate processes suffer <see cref="NodeFaults"/>.</summary>
    public Roles Victims { get; init; } = Roles.All | Roles.LogStore;
}

/// <summary>
/// One seed: several clients insert, upsert, delete, flush, read and subscribe to three collections, while another one creates, loads,
/// releases and drops others, and faults strike. After a last restart without faults, everything is checked.
/// </summary>
internal sealed class SeedRun
{
    private const int Few = 8;
    private const int Many = 50;

    /// <summary>What has to happen over so many seeds, beside the faults.</summary>
    public static IReadOnlyList<string> Required(int seeds) =>
    [
        .. seeds < Few ? [] : (string[])
        [
            Happened.HandoffBesideRead, Happened.TailFellBehind, Happened.AppendRepeated, Happened.ClockSet, Happened.FilteredRead,
            Happened.DeleteByExpression, "a delete file was committed", "delete files were merged", "segments were compacted",
            Happened.ReadAtCut, Happened.TextSearch, Happened.KeyRetried, Happened.KeyRepeated, Happened.SubscriberResumed,
            Happened.InsertResent, Happened.SnapshotStreamed, Happened.MachineLost, "a sealed segment got its index",
            "a segment was released",
            "a growing buffer was let go and read again", "a truncated log segment was collected", "an append was slowed",
            "an append was refused for want of room",
            "a shard waited for room for growing rows", "insert was refused with code 8",
            "rows below a checkpoint were compared with the catalog", "a late commit of a replaced data node was refused",
            BackupClient.Succeeded, Happened.ExitProven, .. RestartShortcuts.All,
        ],
        .. seeds < Many ? [] : (string[])["a query node's shard failed and started over", "evicted buffers shared a read of the log"],
    ];

    private const int OperationsMin = 500;
    private const int FaultsMin = 5;
    private readonly SimWorld _world;
    private readonly SeedSize _size;
    private readonly Random _random;
    private readonly List<CollectionModel> _collections;
    private long _nextValue = 1;
    private int _left;
    private Task _editing = Task.CompletedTask;

    private SeedRun(int seed, SeedSize size, SimWorld world)
    {
        _size = size;
        _random = new Random(seed * 31 + 7);
        _world = world;
        _collections = [new("c0", 2, world.Violations) { HasText = true }, new("c1", 1, world.Violations), new("c2", 1, world.Violations)];
        _collections.AddRange(Enumerable.Range(0, size.Tenants).Select(i => new CollectionModel($"tenant{i}", 1, world.Violations)));
        _left = size.Operations / Cost;
    }

    /// <summary>An operation takes many more steps in a cluster, so its clients perform fewer.</summary>
    private int Cost => _world.Options.IsCluster ? 2 : 1;

    private bool IsBusy => _left > 0 || !_editing.IsCompleted;

    public static SeedReport Run(int seed, SeedSize? size = null, Action<SimWorld>? arrange = null, SimOptions? options = null)
    {
        var world = new SimWorld(seed, options ?? SimOptions.Of(seed));
        var run = new SeedRun(seed, size ?? new SeedSize(), world);
        arrange?.Invoke(world);
        var faults = new SeededFaults(
            new Random(seed * 17 + 3), Stations.Of(world.Options.Deployment), run._size.Faults, () => world.Scheduler.Now);
        if (run._size.WithFaults)
        {
            world.Faults = faults;
        }

        return world.Play(() => run.StoryAsync(faults));
    }

    private async Task StoryAsync(SeededFaults faults)
    {
        var admin = Client("admin", 0);
        foreach (var model in _collections)
        {
            await CreateAsync(admin, model);
        }

        // A subscriber delays truncation, so some worlds have none.
        var watched = _collections[0];
        List<Subscriber> subscribers = _world.Seed % 5 == 0 ? [] : [new(_world, watched, "named"), new(_world, watched, "")];
        subscribers.ForEach(subscriber => _ = subscriber.RunAsync());
        await CatchUpAsync();

        var backups = _size.Backups is { } plan ? new BackupClient(_world, plan, _collections, _size.WithFaults) : null;
        await (backups?.PrepareAsync() ?? Task.CompletedTask);
        faults.IsOn = true;
        _editing = backups?.EditAsync() ?? _editing;
        var clients = Enumerable.Range(0, _size.Clients).Select(i => WorkAsync(i, Client($"client {i}", _size.WithFaults ? 0.02 : 0, 0.2)));
        var extra = TablesAsync(Client("ddl", 0));
        await Task.WhenAll(
        [
            .. clients, extra, DisturbAsync(), new NodeFaults(_world).RunAsync(_size.Victims, () => IsBusy), _editing,
            backups?.RunAsync(() => IsBusy) ?? Task.CompletedTask,
        ]);
        (_world.FreeBytes, _world.Faults) = (null, NoFaults.Instance);
        if (_world.Violations.Any)
        {
            return;
        }

        await FinishAsync(admin);
        await CatchUpAsync();
        subscribers.ForEach(subscriber => subscriber.IsStopped = true);
        await (backups?.FinishAsync() ?? Task.CompletedTask);
        var operationsMin = Math.Min(OperationsMin, _size.Operations) / Cost;
        if (_size.WithFaults && (_world.Operations < operationsMin || faults.Struck < FaultsMin))
        {
            _world.Violations.Add("a seed is full",
                $"{_world.Operations} operations and {faults.Struck} faults; expected at least {operationsMin} and {FaultsMin}");
        }

        Task CatchUpAsync() =>
            admin.UntilTrueAsync("a watermark", () => Task.FromResult(subscribers.TrueForAll(s => s.Watermark > watched.LastAcked)));
    }

    private SimClient Client(string name, double loss, double keys = 0) =>
        new(_world, new Random(_random.Next()), name) { LossRate = loss, KeyRate = keys };

    internal static async Task CreateAsync(SimClient client, CollectionModel model)
    {
        var create = Wire.Create(model.Name, model.Shards, model.HasText);
        await client.UntilOkAsync($"create {model.Name}", (s, c) => s.CreateCollection(create.Sent(), c));
        if (model.HasText)
        {
            await client.UntilOkAsync($"text index {model.Name}", (s, c) => s.CreateIndex(Wire.TextIndex(model.Name).Sent(), c));
        }

        await client.UntilOkAsync($"index {model.Name}", (s, c) => s.CreateIndex(Wire.Index(model.Name).Sent(), c));
        await client.UntilOkAsync(
            $"load {model.Name}", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = model.Name }.Sent(), c));
    }

    /// <summary>Now and then the whole machine fails, or an operator restarts the server.</summary>
    private async Task DisturbAsync()
    {
        while (IsBusy && _size.WithCrashes && !_world.Violations.Any)
        {
            await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(500, 6000) * _world.Options.Slowness));
            switch (_random.Next(8))
            {
                case 3 or 4:
                    _world.FreeBytes = SimWorld.FullBelowBytes + _random.NextInt64(SimWorld.FullBelowBytes); // slowed …
                    await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(500, 3000)));
                    _world.FreeBytes = _random.NextInt64(SimWorld.FullBelowBytes); // … then refused, and then there is room again
                    await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(500, 3000)));
                    _world.FreeBytes = null;
                    break;
                case 0:
                    _world.Cut();
                    break;
                case 1:
                    _world.Kill();
                    break;
                case 2:
                    await _world.RestartAsync();
                    break;
            }
        }
    }

    private async Task WorkAsync(int index, SimClient client)
    {
        var random = new Random(_random.Next());
        var nextKey = (long)index;
        while (_left-- > 0 && !_world.Violations.Any)
        {
            var model = _collections[random.Next(_collections.Count)];
            var level = (ConsistencyLevel)random.Next(4);
            switch (random.Next(22))
            {
                case < 5:
                    await client.InsertAsync(model, New(random.Next(1, 6)));
                    break;
                case 5:
                    await client.InsertAsync(model, New(random.Next(20, 60))); // More than one message: a transaction.
                    break;
                case < 9:
                    if (Pick(model, random.Next(1, 5)) is { Count: > 0 } updated)
                    {
                        await UpdateAsync(model, updated);
                    }

                    break;
                case 9:
                    await DeleteBelowAsync(model);
                    break;
                case < 12:
                    if (Pick(model, random.Next(1, 5)) is { Count: > 0 } deleted)
                    {
                        await client.WriteAsync(model, "delete", [.. deleted.Select(k => (k, (long?)null))]);
                    }

                    break;
                case 12 when random.Next(3) == 0:
                    await client.CompactAsync(model);
                    break;
                case 12:
                    await client.FlushAsync(model);
                    break;
                case < 15:
                    await client.QueryAsync(model, level, Filter(model));
                    break;
                case 15:
                    await client.CountAsync(model, level, Filter(model));
                    break;
                case < 18:
                    await client.SearchAsync(model, level, random.Next(2) == 0 ? 5 : 2000, Filter(model));
                    break;
                case 18:
                    await client.QueryAsync(model, ConsistencyLevel.Strong);
                    break;
                case 19:
                    await client.SearchTextAsync(_collections[0], level);
                    break;
                case 20:
                    await client.RepeatKeyedWriteAsync();
                    break;
                default:
                    await _world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1, 1500)));
                    break;
            }

            await _world.DelayAsync(TimeSpan.FromMicroseconds(random.Next(1, 30_000)));
        }

        // By expression: what matches is read first. A key that was picked has one certain value, so the model knows whether it matches.
        async Task DeleteBelowAsync(CollectionModel model)
        {
            var (picked, bound) = (Pick(model, random.Next(2, 12)), random.NextInt64(_nextValue));
            var matching = picked.Where(k => model.Of(k).At(ulong.MaxValue).Single() < bound).ToList();
            if (matching.Count > 0)
            {
                var reply = await client.WriteAsync(model, "delete", [.. matching.Select(k => (k, (long?)null))],
                    expression: $"id in [{string.Join(',', picked)}] and v < {bound}");
                Happened.Shared.Add(reply.IsOk ? Happened.DeleteByExpression : "a delete by expression had no certain end");
            }
        }

        async Task UpdateAsync(CollectionModel model, List<long> keys)
        {
            List<(long Key, long? Value)> rows = [.. keys.Select(k => (k, (long?)_nextValue++))];
            switch (random.Next(4))
            {
                case 0:
                    await client.WriteAsync(model, "insert", [.. rows, .. New(random.Next(3))]);
                    break;
                case 1:
                    var kept = random.Next(keys.Count + 1);
                    await client.WriteAsync(model, "replace", [.. rows.Take(kept), .. keys.Skip(kept).Select(k => (k, (long?)null))],
                        expression: $"id in [{string.Join(',', keys)}] and v >= 0");
                    break;
                default:
                    await client.WriteAsync(model, "upsert", rows);
                    break;
            }
        }

        RowFilter? Filter(CollectionModel model) => random.Next(2) == 0 ? RowFilter.Any(random, model.HasText) : null;

        List<(long, long?)> New(int count)
        {
            var rows = new List<(long, long?)>();
            for (var i = 0; i < count; i++)
            {
                rows.Add((nextKey, _nextValue++));
                nextKey += _size.Clients;
            }

            return rows;
        }

        List<long> Pick(CollectionModel model, int count)
        {
            var mine = model.Keys.Where(k => k.Key % _size.Clients == index && !k.Value.IsUncertain).Select(k => k.Key).ToList();
            return [.. Enumerable.Range(0, Math.Min(count, mine.Count)).Select(_ => mine[random.Next(mine.Count)]).Distinct()];
        }
    }

    /// <summary>Collections that come and go, with partitions, loads and releases.</summary>
    private async Task TablesAsync(SimClient client)
    {
        for (var i = 0; _left > 0 && !_world.Violations.Any; i++)
        {
            if (i < _collections.Count)
            {
                await client.AddFieldAsync(_collections[i].Name); // While others write and read it (S11).
            }

            var model = new CollectionModel($"t{i}", 1 + (i % 2), _world.Violations);
            await CreateAsync(client, model);
            await client.UntilOkAsync("create partition",
                (s, c) => s.CreatePartition(new CreatePartitionRequest { CollectionName = model.Name, PartitionName = "extra" }.Sent(), c));
            await client.WriteAsync(model, "insert", [.. Enumerable.Range(0, 7).Select(k => ((long)k, (long?)_nextValue++))]);
            await client.WriteAsync(model, "insert", [.. Enumerable.Range(100, 7).Select(k => ((long)k, (long?)_nextValue++))], "extra");
            await client.QueryAsync(model, ConsistencyLevel.Strong);
            if (_random.Next(2) == 0)
            {
                await client.FlushAsync(model);
            }

            await client.UntilOkAsync(
                "release", (s, c) => s.ReleaseCollection(new ReleaseCollectionRequest { CollectionName = model.Name }.Sent(), c));
            await client.UntilOkAsync(
                "load again", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = model.Name }.Sent(), c));
            await client.UntilTrueAsync($"query of {model.Name}", () => client.QueryAsync(model, ConsistencyLevel.Strong));
            await client.UntilOkAsync("drop partition",
                (s, c) => s.DropPartition(new DropPartitionRequest { CollectionName = model.Name, PartitionName = "extra" }.Sent(), c));
            var dropped = model.Begin([.. Enumerable.Range(100, 7).Select(k => ((long)k, (long?)null))], 0);
            model.Acked(dropped, model.LastAcked + 1); // Any read that begins now no longer shows the partition.
            await client.UntilTrueAsync($"query of {model.Name}", () => client.QueryAsync(model, ConsistencyLevel.Strong));
            await client.UntilOkAsync("truncate", async (s, c) =>
                (await s.TruncateCollection(new TruncateCollectionRequest { CollectionName = model.Name }.Sent(), c)).Status);
            var truncated = model.Begin([.. Enumerable.Range(0, 7).Select(k => ((long)k, (long?)null))], 0);
            model.Acked(truncated, model.LastAcked + 1);
            await client.WriteAsync(model, "insert", [.. Enumerable.Range(3, 7).Select(k => ((long)k, (long?)_nextValue++))]);
            await client.UntilTrueAsync($"query of {model.Name}", () => client.QueryAsync(model, ConsistencyLevel.Strong));
            await client.UntilOkAsync(
                $"drop {model.Name}", (s, c) => s.DropCollection(new DropCollectionRequest { CollectionName = model.Name }.Sent(), c));
        }
    }

    /// <summary>A last restart, then everything is asked for and compared.</summary>
    private async Task FinishAsync(SimClient client)
    {
        var generation = (await _world.ClusterAsync()).Generation;
        switch (_random.Next(3))
        {
            case 0:
                _world.Cut();
                break;
            case 1:
                _world.Kill();
                break;
            default:
                await _world.RestartAsync();
                break;
        }

        var cluster = await _world.LaterThanAsync(generation);
        await FinalCheck.RunAsync(_world, cluster, client, _collections);
    }
}
