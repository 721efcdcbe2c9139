using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Segments;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;
using Mark = MiniMilvus.Storage.DeploymentMark.Mark;

namespace MiniMilvus.Maintenance.Moving;

/// <summary>The steps that a <see cref="MetadataMover"/> adds when the logs and files move too, from a data folder to a bucket.</summary>
/// <param name="files">The objects in <paramref name="folder"/>.</param>
/// <param name="place">The bucket, as messages name it.</param>
internal sealed class FolderCopy(IDisk folder, IObjectStore files, IObjectStore bucket, string place, TextWriter output, TimeProvider time)
{
    private const int UploadsMax = 8;
    private const long UploadBytesMax = 128L << 20;
    private static readonly TimeSpan s_progressInterval = TimeSpan.FromSeconds(2);

    /// <summary>Under these prefixes, an object that the folder lacks was left by an earlier attempt.</summary>
    private static readonly string[] s_roots =
    [
        "logs/", "recovery/", "receipts/", ObjectPaths.SegmentsRoot, ObjectPaths.DeletesRoot, ProgressMark.Prefix, CatalogKeys.LeasePrefix,
    ];

    public IObjectStore Files => files;

    /// <summary>Returns the folder's mark, as if it were not retired. Throws unless the bucket is empty or reserved for it.</summary>
    public async Task<Mark> ReadMarkAsync(CancellationToken ct)
    {
        var own = await DeploymentMark.FindAsync(files, ct)
            ?? throw MiniMilvusException.Invalid("the folder is from an early release: start and stop a server on it first");
        var there = await DeploymentMark.FindAsync(bucket, ct);
        if (there is { IsInactive: true } && there.Id == own.Id)
        {
            return own.IsInactive ? own with { Move = null } : own;
        }

        if (own.IsInactive && there is { Move.To: MetadataStoreKind.Bucket } && there.Id == own.Id)
        {
            return there; // The last put of a killed attempt has arrived since the command looked.
        }

        // An attempt opens the metadata journal before it reserves the bucket. The mover checks what the journal holds.
        var content = there is not null ? $"deployment {there.Id}" : await bucket.ListAsync("", ct)
            .Where(info => !StartsWithAny(info.Key, BucketJournal.ServerPrefix, ConditionalPutProbe.Scratch))
            .Select(info => $"the object '{info.Key}'").FirstOrDefaultAsync(ct);
        return own.IsInactive ? throw MiniMilvusException.Invalid(own.Move!.Describe())
            : content is null ? own
            : throw MiniMilvusException.Invalid($"{place} already holds {content}. Nothing was moved: choose an empty --minio.rootPath");
    }

    /// <summary>Throws if the deployment needs something that a copy of its logs and files would lack.</summary>
    public async Task RequireMovableAsync(MetaRange metadata, CancellationToken ct)
    {
        if (CatalogSnapshot.Of(metadata).Imports.Values.FirstOrDefault(import => !import.HasEnded) is { } running)
        {
            throw MiniMilvusException.Invalid($"import {running.Id} still reads from the folder. Run the server until it has ended");
        }

        if (await InspectorOf(metadata).InspectAllAsync(ct).FirstOrDefaultAsync(NeedsLogStores, ct) is { } replicated)
        {
            throw MiniMilvusException.Invalid(
                $"log '{replicated.Name}' has segments on log stores. Move the log off them first (docs/replication.md)");
        }
    }

    /// <summary>Reserves the bucket, makes it an exact copy of the folder, and reads every object back.</summary>
    /// <returns>The metadata that describes the copy.</returns>
    public async Task<MetaRange> CopyAsync(MetaRange metadata, byte[] reservation, CancellationToken ct)
    {
        await ReserveAsync(reservation, ct);
        var copies = new SealedCopies(InspectorOf(metadata), metadata);
        var earlier = await bucket.ListAsync("", ct).Select(info => info.Key).ToHashSetAsync(cancellationToken: ct);
        var (uploads, objects, bytes, reportedAt) = (new Queue<(Task Done, int Bytes)>(), 0, 0L, time.GetTimestamp());
        var listed = await files.ListAsync("", ct).Where(info => info.Key != DeploymentMark.ObjectKey).ToListAsync(ct);
        try
        {
            await foreach (var (key, content) in ReadAsync(listed, metadata, copies, ct))
            {
                while (uploads.Count == UploadsMax || uploads.Sum(upload => (long)upload.Bytes) > UploadBytesMax)
                {
                    await uploads.Dequeue().Done;
                }

                uploads.Enqueue((UploadAsync(key, content, mayExist: earlier.Remove(key), ct), content.Length));
                (objects, bytes) = (objects + 1, bytes + content.Length);
                if (time.GetElapsedTime(reportedAt) >= s_progressInterval)
                {
                    reportedAt = time.GetTimestamp();
                    var stage = objects <= listed.Count ? $"file {objects} of {listed.Count}" : "the logs";
                    await output.WriteLineAsync($"copying {stage}; {bytes >> 20} MiB so far");
                }
            }

            await Task.WhenAll(uploads.Select(upload => upload.Done));
        }
        finally
        {
            _ = (await Task.WhenAny(Task.WhenAll(uploads.Select(upload => upload.Done)))).Exception; // Only the first error is reported.
        }

        foreach (var obsolete in earlier.Where(key => StartsWithAny(key, s_roots)))
        {
            await bucket.DeleteAsync(obsolete, ct);
        }

        await output.WriteLineAsync($"copied and verified {objects} objects, {bytes >> 20} MiB");
        var records = copies.Records.ToDictionary(put => put.Key, put => put.Value);
        return new([.. metadata.Entries.Select(e => records.TryGetValue(e.Key, out var value) ? e with { Value = value } : Translate(e))],
            metadata.Revision);
    }

    /// <summary>A folder has no cold indexes, so this asks the data node to add them.</summary>
    private static MetaEntry Translate(MetaEntry entry) =>
        CatalogKeys.KindOf(entry.Key) == CatalogKeyKind.Segment
        && CatalogCodec.Segment(entry) is { State: SegmentState.Flushed, Indexes.IsEmpty: false } segment
            ? entry with { Value = CatalogCodec.Encode(segment with { Indexes = [.. segment.Indexes.Select(AwaitingCold)] }) }
            : entry;

    /// <summary>No copy of the metadata reaches this number, so the folder's files are never served again, by any release.</summary>
    public async Task RetireAsync(Mark stored, MetadataMove move, CancellationToken ct)
    {
        var retired = stored with { Move = move with { Number = long.MaxValue, State = CopyState.Retired } };
        await files.PutAsync(DeploymentMark.ObjectKey, new(retired.Encode()), PutCondition.Always, ct);
    }

    private async Task ReserveAsync(byte[] reservation, CancellationToken ct)
    {
        try
        {
            await bucket.PutAsync(DeploymentMark.ObjectKey, new(reservation), PutCondition.Absent, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            await ReadMarkAsync(ct); // Throws unless the mark is that of an earlier attempt, or of this put if its reply was lost.
        }
    }

    /// <summary>A sealed segment already consists of objects.</summary>
    private static IEnumerable<SegmentInspection> UnsealedSegments(LogInspection log) => log.Segments
        .Where(segment => !log.IsDeleted && segment is { State: not (null or nameof(LogSegmentState.Truncated)), SealedAs: null });

    private static bool NeedsLogStores(LogInspection log) => UnsealedSegments(log).Any(segment => segment.Replicas is not null);

    private static SegmentIndexRecord AwaitingCold(SegmentIndexRecord index) => index with { AwaitsCold = true };

    private static bool StartsWithAny(string key, params string[] prefixes) =>
        Array.Exists(prefixes, prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    private LogInspector InspectorOf(MetaRange metadata) => new(new ReadOnlyDisk(folder), _ => new(metadata), LogConsumers.ConsumedOf);

    private async IAsyncEnumerable<(string Key, ReadOnlyMemory<byte> Content)> ReadAsync(
        List<ObjectInfo> listed, MetaRange metadata, SealedCopies copies, [EnumeratorCancellation] CancellationToken ct)
    {
        var needed = ObjectCheck.Named(metadata);
        if (needed.Except(listed.Select(info => info.Key)).FirstOrDefault() is { } missing)
        {
            throw MiniMilvusException.Corrupted($"object '{missing}' is referenced by metadata but does not exist");
        }

        foreach (var key in listed.Select(info => info.Key))
        {
            ReadOnlyMemory<byte> content;
            try
            {
                content = await files.GetAsync(key, ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted
                && ObjectPaths.ParseCollection(key) is not null && !needed.Contains(ObjectPaths.ManifestOf(key)))
            {
                await output.WriteLineAsync($"skipping a damaged file that is no longer needed: {e.Message}");
                continue;
            }

            yield return (key, content);
        }

        await foreach (var part in InspectorOf(metadata).InspectAllAsync(ct)
            .SelectMany(log => UnsealedSegments(log).ToAsyncEnumerable().SelectMany(s => copies.EncodeAsync(log, s, _ => null, ct))))
        {
            yield return part;
        }
    }

    private async Task UploadAsync(string key, ReadOnlyMemory<byte> content, bool mayExist, CancellationToken ct)
    {
        if (mayExist && await IsStoredAsync())
        {
            return;
        }

        await bucket.PutAsync(key, new(content), PutCondition.Always, ct);
        if (!await IsStoredAsync())
        {
            throw MiniMilvusException.Unavailable($"{place} returned other bytes for '{key}' than were uploaded");
        }

        async Task<bool> IsStoredAsync() => (await bucket.GetAsync(key, ct)).Span.SequenceEqual(content.Span);
    }
}
