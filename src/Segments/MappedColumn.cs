using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Segments;

/// <summary>A column that is used in place. Both forms have the same rows, and are valid until the view is disposed.</summary>
/// <param name="ForPointReads">A page fault in this form reads no further pages.</param>
internal sealed record MappedColumn(Column ForScans, Column ForPointReads, FileView View)
{
    /// <summary>A smaller file is verified when it is opened, which takes about as long as a few page faults.</summary>
    public const int DeferredBytesMin = 4 << 20;

    private const int DimAt = ColumnFile.HeaderBytes + 16;

    /// <param name="onDamage">
    /// If given, a large column is verified block by block as it is used (Q19). A read of a damaged block throws what this returns.
    /// </param>
    public static async Task<MappedColumn> OpenAsync(
        SegmentReader reader, SegmentFile file, Func<MiniMilvusException, Exception>? onDamage, CancellationToken ct)
    {
        var table = onDamage is null ? null : TableIfDeferred(reader.Manifest, file);
        var unverified = table is null ? null : await reader.Store.TryMapUnverifiedAsync(file.Path, ct);
        var (view, isVerified) = (unverified ?? await reader.ViewAsync(file, ct), new bool[unverified is null ? 0 : reader.Manifest.Rows]);
        try
        {
            var column = Decode(view.Bytes, view.Checksum);
            return new(column, MappedPages.ForPointReads(view.Bytes) is { } second ? Decode(second, file.Checksum) : column, view);
        }
        catch
        {
            view.Dispose();
            throw;
        }

        Column Decode(ReadOnlyMemory<byte> bytes, uint? checksum)
        {
            if (unverified is null || bytes.Length != file.Bytes)
            {
                return reader.Decode(file, bytes, checksum);
            }

            // No block covers the header, so its fields are compared with the manifest.
            Populate(file, bytes, new(0, table!.ValuesAt));
            Populate(file, bytes, new(file.Bytes - SealedFile.FooterBytes, SealedFile.FooterBytes));
            var column = reader.Decode(file, bytes, file.Checksum);
            column.VerifyOnUse(new(isVerified, row => Verify(file, bytes, table.BlockOf(row), onDamage!)));
            return BitConverter.ToInt32(bytes.Span[DimAt..]) == table.Dim && column.Valid is null
                ? column
                : throw MiniMilvusException.Corrupted($"{file.Path}: the header does not match the block table");
        }
    }

    /// <summary>Keys, numbers and null flags are read as whole arrays, so their columns are verified at once.</summary>
    private static BlockTable? TableIfDeferred(SegmentManifest manifest, SegmentFile file) =>
        file.Bytes >= DeferredBytesMin && file.Field != manifest.PrimaryKey && BlockTable.Exists(file)
        && BlockTable.Open(file, manifest.Rows) is { HasNulls: false } table
        && (table.IsVariable || ColumnTypes.KeptAs(file.Type) == DataType.FloatVector) ? table : null;

    private static Range Verify(
        SegmentFile file, ReadOnlyMemory<byte> bytes, BlockTable.Block block, Func<MiniMilvusException, Exception> onDamage)
    {
        try
        {
            block.Verify(file.Path, [], Populate(file, bytes, block.Offsets), Populate(file, bytes, block.Values));
            return block.FirstRow..block.EndRow;
        }
        catch (MiniMilvusException e)
        {
            throw onDamage(e);
        }
    }

    private static ReadOnlySpan<byte> Populate(SegmentFile file, ReadOnlyMemory<byte> bytes, BlockTable.Extent part)
    {
        var span = part.Bytes == 0 ? [] : bytes.Span.Slice((int)part.Start, (int)part.Bytes);
        return MappedPages.TryPopulate(span) ? span : throw MiniMilvusException.Corrupted($"{file.Path}: cannot read byte {part.Start}");
    }
}
