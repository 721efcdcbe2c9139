using System.Numerics;
using System.Runtime.CompilerServices;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>Scans the int8 vectors of all allowed rows, reading a quarter of the bytes of an exact scan.</summary>
internal readonly unsafe struct CodedScan<TKernels>(in QuantizedRecords records, in QuantizedQuery query, QuantizedScratch scratch)
    where TKernels : struct, IGraphKernels
{
    private const int BatchRows = 4;

    /// <summary>How many rows ahead the scan prefetches.</summary>
    private const int PrefetchRows = 12;

    private const int BlockRows = 512;

    private readonly QuantizedRecords _records = records;
    private readonly QuantizedQuery _query = query;

    /// <summary>Finds the nearest rows and writes them to <see cref="QuantizedScratch.Beam"/>, nearest first.</summary>
    /// <param name="allowed">The rows that pass the filter; null if there is no filter.</param>
    /// <param name="limit">The exclusive row limit.</param>
    /// <param name="width">The number of rows to keep, a multiple of 8.</param>
    /// <param name="k">If positive, rows are skipped whose sign bits put them outside the beam and well beyond the k-th row.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Run(BitSet? allowed, int limit, int width, int k)
    {
        int* rows = stackalloc int[BlockRows + 64];
        int end = allowed is null ? limit : Math.Min(limit, allowed.Length), found = 0;
        for (int word = 0; word << 6 < end; word++)
        {
            for (ulong bits = allowed?.WordWithin(word, 0, end) ?? BitSet.RangeMask(word, 0, end); bits != 0; bits &= bits - 1)
                rows[found++] = (word << 6) + BitOperations.TrailingZeroCount(bits);
            if (found < BlockRows) continue;
            ComputeDistances(rows, k > 0 ? Preselect(rows, found, width, k) : found, width);
            found = 0;
        }

        ComputeDistances(rows, k > 0 ? Preselect(rows, found, width, k) : found, width);
    }

    /// <summary>Moves the promising rows to the front, and returns their count.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int Preselect(int* rows, int count, int width, int k)
    {
        const int GroupRows = 16;
        int* group = stackalloc int[GroupRows + BatchRows];
        (ulong last, int kept) = (scratch.Beam[width - 1], 0);
        if (last == BeamKey.None) return count;
        for (int first = 0, ahead = 0; first < count; first += GroupRows)
        {
            for (; ahead < Math.Min(count, first + (3 * GroupRows)); ahead++) _records.PrefetchSigns(rows[ahead]);
            int size = Math.Min(GroupRows, count - first);
            for (int i = 0; i < size; i++) group[i] = rows[first + i];
            kept += _query.Preselect<TKernels>(group, size, _records, last, scratch.Beam[k - 1], rows + kept);
        }

        return kept;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void ComputeDistances(int* rows, int count, int width)
    {
        ulong* beam = scratch.Beam, keys = stackalloc ulong[BatchRows];
        _records.Verifier?.VerifyAscendingCodes(rows, count);
        for (int i = 0; i < Math.Min(count, PrefetchRows); i++) _records.PrefetchCode(rows[i]);
        int row = 0;
        for (; row <= count - BatchRows; row += BatchRows)
        {
            for (int ahead = row + PrefetchRows; ahead < Math.Min(count, row + PrefetchRows + BatchRows); ahead++)
                _records.PrefetchCode(rows[ahead]);
            _query.DistancesTo4<TKernels>(rows + row, _records, keys);
            for (int i = 0; i < BatchRows; i++)
            {
                if (keys[i] < beam[width - 1]) TKernels.Insert(beam, width, keys[i]);
            }
        }

        for (; row < count; row++)
        {
            ulong key = BeamKey.Of(_query.DistanceTo<TKernels>(rows[row], _records), rows[row]);
            if (key < beam[width - 1]) TKernels.Insert(beam, width, key);
        }
    }
}
