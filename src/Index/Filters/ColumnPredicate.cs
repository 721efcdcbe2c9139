using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// A filter compiled to work on columns: it yields a bitmap of the rows for which the filter is true. Negations are pushed down to the
/// leaves, so that unknown (null) never has to be carried: a leaf says "surely true" or "surely false" of a row. Immutable and shared by
/// threads.
/// </summary>
public sealed class ColumnPredicate
{
    private readonly FilterExpression _filter;
    private readonly PredicateNode _root;

    private ColumnPredicate(FilterExpression filter) =>
        (_filter, _root) = (filter, PredicateCompiler.Compile(filter, isNegated: false));

    /// <summary>
    /// Compiles a checked filter. The fields are found in a batch by their ids; a batch without the column has nulls there.
    /// </summary>
    public static ColumnPredicate Compile(FilterExpression filter) => new(filter);

    /// <summary>One row in so many: to pick more costs as much as to scan all.</summary>
    private const int FewRows = 16;

    /// <summary>Index lookups cannot be cancelled, so a filter that needs more per segment scans the rows.</summary>
    private const int LookupsMax = 1024;

    /// <summary>Words that hold one bit for each of so many rows.</summary>
    public static int WordsFor(int rows) => (int)((rows + 63L) >> 6);

    /// <summary>
    /// Writes one bit a row for the first <paramref name="rows"/> rows of the columns into exactly <see cref="WordsFor"/> words; bits past
    /// the rows are zero.
    /// </summary>
    public void Evaluate(ImmutableArray<Column> columns, int rows, Span<ulong> into, CancellationToken cancellationToken = default) =>
        Evaluate(columns, rows, into, 0, 0, null, default, cancellationToken);

    /// <summary>
    /// The rows of a segment that may pass, when indexes by value know that these are few: the others need no look. Else null.
    /// </summary>
    public BitSet? FindFew(FindValues find, int rows) => Find(find, rows)?.Of(rows);

    /// <summary>About how many these are.</summary>
    public long? CountFew(FindValues find, int rows) => Find(find, rows)?.CountOf(rows);

    private FoundRows? Find(FindValues find, int rows)
    {
        int lookups = 0;
        return FilterRows.Find(_filter, (of, range) => ++lookups <= LookupsMax ? find(of, range) : null, rows, rows / FewRows);
    }

    /// <summary>The same for a part of a segment.</summary>
    /// <param name="seed">Another chooses other rows for random_sample.</param>
    /// <param name="firstRow">The number of the first row in the segment.</param>
    /// <param name="words">What an index knows of the texts.</param>
    /// <param name="picked">The rows to look at, so many; empty = the first ones.</param>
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

/// <summary>The columns of a run of rows, as predicates see them.</summary>
internal readonly struct ColumnBatch(ImmutableArray<Column> columns, int rows, CancellationToken stop)
{
    // The picked rows of each column, copied once however often the filter names the field.
    private readonly Column?[]? _taken;

    public CancellationToken Stop { get; } = stop;

    public int Rows { get; } = rows;

    public ulong Seed { get; init; }

    /// <summary>The number of the run's first row in the segment.</summary>
    public int FirstRow { get; init; }

    /// <summary>What an index knows of the texts; null where there is none.</summary>
    public KnownWords? Words { get; init; }

    /// <summary>The rows that it has of the run's; empty = the first ones.</summary>
    public ReadOnlyMemory<int> Picked
    {
        get;
        init => (field, _taken) = (value, value.IsEmpty ? null : new Column?[columns.Length]);
    }

    /// <summary>A row's number in the segment.</summary>
    public int NumberOf(int row) => FirstRow + (Picked.IsEmpty ? row : Picked.Span[row]);

    /// <summary>Null when the batch was written before the field existed.</summary>
    public Column? Find(Core.FieldId field)
    {
        for (int i = 0; i < columns.Length; i++)
        {
            if (columns[i].Field == field) return _taken is null ? columns[i] : _taken[i] ??= columns[i].Take(Picked.Span);
        }

        return null;
    }
}
