using MiniMilvus.Host;
using MiniMilvus.Storage;

namespace MiniMilvus.Engine.Wiring;

/// <summary>This process's mark, and what its machine knows about other marks; see <see cref="ProcessMark"/>.</summary>
internal sealed record ProcessTable(string Self, Func<string, bool> IsAlive, Func<string, bool> IsRunning)
{
    public static readonly ProcessTable Real = new(ProcessMark.Self, ProcessMark.IsAlive, ProcessMark.IsRunning);

    /// <summary>
    /// Extends the table to the other containers that use the data folder, so that a restarted one does not wait for its own leases.
    /// </summary>
    public ProcessTable WithExitsIn(Folders folders, HostOptions options, OwnedResources owned)
    {
        var isLogStore = options.Has(Roles.LogStore);
        var usesEtcd = options.MetaType == MetaType.Etcd;
        var holdsLease = isLogStore || (options.Has(Roles.Coordinator) && (usesEtcd || options.StorageType == StorageType.Remote));

        // A diskless process stays diskless.
        var usesFolder = isLogStore || options.StorageType == StorageType.Local || options.ChosenMetaType == MetaType.Embedded
            || (options.Cache.DiskBytesMax != 0 && (folders.Exists(options.DataFolder) || (!usesEtcd && options.Cache.Folder.Length == 0)));
        if (!holdsLease || !usesFolder || folders.LockProcess(Path.Combine(options.DataFolder, "processes"), Self) is not { } witness)
        {
            return this;
        }

        owned.Add(witness);
        return this with { IsAlive = mark => IsAlive(mark) && (IsRunning(mark) || !witness.HasExited(mark)) };
    }
}
