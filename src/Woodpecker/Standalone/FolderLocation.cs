using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>
/// A folder that one process locks for its log. It has the same <c>logs/</c> and <c>meta/</c> layout as a server's data folder, so that
/// <c>minimilvus inspect</c> can read it.
/// </summary>
internal sealed class FolderLocation(string path, IDisk disk, TimeProvider time) : ILogLocation
{
    private const string MetaFolder = "meta";

    /// <summary>
    /// The folder lock admits one process at a time, so all owners can share one id. A restart then does not count as a takeover, which
    /// would delay garbage collection to protect readers in other processes.
    /// </summary>
    private const string WriterId = "folder-owner";

    // Segment files and metadata journal space are preallocated, so that the log can be opened and truncated on a full disk.
    private const int SpareSegmentsMin = 4;
    private static readonly EmbeddedMetaStoreOptions s_metaStoreOptions =
        new() { JournalBytesMax = 256 << 10, JournalReserveBytes = 256 << 10 };

    /// <summary>Files whose presence identifies a server's data folder, even if the server keeps its metadata in etcd.</summary>
    private static readonly string[] s_serverFiles = [$"objects/{DeploymentMark.ObjectKey}", "logstore/STORE", "STORE"];

    private readonly ConfirmedFile _confirmed = new(disk);
    private FolderOwner? _owner;
    private EmbeddedMetaStore? _meta;

    public async Task<WoodpeckerEngine> OpenAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        // Opening the metadata store starts a new generation, which could hide the current files when they are copied back (D2).
        var (metadata, backend) = await ViewAsync(log, options, ct);
        await StaleLogMetadata.RejectAsync(log, metadata, backend, ct);

        WoodpeckerEngine? engine = null;
        _owner = await FolderOwner.AcquireAsync(
            Path.Combine(path, MetaFolder), disk.IsRemote, isTrusted: false, time, lockError => engine?.AbandonWriter(log, lockError), ct);
        _meta = await EmbeddedMetaStore.OpenAsync(disk, MetaFolder, time, s_metaStoreOptions, ct);
        options = options with { SpareSegments = Math.Max(options.SpareSegments, SpareSegmentsMin), IsSingleProcess = true };
        return engine = new LocalWoodpecker(disk, _meta, options, time, NoStations.Instance, WriterId);
    }

    public async Task<ReadOnlyLog> OpenReadOnlyAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        var (metadata, backend) = await ViewAsync(log, options, ct);
        return new ReadOnlyLog(log, backend, metadata, ConfirmAsync, options, time)
        {
            // The position is published before each ack, but survives only until the machine restarts. The monotonic clock starts then.
            ConfirmsAllAcks = () => disk is not RealDisk
                || time.GetUtcNow() - File.GetLastWriteTimeUtc(Path.Combine(path, LocalPaths.Confirmed(log))) < time.GetElapsedTime(0),
        };

        // If the published position has moved on to a later segment, the metadata has this segment's end.
        async ValueTask<LogPosition> ConfirmAsync(LogPosition stored, CancellationToken token) =>
            await ConfirmedFile.ReadAsync(disk, log, token) is { } published && published.Segment == stored.Segment ? published
            : await metadata.FindSegmentAsync(log, stored.Segment, token) is { Record: { State: not LogSegmentState.Active } ended }
                ? ended.End
                : LogPosition.Beginning;
    }

    public ValueTask PublishAsync(ILogWriter writer) => _confirmed.PublishAsync(writer);

    public async ValueTask DisposeAsync()
    {
        await using (_owner)
        await using (_meta)
        {
            await _confirmed.DisposeAsync();
        }
    }

    private async ValueTask<(LogMetadata, LocalBackend)> ViewAsync(string log, WoodpeckerOptions options, CancellationToken ct)
    {
        var meta = new EmbeddedMetaView(disk, MetaFolder);
        if (await s_serverFiles.ToAsyncEnumerable().AnyAsync(disk.ExistsAsync, ct)
            || (await meta.RangeAsync("", ct)).Entries.Any(e => !e.Key.StartsWith("woodpecker/", StringComparison.Ordinal)))
        {
            throw MiniMilvusException.Invalid($"folder {path} belongs to a MiniMilvus database; use another folder for log '{log}'");
        }

        var metadata = new LogMetadata(meta, options, time, WriterId);
        return (metadata, new LocalBackend(new ReadOnlyDisk(disk), metadata, options, time));
    }
}
