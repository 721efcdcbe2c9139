using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>Converts vector columns to and from the wire, where the non-null dense vectors of a column are concatenated.</summary>
internal static class VectorColumns
{
    /// <summary>Concatenates vectors, which must all have the same <paramref name="length"/>.</summary>
    public static ByteString Pack<T>(string? fieldName, IReadOnlyList<ReadOnlyMemory<T>> vectors, out int length)
        where T : unmanaged
    {
        length = vectors.Count == 0 ? 0 : vectors[0].Length;
        var bytes = new byte[checked(vectors.Count * length * Unsafe.SizeOf<T>())];
        var elements = MemoryMarshal.Cast<byte, T>(bytes.AsSpan());
        for (var i = 0; i < vectors.Count; i++)
        {
            if (vectors[i].Length != length)
            {
                throw new InvalidOperationException($"Column {fieldName} mixes vectors of length {length} and {vectors[i].Length}.");
            }
            vectors[i].Span.CopyTo(elements[(i * length)..]);
        }
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }

    public static FieldData FromWire(Wire.FieldData wire)
    {
        var (name, id, isValid, vectors) = (wire.FieldName, wire.FieldId, wire.ValidData, wire.Vectors);
        var dimension = checked((int)vectors.Dim);
        return vectors.DataCase switch
        {
            Wire.VectorField.DataOneofCase.FloatVector => Floats(wire),
            Wire.VectorField.DataOneofCase.Float16Vector =>
                new Float16VectorFieldData(name, Unpack<Half>(vectors.Float16Vector, dimension)) { FieldId = id, IsValid = isValid },
            Wire.VectorField.DataOneofCase.Bfloat16Vector =>
                new BFloat16VectorFieldData(name, Unpack<BFloat16>(vectors.Bfloat16Vector, dimension)) { FieldId = id, IsValid = isValid },
            Wire.VectorField.DataOneofCase.Int8Vector =>
                new Int8VectorFieldData(name, Unpack<sbyte>(vectors.Int8Vector, dimension)) { FieldId = id, IsValid = isValid },
            Wire.VectorField.DataOneofCase.BinaryVector =>
                new BinaryVectorFieldData(name, Unpack<byte>(vectors.BinaryVector, dimension / 8)) { FieldId = id, IsValid = isValid },
            Wire.VectorField.DataOneofCase.SparseFloatVector =>
                new SparseFloatVectorFieldData(name, Sparse(vectors.SparseFloatVector)) { FieldId = id, IsValid = isValid },
            _ => throw new NotSupportedException($"Field {name} holds {vectors.DataCase}, which this client does not read."),
        };

        IReadOnlyList<ReadOnlyMemory<T>> Unpack<T>(ByteString bytes, int length)
            where T : unmanaged
        {
            ReadOnlyMemory<T> all = MemoryMarshal.Cast<byte, T>(bytes.Span).ToArray();
            var rows = Enumerable.Range(0, all.IsEmpty ? 0 : all.Length / length).Select(i => all.Slice(i * length, length));
            return NullableRows.Spread([.. rows], isValid, default);
        }

        IReadOnlyList<MilvusSparseVector<float>> Sparse(Wire.SparseFloatArray sparse) => NullableRows.Spread(
            [.. sparse.Contents.Select(c => MilvusSparseVector<float>.FromBytes(c.Span))], isValid, new MilvusSparseVector<float>([], []));
    }

    private static FloatVectorFieldData Floats(Wire.FieldData wire)
    {
        var flat = new float[wire.Vectors.FloatVector.Data.Count];
        wire.Vectors.FloatVector.Data.CopyTo(flat, 0);
        var all = new FloatVectorFieldData(wire.FieldName, flat, checked((int)wire.Vectors.Dim)) { FieldId = wire.FieldId };
        return wire.ValidData.Contains(false)
            ? new(wire.FieldName, NullableRows.Spread(all.Data, wire.ValidData, default), wire.ValidData) { FieldId = wire.FieldId }
            : all;
    }
}
