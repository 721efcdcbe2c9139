using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Builds the output columns for the final rows of a read. A row written before a field was added gets that field's default value, or null.
/// A result that is too large to send is rejected before it is built, based on the row count and the sizes of variable-length values.
/// </summary>
internal sealed class OutputColumns(ImmutableArray<FieldId> fields, ReadView view, ISegmentSource segments, ReadServices node)
{
    /// <summary>A result of up to this many rows is processed on the caller's thread instead of the compute pool.</summary>
    public const int FewRows = 1024;

    /// <summary>The size of one key and one score.</summary>
    private const int HitBytes = 12;

    private const int ManyHits = 80_000;

    // What a value takes in memory besides the copies of its bytes: a number, the objects of a text or document, and those of an array.
    private const int NumberBytes = 24, ValueObjectBytes = 80, ArrayObjectBytes = 200;

    /// <summary>Arrays are stored as JSON, and a short element takes many times its text in a response.</summary>
    private const int ArrayCopies = 5;

    /// <summary>A larger result is gathered on the compute pool, even if it has few rows.</summary>
    private const int ShortGatherBytes = 1 << 20;

    private readonly FieldSchema _key = view.Schema.PrimaryKey;
    private readonly long _fixedBytes = fields.Aggregate((long)HitBytes,
        (sum, f) => sum + (view.Schema.Find(f) is { Type: DataType.FloatVector } vector ? sizeof(float) * vector.Dim : 0));

    private readonly List<(FieldId Field, long DefaultBytes)> _variableFields = VariableFieldsOf(fields, view.Schema);

    public void CheckRows(long rows) => Check(rows, rows * _fixedBytes, node.Options.ResultBytesMax);

    /// <summary>
    /// Reserves memory in advance for a search: for its hits, and a filter's bitmap. Many hits would be too large to keep while the call
    /// waits for the memory of their fields, so that is included, assuming the maximum result size for variable-length fields.
    /// </summary>
    public ValueTask ReserveInAdvanceAsync(long hits, long bytesOfHits, CancellationToken ct)
    {
        var bytes = bytesOfHits + (view.Filter is null ? 0 : view.Rows / 8);
        if (hits > ManyHits)
        {
            bytes += MemoryOf(hits, _variableFields.Count > 0 ? node.Options.ResultBytesMax : hits * _fixedBytes);
        }

        return node.Messages.Current.ReserveInAdvanceAsync(bytes, presentBytes: 0, ct);
    }

    public Column KeysOf(List<FoundRow> rows) => _key.Type == DataType.Int64
        ? new ScalarColumn<long>(_key.Id, DataType.Int64, ValuesOf(rows, r => r.Key.Number))
        : new StringColumn(_key.Id, ValuesOf(rows, r => r.Key.Text!));

    /// <param name="pageBytes">If positive, the rows are truncated once they reach this size, without splitting the rows of a key.</param>
    public async ValueTask<ImmutableArray<Column>> ReadAsync(List<FoundRow> rows, long pageBytes, CancellationToken ct)
    {
        if (pageBytes > 0)
        {
            Truncate(rows, pageBytes, _ => _fixedBytes);
        }

        CheckRows(rows.Count);
        if (fields.IsEmpty)
        {
            await node.Messages.Current.ReserveAsync(MemoryOf(rows.Count, rows.Count * _fixedBytes), presentBytes: 0, ct);
            return [];
        }

        // A FoundRow already has its key, tick and address, so only other fields need a fetch.
        var runOf = fields.All(f => f == _key.Id || SystemValueOf(f) is not null) ? _ => default : await segments.FetchAsync(rows, ct);
        var bytes = rows.Count <= FewRows ? Measure() : await view.RunAsync(node.Pool, isShort: false, Measure, ct);
        Check(rows.Count, bytes, QueryNodeOptions.MessageBytesMax);
        var memory = MemoryOf(rows.Count, bytes) + (ArrayCopies * ArrayBytesOf(rows, runOf));
        await node.Messages.Current.ReserveAsync(memory, presentBytes: 0, ct);
        return rows.Count <= FewRows && bytes <= ShortGatherBytes
            ? Gather()
            : await view.RunAsync(node.Pool, isShort: false, Gather, ct);

        long Measure() => Truncate(rows, pageBytes > 0 ? pageBytes : long.MaxValue, row => BytesOf(row, runOf));
        ImmutableArray<Column> Gather() => ImmutableArray.CreateRange(fields, field => ColumnOf(field, rows, runOf));
    }

    private static void Check(long rows, long bytes, int bytesMax)
    {
        if (bytes > bytesMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge, $"expected a result of at most {bytesMax} bytes, "
                + $"found {rows} rows averaging at least {bytes / rows} bytes; ask for fewer queries, rows or fields");
        }
    }

    private static int ObjectBytesOf(FieldSchema? field) => field switch
    {
        { IsArray: true } or { IsVectorList: true } => ArrayObjectBytes,
        { Type: DataType.VarChar or DataType.Json or DataType.SparseFloatVector } => ValueObjectBytes,
        _ => NumberBytes,
    };

    private static List<(FieldId, long)> VariableFieldsOf(ImmutableArray<FieldId> fields, CollectionSchema schema)
    {
        var found = new List<(FieldId, long)>();
        foreach (var id in fields)
        {
            if (schema.Find(id) is { Type: DataType.VarChar or DataType.Json or DataType.SparseFloatVector or DataType.BinaryVector } field)
            {
                found.Add((id, field.DefaultValueJson is null ? 0 : ColumnTypes.Of(field).NewDefault(field, 1).EncodedBytesAt(0)));
            }
        }

        return found;
    }

    private static T[] ValuesOf<T>(List<FoundRow> rows, Func<FoundRow, T> valueOf)
    {
        var values = new T[rows.Count];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = valueOf(rows[i]);
        }

        return values;
    }

    /// <returns>The size of the rows that remain.</returns>
    private static long Truncate(List<FoundRow> rows, long bytesMax, Func<FoundRow, long> bytesOf)
    {
        var (bytes, kept) = (0L, 0);
        while (kept < rows.Count && (bytes < bytesMax || rows[kept].Key == rows[kept - 1].Key))
        {
            bytes += bytesOf(rows[kept++]);
        }

        rows.RemoveRange(kept, rows.Count - kept);
        return bytes;
    }

    /// <summary>What a result takes until it has been sent.</summary>
    private long MemoryOf(long rows, long resultBytes)
    {
        var bytes = CallMemory.Copies * resultBytes;
        foreach (var id in fields)
        {
            bytes += rows * ObjectBytesOf(view.Schema.Find(id));
        }

        return bytes;
    }

    private long ArrayBytesOf(List<FoundRow> rows, Func<FoundRow, RowRun> runOf)
    {
        var bytes = 0L;
        foreach (var (field, _) in _variableFields)
        {
            if (view.Schema.Find(field)!.IsArray)
            {
                foreach (var row in rows)
                {
                    var run = runOf(row);
                    bytes += run.Find(field)?.EncodedBytesAt(row.Row - run.FirstRow) ?? 0;
                }
            }
        }

        return bytes;
    }

    private long BytesOf(FoundRow row, Func<FoundRow, RowRun> runOf)
    {
        var (bytes, run) = (_fixedBytes, _variableFields.Count > 0 ? runOf(row) : default);
        foreach (var (field, defaultBytes) in _variableFields)
        {
            bytes += field == _key.Id ? sizeof(int) + Encoding.UTF8.GetByteCount(row.Key.Text!)
                : run.Find(field) is not { } column || (defaultBytes > 0 && column.IsNull(row.Row - run.FirstRow)) ? defaultBytes
                : column.EncodedBytesAt(row.Row - run.FirstRow);
        }

        return bytes;
    }

    private static Func<FoundRow, long>? SystemValueOf(FieldId id) =>
        id == FieldId.Timestamp ? row => (long)row.Tick.Value
        : id == RowAddress.SegmentField ? row => row.Segment.Value
        : id == RowAddress.RowField ? row => row.Row
        : id == RowId.PartitionField ? row => row.Partition.Value
        : null;

    private Column ColumnOf(FieldId id, List<FoundRow> rows, Func<FoundRow, RowRun> runOf)
    {
        if (id == _key.Id)
        {
            return KeysOf(rows);
        }

        if (SystemValueOf(id) is { } valueOf)
        {
            return new ScalarColumn<long>(id, DataType.Int64, ValuesOf(rows, valueOf));
        }

        var field = view.Schema.Find(id) ?? throw MiniMilvusException.Invalid(
            ErrorReason.FieldNotFound, $"collection {view.Schema.Name} has no field {id}");
        var type = ColumnTypes.Of(field);
        var builder = type.NewBuilder(field, rows.Count);
        for (var i = 0; i < rows.Count; i++)
        {
            var run = runOf(rows[i]);
            builder.Set(i, run.Find(id), rows[i].Row - run.FirstRow);
        }

        // A row without dynamic keys has an empty document, not a null one.
        var column = builder.Build();
        return field.IsDynamic || field.DefaultValueJson is not null ? column.FillNulls(type.NewDefault(field, 1)) : column;
    }
}
