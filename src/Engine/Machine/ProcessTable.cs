using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Storage;

namespace MiniMilvus.Engine.Machine;

/// <summary>This process's mark, and what its machine knows about other marks; see <see cref="ProcessMark"/>.</summary>
internal sealed record ProcessTable(string Self, Func<string, bool> IsAlive, Func<string, bool> IsRunning)
{
    public static readonly ProcessTable Real = new(ProcessMark.Self, ProcessMark.IsAlive, ProcessMark.IsRunning);

    /// <summary>
    /// Extends the table to the other containers that use the data folder, so that a restarted one does not wait for its own leases.
    /// </summary>
    public ProcessTable WithExitsIn(Folders folders, HostOptions options, DeploymentPlan plan, OwnedResources owned)
    {
        var holdsLease = plan.IsLogStore || (options.Has(Roles.Coordinator) && !plan.IsInOneFolder);

        // A diskless process stays diskless.
        var createsCache = !plan.HasEtcd && options.Cache.Folder.Length == 0;
        var usesFolder = plan.IsLogStore || plan.UsesFolder
            || (options.Cache.DiskBytesMax != 0 && (folders.Exists(options.DataFolder) || createsCache));
        if (!holdsLease || !usesFolder || folders.LockProcess(Path.Combine(options.DataFolder, "processes"), Self) is not { } witness)
        {
            return this;
        }

        owned.Add(witness);
        return this with { IsAlive = mark => IsAlive(mark) && (IsRunning(mark) || !witness.HasExited(mark)) };
    }
}
