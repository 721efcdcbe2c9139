using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Converts between the forms of a list of primary keys.</summary>
internal static class KeyColumns
{
    public static IEnumerable<PrimaryKey> KeysOf(Column keys) => Enumerable.Range(0, keys.Count).Select(row => RowBatch.KeyOf(keys, row));

    public static Column Of(FieldSchema field, IEnumerable<PrimaryKey> keys) => field.Type == DataType.VarChar
        ? new StringColumn(field.Id, keys.Select(key => key.ToString()).ToArray())
        : new ScalarColumn<long>(field.Id, field.Type, keys.Select(key => key.Number).ToArray());

    public static FilterExpression FilterOf(FieldSchema field, IEnumerable<PrimaryKey> keys) => new InFilter(
        new FieldOperand(field), [.. keys.Select(key => key.Text is null ? FilterValue.Of(key.Number) : FilterValue.Of(key.Text))]);

    /// <param name="request">The kind of request, for the message.</param>
    public static void RequireDistinct(string request, FieldSchema field, Column keys)
    {
        var seen = new HashSet<PrimaryKey>(keys.Count);
        for (var row = 0; row < keys.Count; row++)
        {
            var key = RowBatch.KeyOf(keys, row);
            if (!seen.Add(key))
            {
                throw MiniMilvusException.Invalid(
                    $"{request}, row {row}: expected each primary key ('{field.Name}') once, found {key} twice");
            }
        }
    }
}
