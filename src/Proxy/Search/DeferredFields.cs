using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// The output fields that a hybrid search or a later page fetches after ranking, for its final rows only. Its searches return each
/// candidate's <see cref="RowAddress"/> in their place.
/// </summary>
internal sealed class DeferredFields(ImmutableArray<FieldId> all, ImmutableArray<FieldId> fields)
{
    /// <summary>A second request pays off if the discarded candidates would carry about this much.</summary>
    private const int SavedBytesMin = 32 << 10;

    /// <summary>The assumed size of a text, document, array or sparse vector.</summary>
    private const int VariableValueBytes = 1024;

    /// <summary>The fields that the searches return.</summary>
    public ImmutableArray<FieldId> Early { get; } = [.. all.RemoveRange(fields), RowAddress.SegmentField, RowAddress.RowField];

    public ImmutableArray<FieldId> Later => fields;

    /// <summary>Whether ranking can do without the field.</summary>
    public static bool CanWait(FieldSchema field, RankFunctions functions, Grouping? grouping) =>
        !field.IsPrimaryKey && field.Id != functions.Decay?.Field && field.Id != grouping?.Key.Field.Id
        && functions.Boosts?.Fields.Contains(field.Id) != true;

    /// <summary>Returns null if too little would be saved.</summary>
    /// <param name="fields">The output fields that ranking does not need.</param>
    /// <param name="discarded">The number of candidates beyond the final rows.</param>
    public static DeferredFields? Of(ImmutableArray<FieldId> all, IEnumerable<FieldSchema> fields, long discarded) =>
        discarded * (double)fields.Sum(BytesOf) >= SavedBytesMin ? new DeferredFields(all, [.. fields.Select(f => f.Id)]) : null;

    /// <summary>Adds the fields to the final rows. Throws <see cref="StaleAddressException"/> if one of them has moved.</summary>
    public async ValueTask<SearchResult> FetchAsync(
        SearchResult ranked, PreparedSearch[] searches, Retriever retriever, ReadSnapshot snapshot, CancellationToken ct)
    {
        var (collection, addresses) = (searches[0].Collection, RowAddress.AllOf(ranked.Columns));
        if (addresses.Length == 0)
        {
            var empty = fields.Select(id => collection.Schema.Find(id)!).Select(f => ColumnTypes.Of(f).NewBuilder(f, 0).Build());
            return ranked with { Columns = ranked.Columns.AddRange(empty) };
        }

        var fetched = await retriever.RetrieveAsync(collection, Retriever.RequestFor(collection) with
        {
            Partitions = searches.All(s => s.Partitions.IsEmpty) ? []
                : [.. searches.SelectMany(s => s.Partitions.IsEmpty ? [PartitionId.All] : s.Partitions).Distinct()],
            Addresses = [.. addresses.Distinct()],
            Limit = addresses.Length,
            OutputFields = [collection.Schema.PrimaryKey.Id, RowAddress.SegmentField, RowAddress.RowField, .. fields],
        }, snapshot, ct);
        var positions = new Dictionary<RowAddress, int>(addresses.Length);
        foreach (var address in RowAddress.AllOf(fetched.Columns))
        {
            positions.Add(address, positions.Count);
        }

        var rows = new int[addresses.Length];
        for (var i = 0; i < rows.Length; i++)
        {
            if (!positions.TryGetValue(addresses[i], out rows[i])
                || RowBatch.KeyOf(fetched.Columns[0], rows[i]) != RowBatch.KeyOf(ranked.Keys, i))
            {
                throw new StaleAddressException();
            }
        }

        var columns = fetched.Columns[^fields.Length..];
        searches[0].Memory.Add(CallMemory.Copies * columns.Sum(c => rows.Sum(c.EncodedBytesAt))); // Many queries may share a row.
        return ranked with { Columns = ranked.Columns.AddRange(ImmutableArray.CreateRange(columns, c => c.Take(rows))) };
    }

    private static long BytesOf(FieldSchema field) => field.Type switch
    {
        DataType.FloatVector => sizeof(float) * field.Dim,
        DataType.VarChar when field.MaxLength is > 0 and < VariableValueBytes => field.MaxLength,
        DataType.VarChar or DataType.Json or DataType.SparseFloatVector or DataType.BinaryVector => VariableValueBytes,
        _ => sizeof(long),
    };
}
