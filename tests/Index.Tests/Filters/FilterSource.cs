using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>A segment for <see cref="SegmentFilter"/>. Its runs of rows and index blocks are not aligned to a bitmap's words.</summary>
internal sealed class FilterSource(ImmutableArray<Column> columns, int blockRows = 1, int indexedRows = 0, int runRows = 170)
    : IFilterSource
{
    private readonly Dictionary<IndexedValue, ValueBlock[]> _indexes = [];
    private readonly ImmutableArray<Column>[] _runs = [.. Enumerable.Range(0, columns[0].Count).Chunk(runRows)
        .Select(rows => columns.Select(column => column.Take(rows).Pack()).ToImmutableArray())];

    public FieldId? Unindexed { get; init; }

    /// <summary>The text index of the first rows.</summary>
    public TextPostings? Texts { get; init; }

    /// <summary>How often all rows of the text index were searched.</summary>
    public int TextSearches { get; private set; }

    public int Reads { get; private set; }

    /// <summary>The rows that the last <see cref="Select"/> tested without an index, once per condition.</summary>
    public long RowsScanned { get; private set; }

    /// <summary>The values that the last <see cref="Select"/> tested or looked up in indexes.</summary>
    public long ValuesTested { get; private set; }

    public BitSet Select(ColumnPredicate predicate, ulong seed = 0, BitSet? among = null)
    {
        var (plan, rows) = (new SegmentFilter(this, seed, default), among?.Clone() ?? new BitSet(columns[0].Count, true));
        Assert.Null(plan.Apply(predicate, rows, wanted: null));
        RowsScanned = plan.RowsScanned;
        ValuesTested = plan.ValuesTested;
        return rows;
    }

    public (ImmutableArray<Column> Columns, int FirstRow, int Rows) ColumnsOf(int row)
    {
        Reads++;
        return (_runs[row / runRows], row / runRows * runRows, _runs[row / runRows][0].Count);
    }

    public ValueBlock[] BlocksOf(IndexedValue key) => key.Field.Id == Unindexed ? [] : _indexes.GetValueOrDefault(key)
        ?? (_indexes[key] = [.. Enumerable.Range(0, indexedRows).Chunk(blockRows).Select(rows => Merged(key, rows))]);

    public void MarkKeys(Column keys, BitSet rows, CancellationToken ct)
    {
        var listed = Enumerable.Range(0, keys.Count).Select(keys.ValueAt).ToHashSet();
        Column stored = columns.First(column => column.Field == keys.Field);
        for (int row = 0; row < rows.Length; row++) rows.Set(row, listed.Contains(stored.ValueAt(row)));
    }

    public void MarkKeys(FieldId key, KeyBounds bounds, BitSet rows, CancellationToken ct)
    {
        Column keys = columns.First(column => column.Field == key).Pack();
        int[] order = [.. Enumerable.Range(0, rows.Length).OrderBy(row => EncodedKey.Of(keys, row))];
        foreach (int row in bounds.Narrow(order, keys).Span) rows.Set(row);
    }

    public BitSet? FindWords(FieldId field, TextQuery query, CancellationToken ct)
    {
        TextSearches++;
        return Texts?.Find(query, ct);
    }

    public PhraseSearch? OpenPhrase(FieldId field, TextQuery query) => Texts?.OpenPhrase(query);

    private ValueBlock Merged(IndexedValue key, int[] rows)
    {
        var (merged, column) = (new ValueBlockBuilder(rows[0]), columns.FirstOrDefault(c => c.Field == key.Field.Id));
        foreach (int[] part in rows.Chunk(70))
        {
            var builder = new ValueBlockBuilder(part[0]);
            Array.ForEach(part, row => builder.Add(key, column, row));
            merged.Add(builder.Build());
        }

        return merged.Build();
    }
}
