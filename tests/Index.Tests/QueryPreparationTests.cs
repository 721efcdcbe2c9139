using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Scan;
using Xunit;

namespace MiniMilvus.Index.Tests;

public sealed unsafe class QueryPreparationTests
{
    [Theory, InlineData(64), InlineData(384), InlineData(1024)]
    public void A_table_has_the_sums_of_each_four_values_under_all_signs(int coded)
    {
        float[] values = Values(coded);
        var entries = new byte[4 * coded];
        fixed (float* v = values)
        fixed (byte* e = entries)
        {
            ScanTable table = ScanTable.Fill(v, coded, e);
            for (int group = 0; group < coded / 4; group++)
            {
                for (int signs = 0; signs < 16; signs++)
                {
                    double sum = 0, size = 0;
                    for (int i = 0; i < 4; i++)
                    {
                        sum += (signs >> i & 1) != 0 ? v[(4 * group) + i] : -v[(4 * group) + i];
                        size += Math.Abs(v[(4 * group) + i]);
                    }

                    Assert.InRange((e[(16 * group) + signs] * table.Step) - size, sum - (0.51 * table.Step), sum + (0.51 * table.Step));
                }
            }

            Assert.Equal(-values.Sum(Math.Abs), table.Offset, 0.01f);
        }
    }

    /// <summary>Else a graph would answer otherwise on another machine.</summary>
    [Theory, InlineData(64), InlineData(384), InlineData(768)]
    [Trait("Speed", "Slow"), Trait("Processor", "AVX-512")]
    public void Wide_registers_prepare_a_query_to_the_bit_as_narrow_ones_do(int padded)
    {
        Assert.SkipUnless(Avx512F.IsSupported, "requires a processor with AVX-512");
        float[] values = Values(padded), other = [.. values];
        sbyte[] codes = new sbyte[padded], otherCodes = new sbyte[padded];
        byte[] entries = new byte[4 * padded], otherEntries = new byte[4 * padded];
        var rotation = new RandomRotation(padded, 7);
        fixed (float* v = values, w = other)
        fixed (sbyte* c = codes, d = otherCodes)
        fixed (byte* e = entries, f = otherEntries)
        {
            rotation.Apply(v, useAvx512: true);
            rotation.Apply(w, useAvx512: false);
            Assert.Equal(Int8Encoder.Round(v, padded, c, useAvx512: true), Int8Encoder.Round(w, padded, d, useAvx512: false));
            ScanTable.Fill(v, padded, e, useAvx512: true);
            ScanTable.Fill(w, padded, f, useAvx512: false);
        }

        Assert.Equal(other, values);
        Assert.Equal(otherCodes, codes);
        Assert.Equal(otherEntries, entries);
    }

    private static float[] Values(int count)
    {
        var random = new Random(count);
        return [.. Enumerable.Range(0, count).Select(_ => (float)Math.Pow((2 * random.NextDouble()) - 1, 3))];
    }
}
