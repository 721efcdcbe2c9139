using MiniMilvus.Host;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.Backups;

internal enum BackupFault
{
    /// <summary>A call to a disk, the bucket or etcd fails or is slow.</summary>
    Call,

    /// <summary>One read of the metadata fails. The command must not continue without it.</summary>
    MetadataRead,

    /// <summary>The command pauses, while the servers write, compact and truncate.</summary>
    Freeze,

    /// <summary>The command loses the bucket, etcd, a coordinator or a log store.</summary>
    CutLink,

    /// <summary>The command loses the metadata and keeps the data. Only the metadata names the segments on log stores.</summary>
    CutMetadata,

    FreezeCoordinator,
    KillCoordinator,
}

/// <summary>The seed's own faults seldom fall into a backup, so this strikes most backups once, at a random one of their calls.</summary>
internal sealed class BackupFaults(SimWorld world, SimOperator backups, Random random) : IFaultPlan
{
    private BackupFault? _fault;
    private Task _injected = Task.CompletedTask;
    private (int All, int BeforeWrite) _calls, _usualCalls = (100, 30);
    private int _strikesAt;

    public static string NameOf(BackupFault fault) => $"backup fault: {fault}";

    /// <summary>Returns when the backup has ended and the fault is repaired.</summary>
    public async Task<bool> DisturbAsync(Func<Task<bool>> backUp)
    {
        BackupFault[] local = [BackupFault.Call, BackupFault.MetadataRead, BackupFault.Freeze, BackupFault.Freeze];
        BackupFault[] faults = world.Options.IsCluster ? [.. Enum.GetValues<BackupFault>(), BackupFault.CutMetadata, BackupFault.Freeze]
            : world.Options.Deployment == Deployment.Bucket ? [.. local, BackupFault.CutLink]
            : local;

        // A backup chooses its tick and its catalog before it writes a segment, so most faults strike then.
        _strikesAt = random.Next(random.Next(4) == 0 ? _usualCalls.All : _usualCalls.BeforeWrite);
        (_fault, _calls, backups.Faults) = (random.Next(8) == 0 ? null : Pick(faults), default, this);
        var hasSucceeded = await backUp();
        backups.Faults = NoFaults.Instance;
        _usualCalls = hasSucceeded ? _calls : _usualCalls;
        await _injected;
        return hasSucceeded;
    }

    public string? At(DiskStep step, string station)
    {
        _calls.BeforeWrite = _calls.BeforeWrite == 0 && step.Kind == DiskStepKind.Write ? _calls.All : _calls.BeforeWrite;
        var isMetadata = station.Contains("meta", StringComparison.Ordinal) || station == "etcd read";
        if (_calls.All++ < _strikesAt || _fault is not { } fault || (fault == BackupFault.MetadataRead && !isMetadata))
        {
            return null;
        }

        _fault = null;
        Happened.Shared.Add(NameOf(fault));
        if (fault is BackupFault.Call or BackupFault.MetadataRead)
        {
            return fault == BackupFault.MetadataRead ? FaultKinds.FailBefore : Pick(FaultKinds.Applicable(station));
        }

        _injected = world.Director.CallAsync(() => InjectAsync(fault));
        return null;
    }

    private async Task<bool> InjectAsync(BackupFault fault)
    {
        var command = backups.Process!;
        var isShort = fault is BackupFault.Freeze or BackupFault.CutMetadata;
        var duration = TimeSpan.FromMilliseconds(isShort ? random.Next(100, 3000) : random.Next(1000, 9000));
        var coordinators = world.NodesOf(Roles.Coordinator);
        var leaders = coordinators.FindAll(node => node.Host is not null);
        var used = world.Network.Used.Where(link => link.Caller == command.Name).ToList();
        List<Link> links = fault switch
        {
            BackupFault.CutLink when used.Count > 0 => [Pick(used)],
            BackupFault.CutMetadata => [.. coordinators.Select(n => n.Name).Append(SimWorld.Etcd).Select(n => new Link(command.Name, n))],
            _ => [],
        };
        var frozen = fault == BackupFault.FreezeCoordinator ? leaders.ConvertAll(node => node.Process)
            : fault == BackupFault.Freeze ? [command] : [];
        world.Log.Add($"FAULT {fault} for {command.Name} {string.Join(' ', links)} for {duration.TotalMilliseconds:0} ms");
        world.FaultCount++;
        links.ForEach(link => world.Network.Set(link, isShort ? Cut.Refused : Pick(Enum.GetValues<Cut>())));
        frozen.ForEach(process => process.Pause());
        (fault == BackupFault.KillCoordinator ? leaders : []).ForEach(node => node.Kill());
        world.Network.Update();
        await world.DelayAsync(duration);
        frozen.ForEach(process => process.Resume());
        links.ForEach(link => world.Network.Set(link, null));
        world.Network.Update();
        return true;
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];
}
