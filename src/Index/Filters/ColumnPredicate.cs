using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// A filter compiled for columnar evaluation. It yields a bitmap of the matching rows. As in SQL, a condition on a null value is unknown,
/// and so is its negation, so NOT cannot simply invert a bitmap. Negations are instead pushed down to the leaves, which never set the bit
/// of a row whose result is unknown. Immutable and thread-safe.
/// <code>
/// not (a == 1 or b == 2)  →  AND ─┬─ a == 1 is false   1101
///                           0101  └─ b == 2 is false   0111
/// </code>
/// </summary>
public sealed class ColumnPredicate
{
    /// <summary>The most fields and JSON paths that are indexed on first use, for a filter or a shard.</summary>
    internal const int KeysMax = 256;

    private readonly FilterExpression _filter;
    private readonly PredicateNode _root;

    private ColumnPredicate(FilterExpression filter) =>
        (_filter, _root) = (filter, PredicateCompiler.Compile(filter, isNegated: false));

    internal PredicateNode Root => _root;

    internal KeyBounds KeyBounds => field ??= new KeyBounds(_filter, _root);

    /// <summary>The fields and JSON paths whose scalar indexes the filter can use.</summary>
    internal IndexedValue[] Keys => field ??= [.. KeysOf(_root).Distinct().Take(KeysMax)];

    private static IEnumerable<IndexedValue> KeysOf(PredicateNode node) =>
        node is AndOrNode both ? both.Parts.SelectMany(KeysOf) : node is IndexedNode leaf ? [leaf.Key] : [];

    /// <summary>Compiles a validated filter. Columns are looked up by field id; a missing one reads as null or the default value.</summary>
    public static ColumnPredicate Compile(FilterExpression filter) => new(filter);

    /// <summary>The number of 64-bit words in a bitmap of the rows.</summary>
    public static int WordsFor(int rows) => (int)((rows + 63L) >> 6);

    /// <summary>
    /// Evaluates the filter on the first <paramref name="rows"/> rows and writes one bit per row. The output must have exactly
    /// <see cref="WordsFor"/> words; its unused bits are cleared.
    /// </summary>
    public void Evaluate(ImmutableArray<Column> columns, int rows, Span<ulong> into, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(into.Length, WordsFor(rows));
        if (rows > 0)
        {
            _root.Evaluate(new ColumnBatch(columns, rows, cancellationToken), into);
        }
    }
}

/// <summary>The input of a predicate: the columns of consecutive rows.</summary>
internal readonly struct ColumnBatch(ImmutableArray<Column> columns, int rows, CancellationToken stop)
{
    // Caches the picked rows of each column, so that they are copied only once even if the filter uses a field several times.
    private readonly Column?[]? _pickedColumns;

    public CancellationToken Stop { get; } = stop;

    public int Rows { get; } = rows;

    public ulong Seed { get; init; }

    /// <summary>If set, its values replace the rows of the one field or path that the condition reads.</summary>
    public ValueDictionary? Dictionary { get; init; }

    /// <summary>The batch's offset in the segment.</summary>
    public int FirstRow { get; init; }

    /// <summary>Cached text index lookups, or null if there is no text index.</summary>
    public KnownWords? Words { get; init; }

    /// <summary>The positions of the rows to evaluate. If empty, the first <see cref="Rows"/> rows are evaluated.</summary>
    public ReadOnlyMemory<int> Picked
    {
        get;
        init => (field, _pickedColumns) = (value, value.IsEmpty ? null : new Column?[columns.Length]);
    }

    /// <summary>Converts a row number in this batch to a row number in the segment.</summary>
    public int NumberOf(int row) => FirstRow + (Picked.IsEmpty ? row : Picked.Span[row]);

    /// <summary>Returns the field's column, or null if the batch was written before the field was added.</summary>
    public Column? Find(Core.FieldId field)
    {
        for (int i = 0; i < columns.Length; i++)
        {
            if (columns[i].Field == field) return _pickedColumns is null ? columns[i] : _pickedColumns[i] ??= columns[i].Take(Picked.Span);
        }

        return null;
    }
}
