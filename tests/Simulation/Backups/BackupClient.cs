using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.Workload;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Backups;

/// <param name="PauseMax">Between two backups.</param>
/// <param name="IsThorough">Adds collections whose catalog changes, faults that aim at the command, and a restore.</param>
internal sealed record BackupPlan(TimeSpan PauseMax, bool IsThorough)
{
    public static readonly BackupPlan Occasional = new(TimeSpan.FromSeconds(20), IsThorough: false);
    public static readonly BackupPlan Thorough = new(TimeSpan.FromSeconds(1), IsThorough: true);
}

/// <summary>
/// Runs <c>backup --all</c> again and again beside the other clients. A backup that succeeds must equal the models at its ticks, and so
/// must its restore (D8). It may fail only under faults, and must then report an outage, not damage.
/// </summary>
internal sealed class BackupClient
{
    public const string Rule = "D8 a backup that succeeds is complete";
    public const string Succeeded = "a backup succeeded beside writes";

    private const string Failed = "a backup failed", SawChange = "partitions changed during a backup that succeeded";
    private const string SurvivedFault = "a backup succeeded despite a fault", Restored = "a backup was restored";
    private const string ThroughCoordinator = "a backup read the metadata through a coordinator";

    private static readonly Edit[] s_edits =
    [
        .. Enum.GetValues<Edit>().Where(edit => edit != Edit.SetTimeToLive), Edit.Upsert, Edit.Upsert, Edit.MoveRows, Edit.MoveRows,
        Edit.MoveRows, Edit.ReplaceRows, Edit.ReplaceAlias, Edit.ReplaceAlias,
    ];

    private readonly SimWorld _world;
    private readonly BackupPlan _plan;
    private readonly IReadOnlyList<CollectionModel> _models;
    private readonly bool _hasFaults;
    private readonly Random _random;
    private readonly List<CollectionEditor> _editors = [];
    private readonly List<(int Number, BackupExpectation Expected, StoredBackup Found)> _backups = [];
    private int _number;

    public BackupClient(SimWorld world, BackupPlan plan, IReadOnlyList<CollectionModel> models, bool hasFaults)
    {
        (_world, _plan, _models, _hasFaults) = (world, plan, models, hasFaults);
        _random = new((world.Seed * 37) + 11);
        if (plan.IsThorough)
        {
            _editors.Add(new(world, Client("editor 0"), new(_random.Next()), "edited") { UsesKeys = true });
            _editors.Add(new(world, Client("editor 1"), new(_random.Next()), "expiring")
            {
                UsesKeys = true,
                LastId = 100,
                Retention = TimeSpan.FromMinutes(1),
            });
        }
        world.Stations.OnEvent += station =>
        {
            if (station is { Station: Station.TimeTickStage, Message: { Channel: { } shard } message }
                && world.Running?.Host?.Node?.Catalog.Current.FindCollection(shard.Collection)?.Name is var name
                && models.FirstOrDefault(m => m.Name == name) is { } model)
            {
                BackupExpectation.RecordAttempt(model, message);
            }
        };
    }

    public static IReadOnlyList<string> Required(int seeds) =>
    [
        Succeeded, Restored, .. seeds < 2 ? [] : (string[])[Failed, SurvivedFault, SawChange, Happened.Compacted],
        .. seeds < 4 ? [] : (string[])[ThroughCoordinator],
        .. seeds < 12 ? [] : Enum.GetValues<BackupFault>().Select(BackupFaults.NameOf),
    ];

    public Task PrepareAsync() => Task.WhenAll(_editors.Select(editor => editor.CreateAsync()));

    public Task EditAsync() => Task.WhenAll(_editors.Select(async editor =>
    {
        Edit[] edits = [.. s_edits, .. Enumerable.Repeat(Edit.SetTimeToLive, editor.Retention is null ? 0 : 4)];
        _random.Shuffle(edits);
        foreach (var edit in edits.TakeWhile(_ => !_world.Violations.Any))
        {
            await editor.ApplyAsync(edit);
            await _world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(2) * _random.Next(1500)));
        }
    }));

    /// <summary>The servers cost far more to simulate than a backup, so a thorough client runs several at a time.</summary>
    public Task RunAsync(Func<bool> continues) =>
        Task.WhenAll(Enumerable.Range(1, _plan.IsThorough ? 3 : 1).Select(number => RunAsync(new(_world, $"backup-{number}"), continues)));

    /// <summary>Call it after the faults have ended. A thorough client drops all collections, and restores one of its backups.</summary>
    public async Task FinishAsync()
    {
        var (client, restorer) = (Client("restorer"), new SimOperator(_world, "restore"));
        var restore = new BackupRestore(_world, client, restorer);
        await (_plan.IsThorough ? restore.ChangeGrantAsync(OperatePrivilegeType.Grant) : Task.CompletedTask);
        await (_plan.IsThorough ? client.UntilTrueAsync("a backup after the faults", () => BackUpAsync(restorer)) : Task.CompletedTask);
        if (_plan.IsThorough && _hasFaults && _world.Options.Deployment == Deployment.Quorum)
        {
            await FailEachMetadataReadAsync();
        }

        foreach (var (number, expected, found) in _backups)
        {
            expected.Differences(found).ToList().ForEach(difference => _world.Violations.Add(Rule, $"backup {number}: {difference}"));
        }

        if (_plan.IsThorough && !_world.Violations.Any)
        {
            var (chosen, access) = (_backups[_random.Next(_backups.Count)].Found, _backups[^1].Found.Manifest.Access);
            await restore.RunAsync(chosen with { Manifest = chosen.Manifest with { Access = access } }, _editors[0]);
            Happened.Shared.Add(Restored);
        }
    }

    private static async Task<string?> WriteAsync(CommandContext command, string folder)
    {
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, default);
        var disk = command.Platform.Folders.Open(folder);
        var result = await DeploymentBackup.WriteAsync(
            deployment, await LocalObjectStore.OpenAsync(disk, StoredBackup.RootOf(null), default),
            async id => await LocalObjectStore.OpenAsync(disk, StoredBackup.RootOf(id), default),
            manifest => command.Output.WriteLineAsync($"{manifest.Collection.Name} at {manifest.Tick.Value}: {manifest.Rows} rows"),
            command.Time, default);
        return result.IsComplete ? null : $"{result}";
    }

    private static bool IsOutage(Exception e) => !e.Message.Contains("minimilvus repair", StringComparison.Ordinal)
        && e is ConnectionLostException or IOException or MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown };

    private SimClient Client(string name) => new(_world, new(_random.Next()), name);

    private async Task RunAsync(SimOperator backups, Func<bool> continues)
    {
        var disturbance = _hasFaults && _plan.IsThorough ? new BackupFaults(_world, backups, new(_random.Next())) : null;
        while (continues() && !_world.Violations.Any)
        {
            await _world.DelayAsync(_plan.PauseMax * _random.NextDouble());
            await (disturbance?.DisturbAsync(BackUpAndCountAsync) ?? BackUpAndCountAsync());
        }

        async Task<bool> BackUpAndCountAsync()
        {
            var (faults, partitions) = (_world.FaultCount, _editors.ConvertAll(editor => editor.State.Partitions));
            var hasSucceeded = await BackUpAsync(backups);
            Happened.Shared.Add(hasSucceeded ? Succeeded : Failed);
            Happened.Shared.AddIf(hasSucceeded && _world.FaultCount > faults, SurvivedFault);
            Happened.Shared.AddIf(hasSucceeded && !partitions.SequenceEqual(_editors.Select(editor => editor.State.Partitions)), SawChange);
            return hasSucceeded;
        }
    }

    /// <summary>Only the metadata names the segments on log stores, and random faults seldom hit the reads that find them.</summary>
    private async Task FailEachMetadataReadAsync()
    {
        for (var (skip, hasStruck) = (0, true); hasStruck && !_world.Violations.Any; skip++)
        {
            await _editors[0].ApplyAsync(Edit.Upsert); // These rows are only in the log.
            var fault = new FaultAtStation("etcd read", FaultKinds.FailBefore, skip);
            await BackUpAsync(new(_world, "backup") { Faults = fault }, mayUseCoordinator: false);
            hasStruck = fault.HasStruck;
        }
    }

    private async Task<bool> BackUpAsync(SimOperator backups, bool mayUseCoordinator = true)
    {
        var (number, expected) = (++_number, new BackupExpectation(_models, _editors));
        var (folder, usesCoordinator) = ($"/backups/{number}", mayUseCoordinator && _world.Options.IsCluster && _random.Next(2) > 0);
        var disk = backups.Machine.DiskAt(folder);
        var coordinators = string.Join(',', _world.NodesOf(Roles.Coordinator).Select(node => node.Address));
        var options = _world.Options.For(Roles.All, _world.Seed, "");
        backups.Options = usesCoordinator ? options with { MetaType = MetaType.Embedded, CoordinatorAddress = coordinators } : options;
        _world.Log.Add($"backup {number} begins{(usesCoordinator ? ", through the coordinator" : "")}");
        try
        {
            if (await backups.RunAsync(command => WriteAsync(command, folder)) is { } gaps)
            {
                _world.Violations.Add(Rule, $"backup {number} is incomplete, although nothing is damaged: {gaps}");
                return false;
            }
        }
        catch (Exception e)
        {
            _world.Log.Add($"backup {number} fails: {e.Message}");
            if (!_hasFaults || !IsOutage(e))
            {
                _world.Violations.Add(Rule, $"backup {number} fails {(_hasFaults ? "with more than an outage" : "without a fault")}: "
                    + $"{(e as MiniMilvusException)?.Kind} {e}");
            }

            return false;
        }

        disk.OnStep = null;
        disk.PowerCut(cutSeed: 0, survival: 0); // The command has reported success, so the backup must be durable.
        _backups.Add((number, expected, await StoredBackup.ReadAsync(disk.Mount(), _world.Violations)));
        _world.Log.Add($"backup {number} has succeeded");
        Happened.Shared.AddIf(usesCoordinator, ThroughCoordinator);
        return true;
    }
}
