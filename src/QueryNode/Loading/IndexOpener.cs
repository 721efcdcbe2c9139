using System.Buffers;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>An index file, and the rows that it must describe.</summary>
internal sealed record WantedIndex(SegmentIndexRecord File, IndexFormat Format, IndexedColumn Column, int Rows, VectorSource? Vectors);

/// <summary>
/// Opens index files. A large local file is verified whole only at its first load, which saves its block table. Later loads map the file
/// without reading it, and searches verify the blocks that they use (Q19).
/// </summary>
internal sealed class IndexOpener(IComputePool pool, QueryNodeOptions options, ILogger logger)
{
    /// <param name="isLocal">Whether the source is the store itself, and not the cache of a bucket.</param>
    /// <param name="onDamage">A read of a damaged block throws what this returns. If null, the whole file is verified now.</param>
    /// <returns>Null if the file has an obsolete format, and must be rebuilt.</returns>
    public async Task<LoadedIndex?> OpenAsync(
        IObjectStore source, bool isLocal, WantedIndex wanted, Func<MiniMilvusException, Exception>? onDamage, CancellationToken ct)
    {
        var file = wanted.File;
        var usesTable = file.Bytes >= options.DeferredBytesMin && isLocal && source.MapsViews && MappedPages.CanPopulate;
        var table = usesTable ? await ReadTableAsync(source, file, ct) : default;
        if (!table.IsEmpty && onDamage is not null && await TryOpenUnverifiedAsync(source, wanted, table, onDamage, ct) is { } unverified)
        {
            return unverified;
        }

        var (content, view) = await IndexFile.ViewAsync(source, file.Path, file.IndexId, wanted.Column, ct);
        if (OpenedIndex.IsObsolete(content.Span))
        {
            view.Dispose();
            return null;
        }

        OpenedIndex? opened = null;
        try
        {
            opened = await pool.RunAsync(() => wanted.Format.Open(content, wanted.Rows, wanted.Vectors), ct);
            if (usesTable)
            {
                var derived = await pool.RunAsync(() => IndexBlocks.Encode(view.Bytes.Span, file.IndexId, opened.Growth, file.Path), ct);
                await (table.Span.SequenceEqual(derived.ToArray()) ? Task.CompletedTask : SaveTableAsync(source, file, derived, ct));
            }

            return LoadedIndex.Of(file.IndexId, opened, view);
        }
        catch
        {
            opened?.Dispose();
            view.Dispose();
            throw;
        }
    }

    /// <returns>Null if the table and the file disagree. Verifying the whole file then shows which of them is at fault.</returns>
    private async Task<LoadedIndex?> TryOpenUnverifiedAsync(IObjectStore source, WantedIndex wanted, ReadOnlyMemory<byte> table,
        Func<MiniMilvusException, Exception> onDamage, CancellationToken ct)
    {
        var (file, view) = (wanted.File, await source.TryMapUnverifiedAsync(wanted.File.Path, ct));
        try
        {
            if (view is null)
            {
                return null;
            }

            var opened = await pool.RunAsync(() =>
            {
                var blocks = new IndexBlocks(table, view.Bytes, file.IndexId, file.Path);
                var content = blocks.OpenContent(wanted.Column);
                var index = wanted.Format.OpenUnverified(content, wanted.Rows, wanted.Vectors, new(blocks, blocks.Growth));
                blocks.OnDamage = onDamage;
                return index;
            }, ct);
            Log.IndexOpenedUnverified(logger, file.Path);
            return LoadedIndex.Of(file.IndexId, opened, Interlocked.Exchange(ref view, null));
        }
        catch (Exception e) when (e is InvalidDataException or MiniMilvusException { Kind: ErrorKind.Corrupted })
        {
            Log.BlockTableNotUsed(logger, file.Path, e.Message);
            return null;
        }
        finally
        {
            view?.Dispose();
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReadTableAsync(IObjectStore source, SegmentIndexRecord file, CancellationToken ct)
    {
        try
        {
            return await source.GetAsync(ObjectPaths.BlockTableOf(file.Path), ct);
        }
        catch (MiniMilvusException e)
        {
            if (e.Kind != ErrorKind.NotFound)
            {
                Log.BlockTableNotUsed(logger, file.Path, e.Message);
            }

            return default;
        }
    }

    private async Task SaveTableAsync(IObjectStore source, SegmentIndexRecord file, ReadOnlySequence<byte> table, CancellationToken ct)
    {
        try
        {
            await source.PutAsync(ObjectPaths.BlockTableOf(file.Path), table, PutCondition.Always, ct);
        }
        catch (MiniMilvusException e)
        {
            Log.BlockTableNotSaved(logger, file.Path, e.Message);
        }
    }
}
