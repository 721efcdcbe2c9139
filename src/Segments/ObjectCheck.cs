using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// Reads every object of segments and deletes, and looks for those that metadata names. It decodes small files as the roles do, and streams
/// large ones (<see cref="LargeFile"/>). It changes nothing and may run beside the owner: an object that is deleted meanwhile, or that no
/// record references, is not damaged.
/// </summary>
public sealed class ObjectCheck
{
    private readonly ReadOnlyObjectStore _store;
    private readonly Func<string, CancellationToken, ValueTask<IReadOnlyList<string>>> _keys;
    private readonly Func<CancellationToken, ValueTask<MetaRange?>> _metadata;
    private readonly string[] _roots;

    /// <param name="store">A folder's objects, all of them ours.</param>
    /// <param name="metadata">All of the metadata, asked again before something is called missing; null when it cannot be had.</param>
    public ObjectCheck(LocalObjectStore store, Func<CancellationToken, ValueTask<MetaRange?>> metadata) =>
        (_store, _keys, _metadata, _roots) = (new ReadOnlyObjectStore(store), store.ListKeysAsync, metadata, [""]);

    /// <param name="store">A bucket, which holds the log's blocks and perhaps what is not ours too.</param>
    /// <param name="metadata">As of a folder.</param>
    public ObjectCheck(IObjectStore store, Func<CancellationToken, ValueTask<MetaRange?>> metadata) =>
        (_store, _keys, _metadata, _roots) =
            (new ReadOnlyObjectStore(store), (prefix, ct) => ListAsync(store, prefix, ct), metadata, [ObjectPaths.SegmentsRoot,
                ObjectPaths.DeletesRoot]);

    /// <summary>
    /// Each object once, in the order of their keys, then what is missing. Throws Unavailable when the disk or the store fails.
    /// </summary>
    public async IAsyncEnumerable<ObjectFinding> CheckAsync([EnumeratorCancellation] CancellationToken ct)
    {
        var keys = new List<string>();
        foreach (var root in _roots)
        {
            keys.AddRange(await _keys(root, ct));
        }

        // An unreadable object ends the check of its collection only (D6). Its error is thrown at the end.
        MiniMilvusException? unreadable = null;
        foreach (var collection in keys.GroupBy(key => string.Join('/', key.Split('/').Take(2))))
        {
            var largeColumns = new Dictionary<string, LargeFile>(StringComparer.Ordinal);
            foreach (var key in collection)
            {
                ObjectFinding? finding;
                try
                {
                    finding = await CheckAsync(key, largeColumns, ct);
                }
                catch (MiniMilvusException e)
                {
                    unreadable ??= e;
                    await _keys(key, ct); // Throws if the whole store is down.
                    break;
                }

                if (finding is { } found)
                {
                    yield return found;
                }
            }
        }

        var missing = new List<string>();
        foreach (var key in Named(await _metadata(ct)).Except(keys))
        {
            if (!(await _keys(key, ct)).Contains(key))
            {
                missing.Add(key);
            }
        }

        if (missing.Count > 0)
        {
            var still = Named(await _metadata(ct));
            foreach (var key in missing.Where(still.Contains))
            {
                yield return new ObjectFinding(key, 0, $"object '{key}' is referenced by metadata but does not exist");
            }
        }

        if (unreadable is not null)
        {
            throw unreadable;
        }
    }

    /// <summary>Null when the object has gone meanwhile.</summary>
    /// <param name="largeColumns">Those that have been read, and need not be read again for their manifest.</param>
    private async ValueTask<ObjectFinding?> CheckAsync(string key, Dictionary<string, LargeFile> largeColumns, CancellationToken ct)
    {
        var bytes = 0L;
        try
        {
            bytes = (await _store.HeadAsync(key, ct))?.Bytes ?? 0;
            if (Path.GetExtension(key) == ".json" && ObjectPaths.ParseSegment(key) is not null)
            {
                bytes += await CheckManifestAsync(key, largeColumns, ct);
            }
            else if (bytes > LargeFile.PieceBytes)
            {
                CheckLarge(await LargeFile.ReadAsync(_store, key, ct), largeColumns);
            }
            else
            {
                CheckSmall(key, await _store.GetAsync(key, ct));
            }

            return new ObjectFinding(key, bytes, null);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            // What nothing stands on any more will be collected, and harms nobody: files that were written again for one.
            return new ObjectFinding(
                key, bytes, await _metadata(ct) is { } known && !Named(known).Contains(ObjectPaths.ManifestOf(key)) ? null : e.Message);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            // A manifest that metadata does not name is being collected, its columns first.
            return (await _keys(key, ct)).Contains(key) && (await _metadata(ct) is not { } known || Named(known).Contains(key))
                ? new ObjectFinding(key, bytes, $"object '{key}': {e.Message}")
                : null;
        }
    }

    private static async ValueTask<IReadOnlyList<string>> ListAsync(IObjectStore store, string prefix, CancellationToken ct)
    {
        var keys = new List<string>();
        await foreach (var info in store.ListAsync(prefix, ct))
        {
            keys.Add(info.Key);
        }

        return keys;
    }

    /// <returns>The bytes of columns that were read for it.</returns>
    private async ValueTask<long> CheckManifestAsync(string key, Dictionary<string, LargeFile> largeColumns, CancellationToken ct)
    {
        var (segment, bytes) = (await SegmentReader.OpenAsync(_store, key, ct), 0L);
        foreach (var file in segment.Manifest.Files)
        {
            bytes += largeColumns.Remove(file.Path, out var known) ? 0 : file.Bytes;
            await LargeFile.VerifyColumnAsync(segment, file, known, ct);
        }

        return bytes;
    }

    private static void CheckLarge(LargeFile file, Dictionary<string, LargeFile> largeColumns)
    {
        var parts = file.Key.Split('/');
        switch (Path.GetExtension(file.Key))
        {
            case ".col" when Leading(parts[^1]) is { } field:
                file.VerifyFrame(field);
                largeColumns[file.Key] = file;
                break;
            case ".idx" when Leading(parts[^1]) is { } index:
                file.VerifyFrame(index);
                break;
            case ".cold":
                file.VerifyTrailingChecksum();
                break;
            case ".del" when parts.Length > 1 && Leading(parts[1]) is { } collection:
                file.VerifyFrame(collection);
                break;
        }
    }

    private static void CheckSmall(string key, ReadOnlyMemory<byte> content)
    {
        var parts = key.Split('/');
        switch (Path.GetExtension(key))
        {
            case ".col" when Leading(parts[^1]) is { } field:
                ColumnFile.Decode(content, new FieldId(field), key);
                break;
            case ".idx" when Leading(parts[^1]) is { } index:
                IndexFile.Decode(content, index, key);
                break;
            case ".cold" when !EndsWithChecksum(content.Span):
                throw MiniMilvusException.Corrupted($"{key}: expected a valid checksum at the end of {content.Length} bytes, found none");
            case ".del" when parts.Length > 1 && Leading(parts[1]) is { } collection:
                DeleteFile.Decode(content, new CollectionId(collection), key);
                break;
        }
    }

    private static bool EndsWithChecksum(ReadOnlySpan<byte> file) =>
        file.Length > sizeof(uint) && Crc32C.Of(file[..^sizeof(uint)]) == BinaryPrimitives.ReadUInt32LittleEndian(file[^sizeof(uint)..]);

    /// <summary>The number before the first '-' or '.', as <see cref="ObjectPaths"/> writes it.</summary>
    private static long? Leading(string name) =>
        long.TryParse(name.AsSpan(0, name.AsSpan().IndexOfAny('-', '.') is var end and >= 0 ? end : name.Length), NumberStyles.None,
            CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <summary>What the catalog's segments and delete files stand on.</summary>
    internal static HashSet<string> Named(MetaRange? known)
    {
        var named = new HashSet<string>(StringComparer.Ordinal);
        var entries = known?.Entries ?? [];

        // A drop deletes a collection's files before its records. A fork references the files that it shares in its own records.
        var dropping = entries.Where(e => CatalogKeys.KindOf(e.Key) == CatalogKeyKind.Collection).Select(CatalogCodec.Collection)
            .Where(c => c.State == DdlState.Dropping).Select(c => c.Id).ToHashSet();
        foreach (var entry in entries.Where(e => CatalogKeys.CollectionOf(e.Key) is { } owner && !dropping.Contains(owner)))
        {
            switch (CatalogKeys.KindOf(entry.Key))
            {
                case CatalogKeyKind.Segment when CatalogCodec.Segment(entry) is { State: SegmentState.Flushed } segment:
                    named.Add(segment.ManifestPath);
                    named.UnionWith(segment.Indexes.Select(i => i.Path));
                    named.UnionWith(segment.Indexes.Where(i => i.ColdBytes > 0).Select(i => ObjectPaths.ColdIndexOf(i.Path)));
                    break;
                case CatalogKeyKind.DeleteFile:
                    named.Add(CatalogCodec.DeleteFile(entry).Path);
                    break;
            }
        }

        named.Remove("");
        return named;
    }
}
