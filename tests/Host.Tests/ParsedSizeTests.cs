using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

public sealed class ParsedSizeTests
{
    private const int Count = 100_000;

    [Theory]
    [InlineData("integers")]
    [InlineData("floats")]
    [InlineData("short strings")]
    [InlineData("long strings")]
    [InlineData("documents")]
    [InlineData("arrays")]
    public void Size_is_close_to_what_parsing_allocates(string kind)
    {
        var bytes = ColumnOf(kind).ToByteArray();
        var before = GC.GetAllocatedBytesForCurrentThread();
        _ = ScalarField.Parser.ParseFrom(bytes);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.InRange(SizeOf(bytes, bytes.Length), allocated / 2, 2 * allocated);
    }

    [Fact]
    public void Damaged_message_counts_as_far_as_it_can_be_parsed()
    {
        var bytes = ColumnOf("short strings").ToByteArray();
        Assert.InRange(SizeOf(bytes[..(bytes.Length / 2)], bytes.Length) / (double)SizeOf(bytes, bytes.Length), 0.49, 0.51);
    }

    private static long SizeOf(byte[] bytes, int length) => ParsedSize.Of(new MemoryStream(bytes), length, ScalarField.Descriptor).Bytes;

    private static ScalarField ColumnOf(string kind) => kind switch
    {
        "integers" => new() { LongData = new() { Data = { new long[Count] } } },
        "floats" => new() { FloatData = new() { Data = { new float[Count] } } },
        "short strings" => new() { StringData = new() { Data = { Enumerable.Repeat("a", Count) } } },
        "long strings" => new() { StringData = new() { Data = { Enumerable.Repeat(new string('a', 20_000), 100) } } },
        "documents" => new() { JsonData = new() { Data = { Enumerable.Repeat(ByteString.CopyFromUtf8("{}"), Count) } } },
        _ => new() { ArrayData = new() { Data = { Enumerable.Repeat(new ScalarField { LongData = new() { Data = { 1 } } }, Count) } } },
    };
}
