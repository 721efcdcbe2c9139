using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Security;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>Keeps processes of different protocol versions out of one cluster. No code therefore allows for an older peer.</summary>
internal static class ClusterVersion
{
    /// <summary>
    /// Stores the version of this release, after which no older coordinator can open the metadata. It must return before the coordinator
    /// serves.
    /// </summary>
    /// <returns>The deployment id.</returns>
    public static async Task<string?> RaiseAsync(IMetaStore meta, ILogger logger, CancellationToken ct)
    {
        var mark = await DeploymentMark.FindAsync(meta, ct);
        if (mark?.Version < ProtocolVersion.Current)
        {
            await LoginChoice.MigrateAsync(meta, mark.Version, ct);
            await DeploymentMark.RaiseVersionAsync(meta, mark, ct);
            Log.ClusterVersionRaised(logger, ProtocolVersion.Current);
        }

        return mark?.Id;
    }

    /// <summary>Why a process of this release cannot work with one of the given version; null if it can.</summary>
    public static string? FindMismatch(int version) => version == ProtocolVersion.Current
        ? null
        : $"expected protocol version {ProtocolVersion.Current}, found {version}; "
            + "stop all processes of the cluster, and start them from the newer release";
}
