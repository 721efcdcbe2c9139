using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// Enforces <c>partitionkey.isolation</c>: the filter of a search or a replacement must select one value of the partition key. As in
/// Milvus, queries and deletes are exempt, because clients get, count and delete rows by primary key alone.
/// </summary>
internal static class TenantIsolation
{
    /// <summary>Says that the partition key is a value that changes, such as a status, and no tenant (S21).</summary>
    public const string MovesProperty = "minimilvus.partitionkey.mutable";

    private const string Property = "partitionkey.isolation";

    public static bool AllowsMoves(CollectionRecord collection) =>
        bool.TryParse(collection.Properties.GetValueOrDefault(MovesProperty), out var allows) && allows;

    /// <summary>The values of the partition key that a filter selects with <c>==</c> or <c>in</c>.</summary>
    public static IEnumerable<PrimaryKey> TenantsNamedBy(FilterExpression filter) => filter switch
    {
        AndFilter all => all.Parts.SelectMany(TenantsNamedBy),
        OrFilter any => any.Parts.SelectMany(TenantsNamedBy),
        CompareFilter { Operator: CompareOperator.Equal, Right: ConstantOperand c } equality => TenantsIn(equality.Left, [c.Value]),
        CompareFilter { Operator: CompareOperator.Equal, Left: ConstantOperand c } equality => TenantsIn(equality.Right, [c.Value]),
        InFilter list => TenantsIn(list.Operand, list.Values),
        _ => [],
    };

    public static void Check(CollectionRecord collection, FilterExpression? filter)
    {
        if (collection.Schema.PartitionKey is not { } key
            || !bool.TryParse(collection.Properties.GetValueOrDefault(Property), out var isIsolated) || !isIsolated)
        {
            return;
        }

        var conditions = Conjuncts(filter).Where(UsesKey).ToList();
        if (conditions.Count == 0)
        {
            throw MiniMilvusException.Invalid($"partition key not found in expr: collection '{collection.Name}' has {Property}; "
                + $"expected a filter with {key.Name} == VALUE");
        }

        if (!conditions.TrueForAll(IsEquality))
        {
            throw MiniMilvusException.Invalid($"partition key isolation does not support this filter on collection '{collection.Name}': "
                + $"expected {key.Name} == VALUE, joined to other conditions with 'and', found another condition on {key.Name}");
        }
    }

    private static IEnumerable<PrimaryKey> TenantsIn(FilterOperand operand, IEnumerable<FilterValue> values) => values
        .Where(value => IsKey(operand) && value.Kind is FilterValueKind.Int or FilterValueKind.Text)
        .Select(value => value.Kind == FilterValueKind.Text ? new PrimaryKey(value.Text) : new PrimaryKey(value.Int));

    private static IEnumerable<FilterExpression> Conjuncts(FilterExpression? filter) => filter switch
    {
        null => [],
        AndFilter all => all.Parts.SelectMany(Conjuncts),
        _ => [filter],
    };

    private static bool IsEquality(FilterExpression filter) => filter
        is CompareFilter { Operator: CompareOperator.Equal, Left: FieldOperand, Right: ConstantOperand }
        or CompareFilter { Operator: CompareOperator.Equal, Left: ConstantOperand, Right: FieldOperand };

    private static bool UsesKey(FilterExpression filter) => filter switch
    {
        AndFilter all => all.Parts.Any(UsesKey),
        OrFilter any => any.Parts.Any(UsesKey),
        NotFilter negation => UsesKey(negation.Inner),
        CompareFilter comparison => IsKey(comparison.Left) || IsKey(comparison.Right),
        InFilter list => IsKey(list.Operand),
        LikeFilter like => IsKey(like.Operand),
        _ => false,
    };

    private static bool IsKey(FilterOperand operand) => operand is FieldOperand { Field.IsPartitionKey: true };
}
