using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// RaBitQ (Gao and Long 2024). After a random rotation, the residual r of a vector from its centroid is reduced to its signs s and the
/// scale ‖r‖² / ‖r‖₁. For any v, scale × s·v is an unbiased estimate of r·v.
/// </summary>
internal sealed class ResidualCode(ColdLayout layout)
{
    public const int PrefixBytes = 12;
    private const ulong RotationSeed = 1;
    private readonly RandomRotation _rotation = new(layout.Bits, RotationSeed);

    /// <summary>The Euclidean norm, even if its square overflows.</summary>
    public static float Norm(ReadOnlySpan<float> vector) => InnerProduct.InverseNorm(vector) is > 0 and var inverse ? 1 / inverse : 0;

    /// <summary>Multiplies a vector by a factor, pads it and rotates it.</summary>
    public unsafe void Rotate(ReadOnlySpan<float> vector, float factor, Span<float> rotated)
    {
        TensorPrimitives.Multiply(vector, factor, rotated);
        rotated[vector.Length..layout.Bits].Clear();
        fixed (float* values = rotated) _rotation.Apply(values);
    }

    public void Encode(int row, ReadOnlySpan<float> residual, ReadOnlySpan<float> centroid, Span<byte> record)
    {
        float norm = Norm(residual);
        float scale = norm > 0 ? norm * (norm / TensorPrimitives.SumOfMagnitudes(residual)) : 0;
        float term = layout.Space.Metric == MetricType.L2 ? norm * norm : InnerProduct.Compute(residual, centroid);
        MemoryMarshal.Write(record, new Prefix(row, scale, term));
        for (int i = 0; i < residual.Length; i += 8)
            record[PrefixBytes + (i / 8)] = (byte)~Vector256.Create(residual[i..]).ExtractMostSignificantBits();
    }

    /// <summary>The fields before a record's sign bits. Term is ‖r‖² for L2, and r·centroid otherwise.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct Prefix(int Row, float Scale, float Term);
}
