using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// Reads a sealed segment: the manifest, then the columns asked for, each verified against the manifest and its own checksum.
/// Errors: NotFound (a file that the manifest names is gone), Corrupted (named, with expected and found), Unavailable.
/// </summary>
public sealed class SegmentReader
{
    private readonly IObjectStore _store;

    /// <summary>The column files that follow the manifest in its object, if any.</summary>
    private readonly ReadOnlyMemory<byte> _embedded;

    private SegmentReader(IObjectStore store, ReadOnlyMemory<byte> content, string path)
    {
        _store = store;
        Manifest = SegmentManifest.Decode(content.Span, path);
        Path = path;
        _embedded = content.Span.IndexOf((byte)0) is >= 0 and var end ? content[(end + 1)..] : default;
        if (Manifest.Files.Where(f => f.IsEmbedded).Sum(f => f.Bytes) is var expected && expected != _embedded.Length)
        {
            throw MiniMilvusException.Corrupted($"{path}: expected {expected} bytes after the manifest, found {_embedded.Length}");
        }
    }

    public SegmentManifest Manifest { get; }

    public string Path { get; }

    internal IObjectStore Store => _store;

    public static async ValueTask<SegmentReader> OpenAsync(IObjectStore store, string manifestPath, CancellationToken ct) =>
        new(store, await store.GetAsync(manifestPath, ct), manifestPath);

    /// <summary>One column; NotFound when the segment has none of that field (it was added to the schema later).</summary>
    public async ValueTask<Column> ReadColumnAsync(FieldId field, CancellationToken ct)
    {
        var file = FileOf(field);
        return Decode(file, file.IsEmbedded ? CopyEmbedded(file) : await _store.GetAsync(file.Path, ct));
    }

    /// <summary>A column of any type as stored, read in place. The caller disposes the view after its last use of it.</summary>
    public async ValueTask<(Column Vectors, FileView View)> ViewColumnAsync(FieldId field, CancellationToken ct)
    {
        var file = FileOf(field);
        var view = await ViewAsync(file, ct);
        try
        {
            return (Decode(file, view.Bytes, view.Checksum), view);
        }
        catch
        {
            view.Dispose();
            throw;
        }
    }

    /// <summary>What an index over a field is built from.</summary>
    public IndexedColumn Indexed(FieldId field) => new(Manifest.Segment, FileOf(field).Checksum);

    /// <summary>The commit tick of each row.</summary>
    public async ValueTask<ReadOnlyMemory<long>> ReadTicksAsync(CancellationToken ct) =>
        await ReadColumnAsync(FieldId.Timestamp, ct) is ScalarColumn<long> ticks
            ? ticks.Values
            : throw MiniMilvusException.Corrupted($"{Path}: the tick column is not of type Int64");

    /// <summary>Every column but the ticks.</summary>
    /// <param name="views">When given, float vectors are left where they lie, and the views of their files are added here, also when this
    /// throws.</param>
    public ValueTask<RowBatch> ReadRowsAsync(CancellationToken ct, List<FileView>? views = null) => ReadFieldsAsync(_ => true, views, ct);

    /// <summary>The same for the wanted fields and the primary key.</summary>
    public async ValueTask<RowBatch> ReadFieldsAsync(Func<FieldId, bool> wanted, List<FileView>? views, CancellationToken ct)
    {
        var columns = ImmutableArray.CreateBuilder<Column>();
        foreach (var file in Manifest.Files.Where(f => f.Field != FieldId.Timestamp && (f.Field == Manifest.PrimaryKey || wanted(f.Field))))
        {
            if (views is null || ColumnTypes.KeptAs(file.Type) != DataType.FloatVector)
            {
                columns.Add(await ReadColumnAsync(file.Field, ct));
                continue;
            }

            var (vectors, view) = await ViewColumnAsync(file.Field, ct);
            columns.Add(vectors);
            views.Add(view);
        }

        return columns.Any(c => c.Field == Manifest.PrimaryKey)
            ? new RowBatch(Manifest.PrimaryKey, columns.ToImmutable())
            : throw MiniMilvusException.Corrupted($"{Path}: no column of the primary key {Manifest.PrimaryKey}");
    }

    /// <summary>Whether the segment has a column of this field whose rows can be read by range.</summary>
    public bool HasBlocks(FieldId field) => Manifest.Files.Any(f => f.Field == field && BlockTable.Exists(f));

    /// <summary>
    /// Selected rows of a column, in memory of their own. Takes one round trip for each 4 MiB of blocks, or reads the whole file if it
    /// has no block table.
    /// </summary>
    /// <param name="rows">Ascending, distinct and not empty.</param>
    public async ValueTask<Column> ReadRowsAsync(FieldId field, ReadOnlyMemory<int> rows, CancellationToken ct)
    {
        var (file, previous) = (FileOf(field), -1);
        foreach (var row in rows.Span)
        {
            previous = row > previous && row < Manifest.Rows
                ? row
                : throw MiniMilvusException.Internal($"{Path}: expected a row above {previous} and below {Manifest.Rows}, found {row}");
        }

        if (BlockTable.Exists(file))
        {
            return await new BlockReader(_store, file, BlockTable.Open(file, Manifest.Rows), rows).ReadAsync(ct);
        }

        using var view = await ViewAsync(file, ct);
        return Decode(file, view.Bytes, view.Checksum).Take(rows.Span);
    }

    internal ValueTask<FileView> ViewAsync(SegmentFile file, CancellationToken ct) =>
        file.IsEmbedded ? new(FileView.Of(CopyEmbedded(file))) : _store.ViewAsync(file.Path, ct);

    /// <summary>The copy is aligned, and does not keep the other columns in memory.</summary>
    private byte[] CopyEmbedded(SegmentFile file) =>
        _embedded.Slice((int)Manifest.Files.TakeWhile(f => f.Field != file.Field).Sum(f => f.Bytes), (int)file.Bytes).ToArray();

    private SegmentFile FileOf(FieldId field) => Manifest.Files.FirstOrDefault(f => f.Field == field)
        ?? throw MiniMilvusException.NotFound(ErrorReason.FieldNotFound, $"{Path}: no column of field {field}");

    /// <param name="verified">The checksum, if the store has computed it. A second pass would fault in every page of a mapped file.</param>
    internal Column Decode(SegmentFile file, ReadOnlyMemory<byte> bytes, uint? verified = null)
    {
        var checksum = verified ?? Crc32C.Of(bytes.Span);
        if (bytes.Length != file.Bytes || checksum != file.Checksum)
        {
            throw MiniMilvusException.Corrupted($"{file.Path}: the manifest expects {file.Bytes} bytes with checksum {file.Checksum:x8}, "
                + $"found {bytes.Length} with {checksum:x8}");
        }

        var column = ColumnFile.Decode(bytes, file.Field, file.Path, checksum);
        return column.Count == Manifest.Rows && column.Type == file.Type
            ? column
            : throw MiniMilvusException.Corrupted(
                $"{file.Path}: the manifest expects {Manifest.Rows} rows of {file.Type}, found {column.Count} of {column.Type}");
    }
}
