using System.Numerics;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>A column of bfloat16 vectors.</summary>
public sealed class BFloat16VectorFieldData : FieldData<ReadOnlyMemory<BFloat16>>
{
    internal BFloat16VectorFieldData(string? fieldName, IReadOnlyList<ReadOnlyMemory<BFloat16>> data)
        : base(fieldName, data, MilvusDataType.BFloat16Vector, isDynamic: false)
    {
    }

    private protected override void WriteValues(Wire.FieldData wire, IReadOnlyList<ReadOnlyMemory<BFloat16>> values) =>
        wire.Vectors = new() { Bfloat16Vector = VectorColumns.Pack(FieldName, values, out var dimension), Dim = dimension };
}
