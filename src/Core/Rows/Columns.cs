using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>Columns and batches put together.</summary>
public static class Columns
{
    /// <summary>Rows that are older than the field have its default value.</summary>
    internal static Column FindOrDefault(RowBatch rows, FieldSchema field) =>
        rows.Find(field.Id) ?? ColumnTypes.Of(field).NewDefault(field, rows.Count);

    /// <summary>One column after the other. All have the same field and type, but vectors may differ in width.</summary>
    public static Column Concat(IReadOnlyList<Column> parts)
    {
        if (parts.OfType<NarrowVectorColumn>().FirstOrDefault() is { } narrow)
        {
            // Rows that were stored before cluster version 2 are floats. They are narrowed if any other part is narrow.
            parts = [.. parts.Select(p => p is FloatVectorColumn floats ? NarrowVectorColumn.Of(floats, narrow.Type) : p)];
        }

        var count = parts.Sum(p => p.Count);
        return parts[0].Concat(parts, count, Valid(parts, count));
    }

    /// <summary>Batches one after the other. All have the same fields.</summary>
    public static RowBatch Concat(IReadOnlyList<RowBatch> batches)
    {
        var first = batches[0];
        if (batches.Count == 1)
        {
            return first;
        }

        var columns = ImmutableArray.CreateBuilder<Column>(first.Columns.Length);
        foreach (var column in first.Columns)
        {
            columns.Add(Concat([.. batches.Select(b => Same(b, column, first))]));
        }

        return new RowBatch(first.PrimaryKeyColumn.Field, columns.MoveToImmutable());
    }

    /// <summary>Batches of several versions of a schema, one after the other: rows that are older than a field have null there.</summary>
    public static RowBatch ConcatVersions(IReadOnlyList<RowBatch> batches)
    {
        var all = batches.SelectMany(b => b.Columns).DistinctBy(c => c.Field).ToList();
        return Concat([.. batches.Select(batch => batch.Columns.Length == all.Count
            ? batch
            : new RowBatch(batch.PrimaryKeyColumn.Field, [.. all.Select(c => batch.Find(c.Field) ?? Nulls(c, batch.Count))]))]);
    }

    /// <summary>A column of the same field without a value.</summary>
    public static Column Nulls(Column like, int rows)
    {
        var builder = like.NewBuilder(rows);
        for (var row = 0; row < rows; row++)
        {
            builder.Set(row, null, 0);
        }

        return builder.Build();
    }

    private static Column Same(RowBatch batch, Column expected, RowBatch first) =>
        batch.Columns.Length == first.Columns.Length && batch.Find(expected.Field) is { } found
        && ColumnTypes.KeptAs(found.Type) == ColumnTypes.KeptAs(expected.Type)
            ? found
            : throw MiniMilvusException.Internal(
                $"field {expected.Field}: expected {expected.GetType().Name} among {first.Columns.Length} columns in every batch");

    private static bool[]? Valid(IReadOnlyList<Column> parts, int count)
    {
        if (parts.All(p => p.Valid is null))
        {
            return null;
        }

        var valid = new bool[count];
        var at = 0;
        foreach (var part in parts)
        {
            var to = valid.AsSpan(at, part.Count);
            if (part.Valid is { } from)
            {
                from.AsSpan(0, part.Count).CopyTo(to);
            }
            else
            {
                to.Fill(true);
            }

            at += part.Count;
        }

        return valid;
    }
}
