using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Vectors;

/// <summary>
/// Computes distances from a prepared query to rows, and between rows. For cosine, the query is normalized and each dot product is
/// multiplied by the row's inverse norm, which avoids a second pass or a normalized copy. Scans and graphs share this code, so their
/// distances are bit-identical.
/// </summary>
internal readonly ref struct Scorer<TRows, TMetric>
    where TRows : struct, IRowView, allows ref struct
    where TMetric : struct, IMetric
{
    private const int PrefetchBytesMax = 512;
    private readonly TRows _rows;
    private readonly ReadOnlySpan<float> _inverseNorms;
    private readonly ref readonly float _query;
    private readonly int _dimension;

    public Scorer(TRows rows, ReadOnlySpan<float> inverseNorms, ref readonly float preparedQuery, int dimension)
    {
        _rows = rows;
        _inverseNorms = inverseNorms;
        _query = ref preparedQuery;
        _dimension = dimension;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float ToRow(int row)
    {
        float distance = FloatSums<TMetric>.Distance(in _query, in _rows.At(row, 0), _dimension);
        return TMetric.UsesNorms ? distance * _inverseNorms[row] : distance;
    }

    /// <summary>Four distances, bit-identical to <see cref="ToRow"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Vector128<float> ToRows(int a, int b, int c, int d)
    {
        Vector128<float> distances =
            FourRows<TMetric>.Distances(in _query, in _rows.At(a, 0), in _rows.At(b, 1), in _rows.At(c, 2), in _rows.At(d, 3), _dimension);
        return TMetric.UsesNorms
            ? distances * Vector128.Create(_inverseNorms[a], _inverseNorms[b], _inverseNorms[c], _inverseNorms[d])
            : distances;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float Between(int a, int b)
    {
        float distance = FloatSums<TMetric>.Distance(in _rows.At(a, 0), in _rows.At(b, 1), _dimension);
        return TMetric.UsesNorms ? distance * _inverseNorms[a] * _inverseNorms[b] : distance;
    }

    public bool AreEqual(int a, int b) => MemoryMarshal.CreateReadOnlySpan(in _rows.At(a, 0), _dimension)
        .SequenceEqual(MemoryMarshal.CreateReadOnlySpan(in _rows.At(b, 1), _dimension));

    /// <summary>Prefetches the start of a row. This is only a hint, so the memory need not be pinned.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public unsafe void Prefetch(int row)
    {
        if (!Sse.IsSupported) return;
        ReadOnlySpan<byte> stored = _rows.Stored(row);
        byte* address = (byte*)Unsafe.AsPointer(ref MemoryMarshal.GetReference(stored));
        int bytes = Math.Min(stored.Length, PrefetchBytesMax);
        for (int offset = 0; offset < bytes; offset += 64) Sse.Prefetch0(address + offset);
    }
}
