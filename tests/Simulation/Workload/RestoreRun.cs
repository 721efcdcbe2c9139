using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Copies a folder (odd seeds) or a bucket after each step of a workload. Logs, metadata and files of different moments are then combined
/// and given to a <see cref="RestoredServer"/>. A bucket also returns to an earlier moment while its server runs.
/// </summary>
internal sealed class RestoreRun(SimWorld world, Random random)
{
    private const int Steps = 24, Restores = 16;

    private readonly SimClient _client = new(world, random, "writer");
    private readonly CollectionModel _model = new(RestoredServer.Collection, 2, world.Violations);
    private readonly List<Moment> _moments = [];
    private readonly HashSet<long> _live = [], _deleted = [];
    private readonly List<long> _imported = [];
    private readonly List<string> _collections = [];

    /// <summary>The metadata from before or during each import and creation, with the data from after it.</summary>
    private readonly List<Moment> _undone = [];
    private Moment? _rolledBack;
    private long _next;

    public static SeedReport Run(int seed)
    {
        var options = SimOptions.Of(seed, seed % 2 == 1 ? Deployment.Folder : Deployment.Bucket) with { StepsClock = false };
        // With the usual tiny log segments, nearly every older log would lack a whole file, which is easy to notice.
        var log = seed % 3 == 0 ? options.Woodpecker : options.Woodpecker with { SegmentBytesMax = 1 << 20, SegmentBlocksMax = 1000 };
        var world = new SimWorld(seed, options with { Woodpecker = log, LostAppendReplies = 0, ImportFiles = new SimFiles() });
        var run = new RestoreRun(world, new Random(seed));
        var report = world.Play(run.StoryAsync);
        var restores = run.Combine().Concat(run._undone)
            .Select((moment, number) => RestoredServer.Run(new((seed * 100) + number, world.Options), moment));
        return restores.Prepend(report).FirstOrDefault(r => r.Violations.Count > 0) ?? report;
    }

    /// <summary>Imports and collections are visible through the metadata alone. Only the marks among the files reveal its age.</summary>
    private static Moment Combine(Moment log, Moment meta, Moment files)
    {
        var (hidden, isMarked) = (log.Imported.Except(meta.Imported).ToList(), files.Step >= log.Step);
        return new($"logs of {log.Name}, metadata of {meta.Name}, files of {files.Name}",
            new([.. log.Stored.Logs, .. meta.Stored.Metadata, .. files.Stored.Objects]),
            [.. log.Live.Except(meta.Deleted).Except(isMarked ? [] : hidden)], log.Deleted)
        {
            Loss = isMarked && meta.Step <= log.Step ? (hidden.Count, [.. log.Collections.Except(meta.Collections)]) : null,
        };
    }

    private IEnumerable<Moment> Combine()
    {
        for (var i = 0; i < Restores; i++)
        {
            var first = random.Next(Steps - 4);
            yield return Combine(Pick(), Pick(), Pick());

            Moment Pick() => _moments[first + (random.Next(2) * (1 + (i % 4)))];
        }

        if (_rolledBack is not null)
        {
            yield return _rolledBack;
        }
    }

    private async Task StoryAsync()
    {
        var sent = new RecordedPuts();
        world.Faults = sent;
        await SeedRun.CreateAsync(_client, _model);
        for (var step = 0; step < Steps; step++)
        {
            var (before, changesCatalog) = (_moments.TakeLast(1).ToList(), step % 5 == 3);
            await (random.Next(8) switch
            {
                _ when changesCatalog => ChangeCatalogAsync(step, before),
                0 or 1 => _client.FlushAsync(_model),
                2 => _client.CompactAsync(_model),
                3 when _live.Count > 0 => DeleteAsync(),
                _ => InsertAsync(_live),
            });
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1000)));
            var now = await TakeAsync($"step {step}");
            _moments.Add(now);
            _undone.AddRange(changesCatalog ? before.Select(meta => Combine(now, meta, now)) : []);
        }

        await (world.Options.Deployment == Deployment.Bucket ? RollBackAsync(sent) : Task.CompletedTask);
    }

    private async Task<Moment> TakeAsync(string name) => new(name, await StoreCopy.TakeAsync(world), [.. _live], [.. _deleted])
    {
        Step = _moments.Count,
        Imported = [.. _imported],
        Collections = [.. _collections],
    };

    private Task ChangeCatalogAsync(int step, List<Moment> before) => ((step + (world.Seed / 2)) % 4) switch
    {
        0 => ImportAsync(step, fails: false, before),
        1 => CreateAsync($"fork{step}", isFork: true),
        2 => ImportAsync(step, fails: true, before),
        _ => CreateAsync($"empty{step}", isFork: false),
    };

    private async Task ImportAsync(int step, bool fails, List<Moment> before)
    {
        var import = RestoredServer.ImportAsync(world, _client, step, fails);
        var catalog = (await world.ClusterAsync()).Catalog;
        while (!import.IsCompleted && catalog.Current.Imports.Values.All(i => i.State != ImportState.Importing))
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(1));
        }

        var during = await TakeAsync($"the import of step {step}");
        before.AddRange(catalog.Current.Imports.Values.Any(i => i.State == ImportState.Importing) ? [during] : []);
        var keys = await import;
        (fails ? _deleted : _live).UnionWith(keys);
        _imported.AddRange(fails ? [] : keys);
        while (catalog.Current.Collections.Values.Any(c => c.Partitions.Any(p => p.State == DdlState.Dropping)))
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(100));
        }
    }

    private Task CreateAsync(string name, bool isFork)
    {
        _collections.Add(name);
        var fork = new RestoreSnapshotRequest { CollectionName = _model.Name, TargetCollectionName = name };
        fork.Base = new() { Properties = { ["minimilvus.at"] = "now" } };
        return isFork
            ? _client.UntilOkAsync($"fork {name}", async (service, call) => (await service.RestoreSnapshot(fork.Sent(), call)).Status)
            : SeedRun.CreateAsync(_client, new CollectionModel(name, 1, world.Violations));
    }

    private async Task RollBackAsync(RecordedPuts sentBefore)
    {
        var earlier = _moments[^random.Next(1, 6)];
        var live = earlier.Live.ToHashSet();
        await InsertAsync(_live);
        world.Faults = NoFaults.Instance;
        (world.IsDamaged, world.WhileDown) = (true, _ => new TaskCompletionSource().Task);
        await earlier.Stored.RestoreAsync(world, await StoreCopy.TakeAsync(world));
        var deletedLate = FindLateDeletesAsync(earlier.Stored);
        for (var i = 0; i < 3; i++)
        {
            await Task.WhenAny(InsertAsync(live), world.Front.Process.Died);
        }

        // No server can recall the requests in flight, so the operator must undo them.
        var (deleted, stored) = (await deletedLate, await StoreCopy.TakeAsync(world));
        var putLate = stored.Metadata.Concat(stored.Logs).IntersectBy(sentBefore.Keys.Except(earlier.Stored.Keys), file => file.Key);
        await deleted.RestoreAsync(world, replaced: new(putLate));
        _rolledBack = new($"rolled back to {earlier.Name}", await StoreCopy.TakeAsync(world), live, earlier.Deleted) { MustServe = true };
    }

    /// <summary>The restored objects that the server deletes before it can notice the rollback.</summary>
    private async Task<StoreCopy> FindLateDeletesAsync(StoreCopy restored)
    {
        await world.DelayAsync(TimeSpan.FromMilliseconds(100));
        return new(restored.ExceptBy((await StoreCopy.TakeAsync(world)).Keys, file => file.Key));
    }

    private async Task InsertAsync(HashSet<long> acknowledged)
    {
        var keys = Enumerable.Range(0, random.Next(4, 30)).Select(_ => _next++).ToList();
        acknowledged.UnionWith((await _client.WriteAsync(_model, "insert", [.. keys.Select(key => (key, (long?)key))])).IsOk ? keys : []);
    }

    private async Task DeleteAsync()
    {
        var keys = _live.OrderBy(_ => random.Next()).Take(5).ToList();
        _live.ExceptWith(keys);
        _deleted.UnionWith((await _client.WriteAsync(_model, "delete", [.. keys.Select(key => (key, (long?)null))])).IsOk ? keys : []);
    }

    private sealed class RecordedPuts : IFaultPlan
    {
        public List<string> Keys { get; } = [];

        public string? At(DiskStep step, string station)
        {
            Keys.AddRange(step.Kind == DiskStepKind.Write ? [step.Path] : []);
            return null;
        }
    }
}

/// <summary>Stored data, and the keys that a server on it must and must not return.</summary>
internal sealed record Moment(string Name, StoreCopy Stored, HashSet<long> Live, HashSet<long> Deleted)
{
    public bool MustServe { get; init; }

    public int Step { get; init; }

    /// <summary>The keys of all completed imports.</summary>
    public List<long> Imported { get; init; } = [];

    /// <summary>The forks and the empty collections.</summary>
    public List<string> Collections { get; init; } = [];

    /// <summary>What the logs have and the metadata does not show. Null if a server may start without noticing it.</summary>
    public (int Rows, HashSet<string> Collections)? Loss { get; init; }
}
