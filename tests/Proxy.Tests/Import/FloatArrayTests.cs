using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>The reader and the writer of float arrays agree with the runtime's, bit for bit and byte for byte.</summary>
public sealed class FloatArrayTests
{
    private const int Arrays = 2000;

    private static readonly string[] s_separators = [",", ", ", " ,\r\n\t"];
    private static readonly string[] s_numbers = ["0", "10", "-7", "-0.25", "100.001", "0.012345678901234567"];

    [Theory]
    [InlineData("R")]
    [InlineData("G9")]
    [InlineData("G17")]
    [InlineData("e18")]
    [InlineData("0.000")]
    public void Printed_numbers_are_read_as_the_runtime_reads_them(string format)
    {
        var random = new Random(1);
        for (var i = 0; i < Arrays; i++)
        {
            var numbers = Enumerable.Range(0, random.Next(1, 50))
                .Select(_ => (random.NextDouble() - 0.5) * Math.Pow(10, random.Next(-50, format == "0.000" ? 15 : 42)));
            AssertReads(random, numbers.Select(number => number.ToString(format, CultureInfo.InvariantCulture)));
        }
    }

    /// <summary>Parsing these as doubles and narrowing them rounds twice, which often gives the wrong float.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void Numbers_beside_the_midpoint_of_two_floats_are_rounded_correctly()
    {
        var random = new Random(2);
        for (var i = 0; i < Arrays * 10; i++)
        {
            var below = i % 2 == 0 ? random.NextSingle() : BitConverter.Int32BitsToSingle(random.Next(0x7F7F_FFFF));
            var midpoint = ((double)below + MathF.BitIncrement(below)) / 2;
            var format = i % 2 == 0 ? "F" : "e";
            var numbers = Enumerable.Range(7, 21).Select(digits => midpoint.ToString(format + digits, CultureInfo.InvariantCulture));
            AssertReads(random, numbers.Select(number => Regex.Replace(number, @"(?<=\.\d+?)0+(?=e|$)", "")));
        }
    }

    [Theory]
    [InlineData("16777217.000000000000")]
    [InlineData("1.67772170000000000000000000000000000000e7")]
    public void Tie_that_is_padded_with_zeros_is_rounded_to_even(string number) => Assert.Equal(
        BitConverter.GetBytes(16777216f), VectorText.Read(Encoding.UTF8.GetBytes($"[{number}]"), DataType.FloatVector, dim: 1));

    [Fact]
    public void Zeros_ties_and_the_limits_of_the_range_are_read_as_the_runtime_reads_them() => AssertReads(
        new Random(3),
        ["0", "-0", "0.0", "-0.0", "0e5", "-0.00000000000000000000", "0.00000000000000000001", "16777217", "16777217.0000000001",
         "99999999999999999", "1e39", "-1E+39", "3.4028235e38", "3.4028235677973366e38", "3.4028235677973367e38", "1e-45", "7e-46",
         "7.1e-46", "-1e-99", "1.17549435e-38"]);

    [Fact]
    public void Text_is_accepted_only_if_the_runtime_accepts_it()
    {
        const string Alphabet = "00112599--++..eE,,  ]][\"xn/:\n\0";
        var random = new Random(4);
        var accepted = 0;
        for (var i = 0; i < Arrays * 10; i++)
        {
            var numbers = Enumerable.Range(0, random.Next(2, 30)).Select(_ => s_numbers[random.Next(s_numbers.Length)]);
            var text = new StringBuilder($"[{string.Join(s_separators[random.Next(2)], numbers)}]");
            text.Insert(1, i % 2 == 0 ? "1.5e-7," : "").Append(",1,2");
            for (var edits = random.Next(1, 4); edits > 0; edits--)
            {
                var at = random.Next(text.Length);
                text.Remove(at, random.Next(2));
                text.Insert(at, Alphabet[random.Next(Alphabet.Length)].ToString(), random.Next(8) == 0 ? random.Next(40) : random.Next(2));
            }

            var json = Encoding.UTF8.GetBytes(text.ToString());
            if (FloatArrayReader.TryRead(json, [], out var count, out var length))
            {
                var expected = ReadByRuntime(json, out var expectedLength);
                Assert.Equal((expected.Count, expectedLength), (count, length));
            }

            if (FloatArrayReader.TryRead(json, new float[json.Length], out _, out _))
            {
                AssertReads(json);
                accepted++;
            }
        }

        Assert.InRange(accepted, Arrays, Arrays * 9);
    }

    [Fact]
    public void Array_field_keeps_a_number_that_is_too_long_for_the_reader()
    {
        var json = Encoding.UTF8.GetBytes($"[0.{new string('3', 40)},{string.Join(',', Enumerable.Repeat(1, 40))}]");
        var column = new ScalarField();

        ScalarText.Add(column, DataType.Array, DataType.Float, json);

        Assert.Equal(ReadByRuntime(json, out _), column.ArrayData.Data[0].FloatData.Data.ToList());
    }

    [Fact]
    public void Truncated_array_is_not_accepted()
    {
        var json = "[ -0.012345678901234567e-10 , 25 ]"u8;
        for (var length = 0; length < json.Length; length++)
        {
            Assert.False(FloatArrayReader.TryRead(json[..length], new float[2], out _, out _));
        }
    }

    [Fact]
    public void Floats_are_written_as_the_runtime_writes_them_and_read_back()
    {
        var random = new Random(5);
        for (var i = 0; i < Arrays; i++)
        {
            AssertWrites([.. Enumerable.Range(0, random.Next(200)).Select(_ => random.Next(4) switch
            {
                0 => BitConverter.Int32BitsToSingle(random.Next(0x7F80_0000)),
                1 => (float)(random.Next(-9999, 9999) * Math.Pow(10, random.Next(-9, 6))),
                2 => MathF.ScaleB(random.Next(-1 << 24, 1 << 24) >> random.Next(24), -random.Next(40)),
                _ => random.NextSingle() - 0.5f,
            })]);
        }
    }

    [Fact]
    public void Floats_around_powers_of_two_and_ten_are_written_as_the_runtime_writes_them()
    {
        var powers = Enumerable.Range(-149, 277).Select(e => MathF.ScaleB(1, e))
            .Concat(Enumerable.Range(-45, 84).Select(e => (float)Math.Pow(10, e)));
        foreach (var power in powers)
        {
            AssertWrites([MathF.BitDecrement(power), power, MathF.BitIncrement(power), -power, -0f, float.MinValue]);
        }
    }

    [Theory]
    [InlineData(float.NaN)]
    [InlineData(float.NegativeInfinity)]
    public void Float_that_is_not_finite_is_not_written(float value) =>
        Assert.Throws<ArgumentException>(() => Written(json => FloatArrayWriter.Write(json, [value])));

    /// <summary>The runtime's format "e" pads an exponent to three digits, which JSON writers do not.</summary>
    private static void AssertReads(Random random, IEnumerable<string> numbers)
    {
        var text = string.Join(s_separators[random.Next(s_separators.Length)], numbers)
            .Replace("e+0", "e+", StringComparison.Ordinal).Replace("e-0", "e-", StringComparison.Ordinal);
        AssertReads(Encoding.UTF8.GetBytes($"[{text}]{new string('7', random.Next(60))}"));
    }

    private static List<float> ReadByRuntime(byte[] json, out int length)
    {
        var expected = new List<float>();
        var reader = JsonText.Begin(json);
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            expected.Add(reader.GetSingle());
        }

        length = (int)reader.BytesConsumed;
        return expected;
    }

    private static void AssertReads(byte[] json)
    {
        var expected = ReadByRuntime(json, out var expectedLength);
        var values = new float[expected.Count];
        Assert.True(FloatArrayReader.TryRead(json, values, out var count, out var length), Encoding.UTF8.GetString(json));
        Assert.Equal((expected.Count, expectedLength), (count, length));
        Assert.Equal(Bits(expected), Bits(values));

        Assert.True(FloatArrayReader.TryRead(json, [], out var checkedCount, out var checkedLength));
        Assert.Equal((count, length), (checkedCount, checkedLength));
    }

    private static void AssertWrites(float[] values)
    {
        var expected = Written(json =>
        {
            json.WriteStartArray();
            Array.ForEach(values, json.WriteNumberValue);
            json.WriteEndArray();
        });

        var text = Written(json => FloatArrayWriter.Write(json, values));

        Assert.Equal(expected, text);
        var read = new float[values.Length];
        Assert.Equal(values.Length > 0, FloatArrayReader.TryRead(Encoding.UTF8.GetBytes(text), read, out _, out _));
        Assert.Equal(Bits(values), Bits(read));
    }

    private static int[] Bits(IEnumerable<float> values) => [.. values.Select(BitConverter.SingleToInt32Bits)];

    private static string Written(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            write(json);
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }
}
