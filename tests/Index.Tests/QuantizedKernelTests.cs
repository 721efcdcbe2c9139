using System.Runtime.Intrinsics;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Tests;

/// <summary>Each form that this processor has beside the plain one.</summary>
public sealed unsafe class QuantizedKernelTests
{
    [Theory, MemberData(nameof(Kernels.Wide), MemberType = typeof(Kernels))]
    public void Every_form_gives_what_the_plain_one_gives(InstructionSet form)
    {
        for (int seed = 0; seed < 60; seed++)
        {
            switch (form)
            {
                case InstructionSet.Avx512: Compare<Avx512Kernels>(seed); break;
                case InstructionSet.Avx2: Compare<Avx2Kernels>(seed); break;
                default: Compare<Vector128Kernels>(seed); break;
            }
        }
    }

    [Theory, MemberData(nameof(Kernels.Wide), MemberType = typeof(Kernels))]
    public void Keys_stay_sorted_and_the_last_one_falls_out(InstructionSet form)
    {
        var random = new Random(3);
        foreach (int count in new[] { 8, 16, 72 })
        {
            ulong[] expected = [.. Enumerable.Repeat(ulong.MaxValue, count)], found = [.. expected];
            for (int i = 0; i < 400; i++)
            {
                ulong key = (ulong)random.NextInt64(1, 1L << 40) | (i % 3 == 0 ? 1UL << 63 : 0);
                ulong[] before = [.. expected];
                expected = [.. expected.Append(key).Order().Take(count)];
                int place = form switch
                {
                    InstructionSet.Avx512 => Insert<Avx512Kernels>(found, key),
                    InstructionSet.Avx2 => Insert<Avx2Kernels>(found, key),
                    _ => Insert<Vector128Kernels>(found, key),
                };
                Assert.Equal(expected, found);
                Assert.Equal(before[..place], found[..place]);
            }
        }
    }

    private static int Insert<TKernels>(ulong[] keys, ulong key)
        where TKernels : struct, IGraphKernels
    {
        fixed (ulong* first = keys) return TKernels.Insert(first, keys.Length, key);
    }

    private static void Compare<TKernels>(int seed)
        where TKernels : struct, IGraphKernels
    {
        var random = new Random(seed);
        int padded = seed == 0 ? 32768 : 64 * random.Next(1, 20);
        var bytes = new byte[256 + (4 * padded)];
        random.NextBytes(bytes);
        fixed (byte* block = bytes, entries = new byte[4 * padded])
        {
            byte* a = block + 256, b = a + padded, c = b + padded, d = c + padded;
            fixed (sbyte* query = Extremes(random, padded))
            {
                Assert.Equal(ScalarKernels.Dot(a, query, padded), TKernels.Dot(a, query, padded));
                Assert.Equal(ScalarKernels.Dot4(a, b, c, d, query, padded), TKernels.Dot4(a, b, c, d, query, padded));
                Assert.Equal(ScalarKernels.MaskedSums((ulong*)a, (ulong*)b, (ulong*)c, (ulong*)d, query, padded),
                    TKernels.MaskedSums((ulong*)a, (ulong*)b, (ulong*)c, (ulong*)d, query, padded));
            }

            Data.Uniform(seed, 1, 64).CopyTo(new Span<float>(block, 64));
            fixed (float* values = Data.Uniform(seed, 1, padded))
            {
                ScanTable table = ScanTable.Fill(values, padded, entries);
                for (float limit = -8; limit < 8; limit += 0.5f)
                    Assert.Equal(ScalarKernels.EstimateRows(block, table, limit), TKernels.EstimateRows(block, table, limit));
            }
        }
    }

    private static sbyte[] Extremes(Random random, int length) =>
        [.. Enumerable.Range(0, length).Select(_ => (sbyte)(random.Next(3) == 0 ? random.Next(-127, 128) : 127))];
}
