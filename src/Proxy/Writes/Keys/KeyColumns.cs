using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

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

    /// <summary>For each row, the key of <paramref name="second"/> if it is chosen, and otherwise that of the first column.</summary>
    public static Column Choose(Column first, Column second, Func<int, bool> isChosen) => ResultColumnGather.Pick(
        [first, second], [.. Enumerable.Range(0, first.Count).Select(row => new RowPick(isChosen(row) ? 1 : 0, row))]);
}
