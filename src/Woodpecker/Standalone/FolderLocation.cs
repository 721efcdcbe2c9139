using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>A locked folder with <c>logs/</c> and <c>meta/</c> as in a server's, so that <c>minimilvus inspect</c> can read it.</summary>
internal sealed class FolderLocation(string path, IDisk disk, TimeProvider time) : ILogLocation
{
    private const string MetaFolder = "meta";

    /// <summary>The lock admits one process at a time. With a constant id, garbage collection does not wait for remote readers.</summary>
    private const string WriterId = "folder-owner";

    // Preallocated, so that the log can be opened and truncated on a full disk.
    private const int SpareSegmentsMin = 4;
    private static readonly EmbeddedMetaStoreOptions s_journal = new() { JournalBytesMax = 256 << 10, JournalReserveBytes = 256 << 10 };

    /// <summary>These identify a server's folder even if its metadata is in etcd.</summary>
    private static readonly string[] s_serverFiles = [$"objects/{DeploymentMark.ObjectKey}", "logstore/STORE", "STORE"];

    private FolderOwner? _owner;
    private EmbeddedMetaStore? _meta;

    public async Task<WoodpeckerEngine> OpenAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        if (await IsDatabaseAsync(ct))
        {
            throw MiniMilvusException.Invalid($"folder {path} belongs to a MiniMilvus database; use another folder for log '{log}'");
        }

        WoodpeckerEngine? engine = null;
        _owner = await FolderOwner.AcquireAsync(
            Path.Combine(path, MetaFolder), disk.IsRemote, isTrusted: false, time, lost => engine?.AbandonWriter(log, lost), ct);
        _meta = await EmbeddedMetaStore.OpenAsync(disk, MetaFolder, time, s_journal, ct);
        options = options with { SpareSegments = Math.Max(options.SpareSegments, SpareSegmentsMin) };
        return engine = new LocalWoodpecker(disk, _meta, options, time, NoStations.Instance, WriterId);
    }

    public async ValueTask DisposeAsync()
    {
        await using (_owner)
        {
            await (_meta?.DisposeAsync() ?? default);
        }
    }

    private async ValueTask<bool> IsDatabaseAsync(CancellationToken ct) =>
        await s_serverFiles.ToAsyncEnumerable().AnyAsync(disk.ExistsAsync, ct)
        || (await EmbeddedMetaReader.ReadAsync(disk, MetaFolder, ct) is { } meta
            && meta.Entries.Any(e => !e.Key.StartsWith("woodpecker/", StringComparison.Ordinal)));
}
