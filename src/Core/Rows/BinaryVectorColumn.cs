using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>BinaryVector: eight bits a byte.</summary>
public sealed class BinaryVectorColumn(FieldId field, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid = null)
    : BytesColumn(field, DataType.BinaryVector, values, valid)
{
    public override FilterValueKind FilterKind => FilterValueKind.None;

    public override ReadOnlyMemory<byte> Filler => default;

    private protected override string Text(int row) => FormattableString.Invariant($"a vector of {8 * At(row).Length} bits");

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid) =>
        new BinaryVectorColumn(field, values, valid);

    private protected override ReadOnlyMemory<byte> Parse(string json) =>
        throw MiniMilvusException.Internal("a default value for a vector");
}
