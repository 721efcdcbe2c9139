using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using System.Text;

namespace MiniMilvus.Index.Filters;

/// <summary>A list of primary keys, which a segment looks up in its key index unless it has fewer rows to test.</summary>
/// <param name="compileScan">Compiles the test of rows. Its hash set is built only if a segment needs it.</param>
internal sealed class KeyListNode(Column keys, bool isNegated, Func<PredicateNode> compileScan) : PredicateNode
{
    /// <summary>Looking up one key costs as much as testing this many rows.</summary>
    private const int TestsPerNumber = 4, TestsPerText = 8;

    private PredicateNode? _scan;

    /// <summary>A key may be listed more than once.</summary>
    public Column Keys => keys;

    public bool IsNegated => isNegated;

    /// <summary>The cost of the lookups in one segment, in rows tested.</summary>
    public long LookupCost => (long)keys.Count * (keys is StringColumn ? TestsPerText : TestsPerNumber);

    /// <summary>Null unless the condition lists values of the primary key's type.</summary>
    public static KeyListNode? Of(FilterExpression filter, bool isNegated, Func<FilterExpression, bool, PredicateNode> compileScan)
    {
        if (Equalities.AsList(filter) is not { Operand: FieldOperand { Field: { IsPrimaryKey: true } key } } list)
        {
            return null;
        }

        Column? keys = key.Type == DataType.Int64 ? NumbersOf(key, list.Values) : TextsOf(key, list.Values);
        return keys is null ? null : new KeyListNode(keys, isNegated, () => compileScan(filter, isNegated));
    }

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into) => (_scan ??= compileScan()).Evaluate(batch, into);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ScalarColumn<long>? NumbersOf(FieldSchema key, ImmutableArray<FilterValue> values)
    {
        var numbers = new long[values.Length];
        for (int i = 0; i < numbers.Length; i++)
        {
            if (values[i].Kind != FilterValueKind.Int)
            {
                return null;
            }

            numbers[i] = values[i].Int;
        }

        return new ScalarColumn<long>(key.Id, key.Type, numbers);
    }

    private static Column TextsOf(FieldSchema key, ImmutableArray<FilterValue> values) =>
        new StringColumn(key.Id, values.Select(value => value.Text).Where(CanBeStored).ToArray()).Pack();

    /// <summary>An escape can spell half of a surrogate pair, which UTF-8 cannot represent.</summary>
    private static bool CanBeStored(string text) =>
        !text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF') || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;
}
