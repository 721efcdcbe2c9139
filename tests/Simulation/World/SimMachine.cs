using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.World;

/// <summary>The disks, folder locks and process table of one machine. Each folder that a process opens is a disk of its own.</summary>
internal sealed class SimMachine(SimWorld world) : Folders
{
    private readonly string _name = $"machine{world.Random.Next()}";
    private readonly SortedDictionary<string, SimulatedDisk> _disks = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Path, string Mark), SimProcess> _lockFiles = [];
    private readonly List<HeldLock> _locks = [];
    private Dictionary<string, SimProcess> _processes = [];
    private int _registered;

    public ProcessTable Register(SimProcess process)
    {
        var (self, visible) = ($"{_name}/{_registered++}/{process.Name}", _processes);
        visible[self] = process;
        return new(
            self,
            IsAlive: mark => visible.GetValueOrDefault(mark) is not { IsDead: true },
            IsRunning: mark => visible.GetValueOrDefault(mark) is { IsDead: false });
    }

    /// <summary>Later processes have the same folders, but cannot see the earlier ones.</summary>
    public void ReplaceContainer() => _processes = [];

    public SimulatedDisk DiskAt(string path) => _disks.GetValueOrDefault(path) ?? (_disks[path] =
        new(world.Director.Time, world.Random.Next()) { OnStep = path.Contains("cache") ? null : world.DiskStep });

    public void CutPower() => _disks.Values.ToList().ForEach(disk => disk.PowerCut(world.Random.Next()));

    public override bool Exists(string path) => _disks.ContainsKey(path)
        || (_disks.GetValueOrDefault(Path.GetDirectoryName(path) ?? "") is { } disk && HasFolder(disk, Path.GetFileName(path)));

    public override IDisk Open(string path) =>
        new SimDisk(DiskAt(path).Mount(), SimProcess.Running, world.Scheduler, world.Random, world.IgnoresFlush, () => world.FreeBytes);

    /// <summary>A trusted folder stands for a mount whose locks have no effect.</summary>
    public override Task<IOwnership> OwnAsync(
        string path, bool isShared, bool isTrusted, TimeProvider time, Action<Exception> lost, CancellationToken ct) =>
        Task.FromResult<IOwnership>(Acquire(path, isExclusive: !isTrusted));

    public override IDisposable Lock(string path) => Acquire(path, isExclusive: true);

    public override IDisposable LockShared(string path) => Acquire(path, isExclusive: false);

    public override IExitWitness? LockProcess(string path, string self) =>
        _lockFiles.TryAdd((path, self), SimProcess.Running) ? new ExitWitness(_lockFiles, path, self) : null;

    public override string? FindOwner(string path) => _locks.Find(held => held.Path == path && held.IsHeld)?.Holder.Name;

    /// <summary>Suffers no faults, so the call completes at once.</summary>
    private static bool HasFolder(SimulatedDisk disk, string name)
    {
        (var faults, disk.OnStep) = (disk.OnStep, null);
        var folders = disk.Mount().ListFoldersAsync("", default).AsTask();
        disk.OnStep = faults;
        return folders.GetAwaiter().GetResult().Contains(name);
    }

    private HeldLock Acquire(string path, bool isExclusive)
    {
        if (_locks.Find(held => held.Path == path && held.IsHeld && (isExclusive || held.IsExclusive)) is { } other)
        {
            throw MiniMilvusException.Conflict(ErrorReason.NotReady, $"folder {path} is in use by {other.Holder.Name}");
        }

        _locks.Add(new(path, isExclusive, SimProcess.Running));
        return _locks[^1];
    }

    private sealed class ExitWitness(Dictionary<(string, string), SimProcess> files, string path, string self) : IExitWitness
    {
        public bool HasExited(string mark)
        {
            var hasExited = files.GetValueOrDefault((path, mark)) is { IsDead: true };
            Happened.Shared.AddIf(hasExited, Happened.ExitProven);
            return hasExited;
        }

        public void Dispose() => files.Remove((path, self));
    }

    private sealed record HeldLock(string Path, bool IsExclusive, SimProcess Holder) : IOwnership, IDisposable
    {
        private bool _isReleased;

        public bool IsHeld => !_isReleased && !Holder.IsDead;

        public void Dispose() => _isReleased = true;
    }
}
