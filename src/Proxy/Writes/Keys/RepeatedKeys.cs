using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Handles a request that has a key more than once (S17).</summary>
internal static class RepeatedKeys
{
    /// <summary>An upsert or an import names each row once.</summary>
    public static void RequireNone(string request, CollectionSchema schema, Column keys)
    {
        if (FindRepeats(keys) is [var (_, row), ..])
        {
            throw Rejection(request, schema, keys, row, "");
        }
    }

    /// <summary>
    /// For an insert: keeps the last of the rows that have the same key and scalars. Keys that hash the content repeat for equal texts,
    /// whose embeddings may still differ in their last bits.
    /// </summary>
    public static RowBatch Collapse(CollectionSchema schema, RowBatch rows)
    {
        var repeats = FindRepeats(rows.PrimaryKeyColumn);
        if (repeats.Count == 0)
        {
            return rows;
        }

        var scalars = rows.Columns.RemoveAll(column => schema.Find(column.Field)!.IsVector);
        foreach (var (earlier, row) in repeats)
        {
            if (scalars.FirstOrDefault(c => c.IsNull(row) != c.IsNull(earlier) || !c.HasSameValues(row, c, earlier, count: 1)) is { } other)
            {
                var detail = $", with different values of '{schema.Find(other.Field)!.Name}'";
                throw Rejection("insert", schema, rows.PrimaryKeyColumn, row, detail);
            }
        }

        return rows.Take([.. Enumerable.Range(0, rows.Count).Except(repeats.Select(repeat => repeat.Earlier))]);
    }

    private static List<(int Earlier, int Row)> FindRepeats(Column keys)
    {
        var repeats = new List<(int, int)>();
        var lastRows = new Dictionary<PrimaryKey, int>(keys.Count);
        for (var row = 0; row < keys.Count; row++)
        {
            var key = RowBatch.KeyOf(keys, row);
            if (!lastRows.TryAdd(key, row))
            {
                repeats.Add((lastRows[key], row));
                lastRows[key] = row;
            }
        }

        return repeats;
    }

    private static MiniMilvusException Rejection(string request, CollectionSchema schema, Column keys, int row, string detail) =>
        MiniMilvusException.Invalid($"{request}, row {row}: expected each primary key ('{schema.PrimaryKey.Name}') once, "
            + $"found {RowBatch.KeyOf(keys, row)} twice{detail}");
}
