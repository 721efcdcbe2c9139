using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Expressions;

/// <summary>Recognises filters that name their rows by primary key, so that deletes and gets need no scan.</summary>
internal static class PrimaryKeyFilter
{
    public static ImmutableArray<PrimaryKey>? TryGet(FilterExpression? filter, CollectionSchema schema) =>
        Equalities.AsList(filter) is { Operand: FieldOperand operand } list && operand.Field.Id == schema.PrimaryKey.Id
            ? Keys(list.Values)
            : null;

    /// <summary>The shortest list of keys outside of which no row matches. The filter may have further conditions.</summary>
    public static ImmutableArray<PrimaryKey>? TryGetCandidates(FilterExpression? filter, CollectionSchema schema) => filter is AndFilter all
        ? all.Parts.Select(part => TryGetCandidates(part, schema)).Where(keys => keys is not null).MinBy(keys => keys!.Value.Length)
        : TryGet(filter, schema);

    private static ImmutableArray<PrimaryKey>? Keys(ImmutableArray<FilterValue> values)
    {
        var seen = new HashSet<PrimaryKey>(values.Length);
        var keys = ImmutableArray.CreateBuilder<PrimaryKey>(values.Length);
        foreach (var value in values)
        {
            PrimaryKey key;
            switch (value.Kind)
            {
                case FilterValueKind.Int: key = new PrimaryKey(value.Int); break;
                case FilterValueKind.Text: key = new PrimaryKey(value.Text); break;
                default: return null;
            }

            if (seen.Add(key))
            {
                keys.Add(key);
            }
        }

        return keys.ToImmutable();
    }
}
