using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// A filter compiled for columnar evaluation. It yields a bitmap of the matching rows. Negations are pushed down to the leaves, so one bit
/// per row suffices for three-valued logic: unknown (null) never sets a bit. Immutable and thread-safe.
/// <code>
/// not (a == 1 or b == 2)  →  AND ─┬─ a == 1 is false   1101
///                           0101  └─ b == 2 is false   0111
/// </code>
/// </summary>
public sealed class ColumnPredicate
{
    private readonly FilterExpression _filter;
    private readonly PredicateNode _root;

    private ColumnPredicate(FilterExpression filter) =>
        (_filter, _root) = (filter, PredicateCompiler.Compile(filter, isNegated: false));

    /// <summary>Compiles a validated filter. Columns are looked up by field id; a missing one reads as null or the default value.</summary>
    public static ColumnPredicate Compile(FilterExpression filter) => new(filter);

    /// <summary>Use scalar indexes only if they select at most 1/16 of the rows. Above that, a full scan is as cheap.</summary>
    private const int RowsPerCandidateMin = 16;

    /// <summary>
    /// The limit on index lookups per segment, since they cannot be cancelled. Further conditions are evaluated without an index.
    /// </summary>
    private const int LookupsMax = 1024;

    /// <summary>The number of 64-bit words in a bitmap of the rows.</summary>
    public static int WordsFor(int rows) => (int)((rows + 63L) >> 6);

    /// <summary>Evaluates the first <paramref name="rows"/> rows into exactly <see cref="WordsFor"/> words. Unused bits are zero.</summary>
    public void Evaluate(ImmutableArray<Column> columns, int rows, Span<ulong> into, CancellationToken cancellationToken = default) =>
        Evaluate(columns, rows, into, 0, 0, null, default, cancellationToken);

    /// <summary>The candidate rows according to the scalar indexes, or null if these are not selective enough.</summary>
    public BitSet? FindFew(FindValues find, int rows) => Find(find, rows)?.Of(rows);

    /// <summary>Estimates the number of candidate rows.</summary>
    public long? CountFew(FindValues find, int rows) => Find(find, rows)?.CountOf(rows);

    private FoundRows? Find(FindValues find, int rows)
    {
        int lookups = 0;
        return FilterRows.Find(_filter, (of, range) => ++lookups <= LookupsMax ? find(of, range) : null, rows, rows / RowsPerCandidateMin);
    }

    /// <param name="seed">The seed for random_sample.</param>
    /// <param name="firstRow">The batch's offset in the segment.</param>
    /// <param name="words">Cached text index lookups.</param>
    /// <param name="picked">The positions of the rows to evaluate. If empty, the first <paramref name="rows"/> rows are evaluated.</param>
    internal void Evaluate(ImmutableArray<Column> columns, int rows, Span<ulong> into, ulong seed, int firstRow, KnownWords? words,
        ReadOnlyMemory<int> picked, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(into.Length, WordsFor(rows));
        if (rows > 0)
        {
            _root.Evaluate(new ColumnBatch(columns, rows, cancellationToken)
            {
                Seed = seed, FirstRow = firstRow, Words = words, Picked = picked,
            }, into);
        }
    }
}

/// <summary>The input of a predicate: the columns of consecutive rows.</summary>
internal readonly struct ColumnBatch(ImmutableArray<Column> columns, int rows, CancellationToken stop)
{
    // Caches the selected rows of each column, so that they are copied only once even if the filter uses a field several times.
    private readonly Column?[]? _selected;

    public CancellationToken Stop { get; } = stop;

    public int Rows { get; } = rows;

    public ulong Seed { get; init; }

    /// <summary>The batch's offset in the segment.</summary>
    public int FirstRow { get; init; }

    /// <summary>Null if there is no text index.</summary>
    public KnownWords? Words { get; init; }

    /// <summary>The positions of the rows to evaluate. If empty, the first <see cref="Rows"/> rows are evaluated.</summary>
    public ReadOnlyMemory<int> Picked
    {
        get;
        init => (field, _selected) = (value, value.IsEmpty ? null : new Column?[columns.Length]);
    }

    /// <summary>A row's number in the segment.</summary>
    public int NumberOf(int row) => FirstRow + (Picked.IsEmpty ? row : Picked.Span[row]);

    /// <summary>Null when the batch was written before the field existed.</summary>
    public Column? Find(Core.FieldId field)
    {
        for (int i = 0; i < columns.Length; i++)
        {
            if (columns[i].Field == field) return _selected is null ? columns[i] : _selected[i] ??= columns[i].Take(Picked.Span);
        }

        return null;
    }
}
