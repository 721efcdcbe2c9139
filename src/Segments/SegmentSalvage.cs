using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// Reads the rows that are intact in the files of a damaged segment (D9). Every value that it returns has passed a checksum.
/// <code>
/// damaged part                 what takes its place
/// a function output            nothing; it is computed from the other columns when the rows are written again
/// the footer of a local file   the checksum of the column itself
/// the manifest                 the columns, which are found by their names, or one after another in a small segment
/// a column's header or footer  the manifest's checksums
/// a block of a column          the rows of the other blocks
/// </code>
/// </summary>
internal sealed class SegmentSalvage(IObjectStore store, CollectionSchema schema, string manifestPath)
{
    /// <summary>Returns null if no row is intact. The segment is described by its record in the catalog or in a backup.</summary>
    /// <param name="bytes">The total size of its columns, or 0 if that is unknown.</param>
    public async Task<CommittedRows?> ReadAsync(SegmentId segment, long rows, long bytes, CancellationToken ct)
    {
        var content = await ReadObjectAsync(manifestPath, ct);
        var manifest = UnlessCorrupted(() => SegmentManifest.Decode(ManifestChecksum.Trim(content.Span), manifestPath));
        if (manifest is not null && manifest.Segment == segment && manifest.Rows == rows)
        {
            return await ReadListedAsync(manifest, content, ct);
        }

        // A valid manifest of another segment is followed by that segment's columns.
        var files = manifest is null ? FindEmbedded(content) : [];
        if (files.Count == 0)
        {
            files = await FindSeparateAsync(ct);
        }

        return Assemble(files, rows, bytes);
    }

    private static T? UnlessCorrupted<T>(Func<T> decode) where T : class
    {
        try
        {
            return decode();
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return null;
        }
    }

    private static Dictionary<FieldId, ReadOnlyMemory<byte>> FindEmbedded(ReadOnlyMemory<byte> content)
    {
        var files = new Dictionary<FieldId, ReadOnlyMemory<byte>>();
        var rest = content[Math.Max(0, content.Span.IndexOf(ColumnFile.Magic))..];
        while (rest.Span.StartsWith(ColumnFile.Magic) && rest.Length >= SealedFile.HeaderBytes)
        {
            var file = SealedFile.Trim(rest);
            files[new FieldId(SealedFile.SubjectOf(file.Span))] = file.ToArray(); // The copy is aligned.
            rest = rest[file.Length..];
        }

        return files;
    }

    /// <summary>Returns the column if its values are intact, whatever the state of its header and footer.</summary>
    private static Column? DecodeWhole(SegmentFile file, ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length >= file.Bytes && Crc32C.Of(bytes.Span[..(int)file.Bytes]) == file.Checksum)
        {
            return ColumnFile.Decode(bytes[..(int)file.Bytes], file.Field, file.Path);
        }

        var content = bytes[Math.Min(bytes.Length, ColumnFile.HeaderBytes)..];
        var column = UnlessCorrupted(() => SealedFile.Column(ref content, file.Path));
        return column is not null && Crc32C.Of(ColumnFile.Encode(column).Span) == file.Checksum ? column : null;
    }

    private static async Task<Column> ReadBlocksAsync(
        SegmentFile file, BlockTable table, ReadOnlyMemory<byte> bytes, int[] rows, CancellationToken ct)
    {
        var copy = new MemoryObjectStore();
        await copy.PutAsync(file.Path, new(bytes), PutCondition.Always, ct);
        return await new BlockReader(copy, file, table, rows).ReadAsync(ct);
    }

    private async Task<CommittedRows?> ReadListedAsync(SegmentManifest manifest, ReadOnlyMemory<byte> content, CancellationToken ct)
    {
        var whole = new List<Column>();
        var damaged = new List<(SegmentFile File, BlockTable Table, ReadOnlyMemory<byte> Bytes)>();
        var isLost = new bool[manifest.Rows];
        var embedded = content[(content.Span.IndexOf((byte)0) + 1)..];
        foreach (var file in manifest.Files)
        {
            var inManifest = embedded[..(int)Math.Min(embedded.Length, file.IsEmbedded ? file.Bytes : 0)];
            embedded = embedded[inManifest.Length..];
            if (schema.IsFunctionOutput(file.Field))
            {
                continue;
            }

            var bytes = file.IsEmbedded ? inManifest.ToArray() : await ReadObjectAsync(file.Path, ct);
            if (DecodeWhole(file, bytes) is { } column)
            {
                whole.Add(column);
            }
            else if (BlockTable.Exists(file))
            {
                var table = BlockTable.Open(file, manifest.Rows);
                table.MarkDamagedRows(bytes.Span, isLost);
                damaged.Add((file, table, bytes));
            }
            else
            {
                return null;
            }
        }

        int[] rows = [.. Enumerable.Range(0, manifest.Rows).Where(row => !isLost[row])];
        if (rows.Length == 0)
        {
            return null;
        }

        var columns = whole.ConvertAll(column => rows.Length == manifest.Rows ? column : column.Take(rows));
        foreach (var (file, table, bytes) in damaged)
        {
            columns.Add(await ReadBlocksAsync(file, table, bytes, rows, ct));
        }

        return ToRows(columns);
    }

    private async Task<Dictionary<FieldId, ReadOnlyMemory<byte>>> FindSeparateAsync(CancellationToken ct)
    {
        var files = new Dictionary<FieldId, ReadOnlyMemory<byte>>();
        if (ObjectPaths.ParseSegment(manifestPath) is not var (collection, partition, segment)
            || ObjectPaths.ParseAttempt(manifestPath) is not { } attempt)
        {
            return files;
        }

        foreach (var field in schema.Fields.Select(f => f.Id).Append(FieldId.Timestamp))
        {
            var bytes = await ReadObjectAsync(ObjectPaths.ColumnFile(collection, partition, segment, field, attempt), ct);
            if (!bytes.IsEmpty)
            {
                files[field] = SealedFile.Trim(bytes);
            }
        }

        return files;
    }

    private CommittedRows? Assemble(Dictionary<FieldId, ReadOnlyMemory<byte>> files, long rows, long bytes)
    {
        // A field without a file was either added after the segment was written, or its file is lost. Only the total size tells which.
        var hasAllFields = schema.Fields.All(field => field.Function is not null || files.ContainsKey(field.Id));
        if (!files.ContainsKey(FieldId.Timestamp) || (!hasAllFields && files.Values.Sum(file => (long)file.Length) != bytes))
        {
            return null;
        }

        var columns = new List<Column>();
        foreach (var (field, file) in files.Where(file => !schema.IsFunctionOutput(file.Key)))
        {
            var column = UnlessCorrupted(() => ColumnFile.Decode(file, field, manifestPath));
            if (column is null || column.Count != rows)
            {
                return null;
            }

            columns.Add(column);
        }

        return ToRows(columns);
    }

    private CommittedRows ToRows(List<Column> columns)
    {
        var ticks = (ScalarColumn<long>)columns.Single(column => column.Field == FieldId.Timestamp);
        return new CommittedRows(new RowBatch(schema.PrimaryKey.Id, [.. columns.Where(column => column != ticks)]), ticks.Values.ToArray());
    }

    /// <summary>A lost or unreadable object is empty. An outage is still an error (W11).</summary>
    private async Task<ReadOnlyMemory<byte>> ReadObjectAsync(string key, CancellationToken ct)
    {
        try
        {
            return await store.GetUnverifiedAsync(key, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Corrupted)
        {
            return ReadOnlyMemory<byte>.Empty;
        }
    }
}
