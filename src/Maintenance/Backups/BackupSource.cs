using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>The logs, files and metadata that a backup reads.</summary>
/// <param name="Metadata">Reads all metadata; returns null if it is unavailable.</param>
internal sealed record BackupSource(LogInspector Logs, IObjectStore Files, Func<CancellationToken, ValueTask<MetaRange?>> Metadata)
{
    /// <summary>Why a server would reject the metadata (D2). A backup is then the way to save the rows, but may lack some.</summary>
    public string? MetadataError { get; init; }

    public IEnumerable<string> Gaps => MetadataError is null ? [] : [$"later changes may be missing, because {MetadataError}"];

    public static async Task<BackupSource> OfAsync(Deployment deployment, CancellationToken ct) =>
        new(deployment.Logs, deployment.Store, deployment.Metadata.ReadAsync)
        {
            MetadataError = await deployment.FindMetadataErrorAsync(ct),
        };

    public async ValueTask<MetaRange> ReadMetadataAsync(CancellationToken ct) =>
        await Metadata(ct) ?? throw MiniMilvusException.Unavailable("cannot list collections without metadata");

    /// <summary>An unreadable file is damage only if the catalog still references it. Otherwise the reader must restart.</summary>
    public async Task RequireInUseAsync(string path, MiniMilvusException error, CancellationToken ct)
    {
        if (!ObjectCheck.Named(await ReadMetadataAsync(ct)).Contains(path))
        {
            throw MiniMilvusException.Unavailable($"the server replaced a file while it was read: {error.Message}", error);
        }
    }

    public async ValueTask<List<LogInspection>> InspectAsync(List<CollectionRecord> collections, MetaRange known, CancellationToken ct)
    {
        var inspected = new List<LogInspection>();
        foreach (var channel in collections.SelectMany(c => c.Channels).Select(c => c.PChannel).Distinct())
        {
            var log = await Logs.InspectAsync(channel.Name, known, ct);
            var begin = log.TruncatedUntil ?? throw MiniMilvusException.Unavailable(
                $"log '{log.Name}': expected its start position in the metadata, found no record of it");

            // Segments without a record began after this metadata was read, unless the metadata is too old to know them.
            var segments = log.Segments.Where(s => s.Number >= begin.Segment && (s.State ?? MetadataError) is not null);
            inspected.Add(log with { Segments = [.. segments.Select(s => s with { State = s.State ?? nameof(LogSegmentState.Active) })] });
        }

        return inspected;
    }

    /// <summary>No write to these logs that was acknowledged before their metadata was read has a later tick.</summary>
    public async ValueTask<Timestamp> LastTickAsync(List<LogInspection> logs, CancellationToken ct) => await logs.ToAsyncEnumerable()
        .Select((log, token) => BackupPoint.LastTickAsync(Logs, log, token)).Append(Timestamp.Zero).MaxAsync(cancellationToken: ct);
}
