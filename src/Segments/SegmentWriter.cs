using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// Uploads a sealed segment (station 16): every column first, the manifest last. Nothing is committed by it: the catalog's record does
/// that, naming the manifest. Files of an attempt that was never committed are garbage, found by their attempt number.
/// </summary>
public static class SegmentWriter
{
    /// <summary>The largest total size of the columns that are stored in their manifest's object.</summary>
    private const int EmbeddedBytesMax = 1 << 20;

    /// <param name="rows">The user's fields (dynamic field included), without the tick column.</param>
    /// <param name="ticks">The commit tick of each row.</param>
    /// <returns>The manifest and its path.</returns>
    public static ValueTask<(SegmentManifest Manifest, string Path)> WriteAsync(
        IObjectStore store, SegmentOrigin origin, RowBatch rows, ReadOnlyMemory<long> ticks, CancellationToken ct) =>
        WriteAsync(store, origin, rows.PrimaryKeyColumn.Field, [.. rows.Columns.Select(c => c.Field)],
            (field, _) => ValueTask.FromResult(rows.Find(field)!), ticks, ct);

    /// <summary>The same, one column after the other, so that not all of them are in memory at a time.</summary>
    /// <param name="column">Makes the column of a field; it is asked for once each, in order, and let go before the next.</param>
    public static ValueTask<(SegmentManifest Manifest, string Path)> WriteAsync(
        IObjectStore store, SegmentOrigin origin, FieldId primaryKey, ImmutableArray<FieldId> fields,
        Func<FieldId, CancellationToken, ValueTask<Column>> column,
        ReadOnlyMemory<long> ticks, CancellationToken ct) =>
        WriteEncodedAsync(
            store, origin, primaryKey, fields, async (field, token) => EncodedColumn.Of(await column(field, token)), ticks, ct);

    /// <summary>The same for columns that the caller encodes.</summary>
    /// <param name="column">Called once for each field, in order. The previous result is no longer read by then.</param>
    public static async ValueTask<(SegmentManifest Manifest, string Path)> WriteEncodedAsync(
        IObjectStore store, SegmentOrigin origin, FieldId primaryKey, ImmutableArray<FieldId> fields,
        Func<FieldId, CancellationToken, ValueTask<EncodedColumn>> column, ReadOnlyMemory<long> ticks, CancellationToken ct)
    {
        if (ticks.Length == 0 || fields.Contains(FieldId.Timestamp))
        {
            throw MiniMilvusException.Internal($"segment {origin.Segment}: expected at least one row, with its tick beside its fields, "
                + $"found {ticks.Length} ticks and fields {string.Join(", ", fields)}");
        }

        var (min, max) = Bounds(ticks.Span);
        var files = ImmutableArray.CreateBuilder<SegmentFile>(fields.Length + 1);
        var path = ObjectPaths.Manifest(origin.Collection, origin.Partition, origin.Segment, origin.Attempt);
        var withheld = origin.MayBeSmall ? new List<(SegmentFile File, byte[] Content)>() : null;
        foreach (var field in fields)
        {
            var values = await column(field, ct);
            if (values.Rows != ticks.Length)
            {
                throw MiniMilvusException.Internal($"segment {origin.Segment}: expected one tick for each row, "
                    + $"found {values.Rows} rows of field {field} and {ticks.Length} ticks");
            }

            await AddAsync(values);
        }

        await AddAsync(EncodedColumn.Of(new ScalarColumn<long>(FieldId.Timestamp, DataType.Int64, ticks)));
        var manifest = new SegmentManifest
        {
            FormatVersion = withheld is null ? SegmentManifest.CurrentVersion : SegmentManifest.EmbeddingVersion,
            Segment = origin.Segment,
            Collection = origin.Collection,
            Partition = origin.Partition,
            Channel = origin.Channel,
            Attempt = origin.Attempt,
            Term = origin.Term,
            SchemaVersion = origin.SchemaVersion,
            PrimaryKey = primaryKey,
            Rows = ticks.Length,
            MinTick = min,
            MaxTick = max,
            Start = origin.Start,
            End = origin.End,
            Files = withheld is null
                ? files.MoveToImmutable()
                : [.. files.Select(f => f with { Path = path, IsEmbedded = true, Blocks = default })],
            Compaction = origin.Compaction,
        };
        await PutAsync(path, new(withheld is null ? manifest.Encode() : [.. manifest.Encode(), 0, .. Concatenate(withheld)]));
        return (manifest, path);

        // Columns are withheld for as long as they fit into the manifest's object.
        async Task AddAsync(EncodedColumn values)
        {
            var file = Describe(origin, values);
            files.Add(file);
            if (withheld is not null && files.Sum(f => f.Bytes) <= EmbeddedBytesMax)
            {
                withheld.Add((file, values.File.ToArray()));
                return;
            }

            await Task.WhenAll((withheld ?? []).Select(w => PutAsync(w.File.Path, new(w.Content))));
            withheld = null;
            await PutAsync(file.Path, values.File);
        }

        // Always, not IfAbsent: the attempt is ours alone, and a put whose reply was lost must be repeatable (W14).
        async Task PutAsync(string key, ReadOnlySequence<byte> content) => await store.PutAsync(key, content, PutCondition.Always, ct);
    }

    private static ReadOnlySpan<byte> Concatenate(List<(SegmentFile File, byte[] Content)> files)
    {
        var all = new ArrayBufferWriter<byte>();
        files.ForEach(f => all.Write(f.Content));
        return all.WrittenSpan;
    }

    private static SegmentFile Describe(SegmentOrigin origin, EncodedColumn column)
    {
        var path = ObjectPaths.ColumnFile(origin.Collection, origin.Partition, origin.Segment, column.Field, origin.Attempt);
        var checksum = SealedFile.WholeChecksum(column.File.Slice(column.File.Length - SealedFile.FooterBytes).ToArray());
        return new SegmentFile(column.Field, column.Type, path, column.File.Length, checksum) { Blocks = BlockTable.Encode(column) };
    }

    private static (Timestamp Min, Timestamp Max) Bounds(ReadOnlySpan<long> ticks)
    {
        var (min, max) = (ulong.MaxValue, 0UL);
        foreach (var tick in ticks)
        {
            min = Math.Min(min, (ulong)tick);
            max = Math.Max(max, (ulong)tick);
        }

        return (new Timestamp(min), new Timestamp(max));
    }
}
