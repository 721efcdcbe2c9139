using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Rows;

/// <summary>SparseFloatVector: the elements that are not zero, as <see cref="SparseVector"/> reads them.</summary>
public sealed class SparseVectorColumn(FieldId field, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid = null)
    : BytesColumn(field, DataType.SparseFloatVector, values, valid)
{
    public override FilterValueKind FilterKind => FilterValueKind.None;

    public override ReadOnlyMemory<byte> Filler => default;

    /// <summary>For a BM25 output that was just computed from a field with enable_match, that field's tokens. Copies omit them.</summary>
    internal AnalyzedTexts? Input { get; init; }

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
        for (var row = 0; row < Count; row++)
        {
            if (!IsNull(row) && SparseVector.Fault(At(row).Span) is { } fault)
            {
                throw MiniMilvusException.Invalid($"field '{field.Name}', row {row}: {fault}");
            }
        }
    }

    private protected override string Text(int row) =>
        FormattableString.Invariant($"a sparse vector of {SparseVector.CountOf(At(row).Span)}");

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid) =>
        new SparseVectorColumn(field, values, valid);

    private protected override ReadOnlyMemory<byte> Parse(string json) =>
        throw MiniMilvusException.Internal("a default value for a vector");
}
