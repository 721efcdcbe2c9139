using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>A backup as it lies in its store. Errors: NotFound (it was not finished, or a file is gone), Corrupted, Unavailable.</summary>
public sealed class BackupReader
{
    private readonly IObjectStore _store;
    private readonly Dictionary<BackupSegment, string> _damaged = [];

    private BackupReader(IObjectStore store, BackupManifest manifest) => (_store, Manifest) = (store, manifest);

    public BackupManifest Manifest { get; }

    public static async ValueTask<BackupReader> OpenAsync(IObjectStore store, CancellationToken ct)
    {
        try
        {
            // The manifest has a checksum of its own, so it does not depend on the footer of its file.
            var content = await store.GetUnverifiedAsync(BackupManifest.Key, ct);
            return new BackupReader(store, BackupManifest.Decode(ManifestChecksum.Trim(content.Span), BackupManifest.Key));
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            throw MiniMilvusException.NotFound(ErrorReason.Unspecified,
                $"expected {BackupManifest.Key}, which a backup writes last, found none: this is an incomplete backup or not a backup");
        }
    }

    /// <summary>The damage that <see cref="VerifyAsync"/> has found in parts that can be derived. It costs no row (D9).</summary>
    internal IEnumerable<string> HarmlessDamage => _damaged.Values;

    /// <summary>Reads everything that a restore needs once; its bytes.</summary>
    public async ValueTask<long> VerifyAsync(CancellationToken ct)
    {
        var bytes = 0L;
        foreach (var segment in Manifest.Segments)
        {
            var reader = await OpenVerifiedAsync(segment, ct);
            bytes += NeededFilesOf(reader).Sum(file => file.Bytes);
        }

        return bytes;
    }

    /// <summary>The rows of some segments, in the order of their ticks, in batches of about so many bytes.</summary>
    public async IAsyncEnumerable<RowBatch> RowsAsync(
        IEnumerable<BackupSegment> segments, long batchBytes, [EnumeratorCancellation] CancellationToken ct)
    {
        using var order = Merge(segments, batchBytes);
        await foreach (var (_, rows) in order.ReadUntilAsync(Timestamp.Max, ct))
        {
            yield return rows;
        }
    }

    internal TickOrder Merge(IEnumerable<BackupSegment> segments, long batchBytes) =>
        new(segments, Manifest.Collection.Schema, OpenAsync, batchBytes);

    private static void RequireListed(BackupSegment segment, SegmentReader reader, ReadOnlyMemory<byte> manifest)
    {
        var checksum = Crc32C.Of(manifest.Span);
        if (checksum != segment.Checksum || reader.Manifest.Rows != segment.Rows)
        {
            throw MiniMilvusException.Corrupted($"{segment.ManifestPath}: expected the manifest of {segment.Rows} rows with checksum "
                + $"{segment.Checksum:x8} as recorded in the backup, found {reader.Manifest.Rows} rows, {checksum:x8}");
        }
    }

    private IEnumerable<SegmentFile> NeededFilesOf(SegmentReader reader) =>
        reader.Manifest.Files.Where(file => !Manifest.Collection.Schema.IsFunctionOutput(file.Field));

    private async ValueTask<SegmentReader> OpenVerifiedAsync(BackupSegment segment, CancellationToken ct)
    {
        SegmentReader reader;
        try
        {
            reader = await SegmentReader.OpenAsync(_store, segment.ManifestPath, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return await SalvageAsync(segment, ProblemOf(e), ct);
        }

        // A valid manifest of another backup is not damage: the columns beside it may be that backup's too.
        RequireListed(segment, reader, await _store.GetAsync(segment.ManifestPath, ct));
        try
        {
            foreach (var file in NeededFilesOf(reader))
            {
                (await reader.ViewColumnAsync(file.Field, ct)).View.Dispose();
            }

            return reader;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return await SalvageAsync(segment, ProblemOf(e), ct);
        }

        static string ProblemOf(MiniMilvusException e) =>
            e.Kind == ErrorKind.NotFound ? $"the backup references a missing file: {e.Message}" : e.Message;
    }

    private async ValueTask<SegmentReader> OpenAsync(BackupSegment segment, CancellationToken ct)
    {
        if (_damaged.TryGetValue(segment, out var problem))
        {
            return await SalvageAsync(segment, problem, ct);
        }

        var reader = await SegmentReader.OpenAsync(_store, segment.ManifestPath, ct);
        RequireListed(segment, reader, await _store.GetAsync(segment.ManifestPath, ct));
        return reader;
    }

    /// <summary>Opens a copy of a damaged segment in memory. Throws Corrupted unless all its rows are intact.</summary>
    private async ValueTask<SegmentReader> SalvageAsync(BackupSegment segment, string problem, CancellationToken ct)
    {
        var collection = Manifest.Collection;
        var id = ObjectPaths.ParseSegment(segment.ManifestPath)?.Segment ?? SegmentId.None;
        var salvage = new SegmentSalvage(_store, collection.Schema, segment.ManifestPath);
        var intact = await salvage.ReadAsync(id, segment.Rows, segment.Bytes, ct);
        if (intact?.Count != segment.Rows)
        {
            throw MiniMilvusException.Corrupted(problem);
        }

        _damaged[segment] = problem;
        var copy = new MemoryObjectStore();
        var origin = new SegmentOrigin(
            id, collection.Id, segment.Partition, segment.Channel, collection.Schema.Version, Term.None, Attempt: 1, default, default);
        var (_, path) = await SegmentWriter.WriteAsync(copy, origin, intact.Rows, intact.Ticks, ct);
        return await SegmentReader.OpenAsync(copy, path, ct);
    }
}
