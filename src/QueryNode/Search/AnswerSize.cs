using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// How many bytes an answer takes: its vectors are known as soon as its rows are counted, its texts and documents once the rows are found.
/// Answers that could not be sent are refused before they are built.
/// </summary>
internal sealed class AnswerSize(ImmutableArray<FieldId> fields, CollectionSchema schema, QueryNodeOptions options)
{
    /// <summary>A key and a score.</summary>
    private const int HitBytes = 12;

    /// <summary>A <see cref="Hit"/> takes about twice the memory that <see cref="MessageRoom"/> assumes for its bytes.</summary>
    private const int CollectingFactor = 2;

    private readonly int _vectorBytes = fields.Sum(f => schema.Find(f) is { Type: DataType.FloatVector } v ? sizeof(float) * v.Dim : 0);

    /// <summary>With what rows take that are older than the field: they are sent with its default value.</summary>
    private readonly (FieldId Field, long BytesOfOlder)[] _texts =
    [
        .. fields.Select(f => schema.Find(f)).OfType<FieldSchema>()
            .Where(f => f.Type is DataType.VarChar or DataType.Json or DataType.SparseFloatVector or DataType.BinaryVector)
            .Select(f => (f.Id, f.DefaultValueJson is null ? 0 : ColumnTypes.Of(f).NewDefault(f, 1).EncodedBytesAt(0))),
    ];

    /// <summary>Refuses an answer of so many rows when their vectors alone are too much.</summary>
    public void Check(long rows)
    {
        if (OfVectors(rows) > options.ResultBytesMax)
        {
            throw TooLarge(options.ResultBytesMax, rows, OfVectors(rows));
        }
    }

    /// <summary>The bytes to reserve before that many hits are collected. Texts have no known size yet, so they count as large.</summary>
    public long OfHits(long hits) => hits * HitBytes <= MessageRoom.SmallBytes ? 0
        : CollectingFactor * Math.Min(_texts.Length > 0 ? long.MaxValue : OfVectors(hits), options.ResultBytesMax);

    public long Of(IEnumerable<(SegmentRows Segment, int Row)> found)
    {
        var (rows, texts) = (0L, 0L);
        foreach (var (segment, row) in found)
        {
            rows++;
            foreach (var (field, bytesOfOlder) in _texts)
            {
                var run = segment.RunOf(row);
                var column = HitColumnGather.Find(run.Columns, field);
                texts += column is null || (bytesOfOlder > 0 && column.IsNull(row - run.FirstRow))
                    ? bytesOfOlder
                    : column.EncodedBytesAt(row - run.FirstRow);
            }
        }

        return CheckMessage(rows, OfVectors(rows) + texts);
    }

    public static long CheckMessage(long rows, long bytes) =>
        bytes <= QueryNodeOptions.MessageBytesMax ? bytes : throw TooLarge(QueryNodeOptions.MessageBytesMax, rows, bytes);

    private long OfVectors(long rows) => rows * (HitBytes + _vectorBytes);

    private static MiniMilvusException TooLarge(int bytesMax, long rows, long bytes) => MiniMilvusException.Invalid(
        ErrorReason.MessageTooLarge,
        $"expected a result of at most {bytesMax} bytes, found {rows} rows of {bytes / rows} or more; "
            + "ask for fewer queries, rows or fields");
}
