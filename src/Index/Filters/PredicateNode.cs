using System.Buffers;
using System.Collections.Immutable;
using System.Numerics.Tensors;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// A node of a compiled filter. Evaluating it overwrites the whole output bitmap: the bits of matching rows are set, and all others,
/// including those past the last row, are cleared.
/// </summary>
internal abstract class PredicateNode
{
    /// <summary>Whether each row is decoded and tested separately, which costs many times as much as a columnar comparison.</summary>
    public virtual bool IsRowWise => false;

    public abstract void Evaluate(in ColumnBatch batch, Span<ulong> into);

    protected static void SetAll(Span<ulong> into, int rows)
    {
        into.Fill(ulong.MaxValue);
        ClearUnusedBits(into, rows);
    }

    /// <summary>
    /// Inverts the rows' bits if the condition is negated, then clears the bits of null rows, which match in neither case.
    /// </summary>
    protected static void ApplyNegationAndNulls(Span<ulong> into, int rows, bool isNegated, bool[]? valid)
    {
        if (isNegated)
        {
            TensorPrimitives.OnesComplement<ulong>(into, into);
            ClearUnusedBits(into, rows);
        }

        for (int row = 0; valid is not null && row < rows; row++)
        {
            if (!valid[row]) into[row >> 6] &= ~(1UL << row);
        }
    }

    private static void ClearUnusedBits(Span<ulong> into, int rows)
    {
        if ((rows & 63) != 0) into[^1] &= ulong.MaxValue >> (64 - (rows & 63));
    }
}

internal sealed class ConstantNode(bool value) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        if (value) SetAll(into, batch.Rows);
        else into.Clear();
    }
}

/// <summary>Combines conditions with AND or OR. AND skips the remaining conditions once no row matches.</summary>
internal sealed class AndOrNode(ImmutableArray<PredicateNode> parts, bool isAnd) : PredicateNode
{
    public ImmutableArray<PredicateNode> Parts => parts;

    public bool IsAnd => isAnd;

    public override bool IsRowWise => parts.Any(part => part.IsRowWise);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        parts[0].Evaluate(batch, into);
        ulong[] rented = ArrayPool<ulong>.Shared.Rent(into.Length);
        Span<ulong> partBits = rented.AsSpan(0, into.Length);
        for (int i = 1; i < parts.Length && (!isAnd || into.ContainsAnyExcept(0UL)); i++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            parts[i].Evaluate(batch, partBits);
            if (isAnd) TensorPrimitives.BitwiseAnd<ulong>(into, partBits, into);
            else TensorPrimitives.BitwiseOr<ulong>(into, partBits, into);
        }

        ArrayPool<ulong>.Shared.Return(rented);
    }
}

/// <summary>Evaluates IS NULL on a schema field, or IS NOT NULL if negated.</summary>
internal sealed class FieldNullNode(Core.FieldId field, bool isNegated) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        Column? column = batch.Find(field);
        if (column is null)
        {
            if (isNegated) into.Clear();
            else SetAll(into, batch.Rows);
            return;
        }

        // Compute IS NOT NULL, then invert it for IS NULL.
        SetAll(into, batch.Rows);
        ApplyNegationAndNulls(into, batch.Rows, isNegated: false, column.Valid);
        if (!isNegated) ApplyNegationAndNulls(into, batch.Rows, isNegated: true, valid: null);
    }
}
