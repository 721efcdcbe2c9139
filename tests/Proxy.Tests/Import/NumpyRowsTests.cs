using MiniMilvus.Core.Errors;
using static MiniMilvus.Proxy.Tests.Import.ImportReader;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class NumpyRowsTests
{
    public static TheoryData<string, byte[], string> Accepted => new()
    {
        { "Timestamptz", Numpy("<M8[ms]", "1,", 1500L), "c=1970-01-01T00:00:01.5Z" },
        { "Timestamptz", Numpy("<M8[D]", "1,", 1L), "c=1970-01-02T00:00:00Z" },
        { "Timestamptz?", Numpy("<M8[ns]", "1,", long.MinValue), "" },
        { "Geometry", Numpy("|S12", "1,", "POINT(1 2)\0\0"u8.ToArray()), "c=POINT (1 2)" },
        { "Int64", Numpy("<u8", "1, 1", 5UL), "c=5" },
        { "Array/Int64", Numpy("<i2", "1, 3", (short)-1, (short)2, (short)3), "c=[-1,2,3]" },
        { "FloatVector", Numpy("<i4", "1, 2", -1, 2), "c=[-1,2]" },
        { "Int8Vector", Numpy("|i1", "1, 2", (sbyte)-1, (sbyte)2), "c=[-1,2]" },
        { "Float16Vector", Numpy("|u1", "1, 4", (byte)0, (byte)60, (byte)0, (byte)56), "c=[1,0.5]" },
    };

    public static TheoryData<string, byte[], string> Rejected => new()
    {
        { "Int64", Numpy("<u8", "1,", ulong.MaxValue), "row 1, 'c': .*found 18446744073709551615; the file has the dtype <u8" },
        { "Double", Numpy("<i8", "1,", long.MaxValue), "row 1, 'c': expected a number that the field stores exactly" },
        { "Int8Vector", Numpy("|u1", "1, 2", (byte)200, (byte)1), "row 1, 'c': .*found 200 at element 0" },
        { "Float16Vector", Numpy("<i4", "1, 4", 1, 2, 3, 4), "row 1, 'c': expected dim 2, found 4" },
        { "VarChar", Numpy("<U1", "1,", 0xD800), "row 1, 'c': expected Unicode text" },
        { "VarChar", Numpy("|S1", "1,", (byte)0xFF), "row 1, 'c': expected text in UTF-8" },
        { "Int64", Numpy("<i3", "1,", (byte)1, (byte)0, (byte)0), "'c.npy': expected booleans, numbers" },
        { "VarChar", Numpy<byte>("<U0", "5,"), "'c.npy': expected rows of 1 to" },
        { "VarChar", Numpy<byte>("<U536870912", "1, 2"), "'c.npy': expected rows of 1 to" },
        { "Int64", Numpy<byte>("<i8", "99999999999999999999,"), "'c.npy': expected one dimension" },
        { "Int64", Numpy("<i8", "1,", 1L)[..50], "'c.npy': expected a header of at most 40 bytes" },
    };

    [Theory]
    [MemberData(nameof(Accepted))]
    public async Task Value_is_stored(string type, byte[] file, string row) =>
        Assert.Equal([row], await new ImportReader($"c:{type}").ReadAsync(("c.npy", file)));

    [Theory]
    [MemberData(nameof(Rejected))]
    public async Task Value_or_header_is_rejected(string type, byte[] file, string pattern) => Assert.Matches(
        pattern, (await Assert.ThrowsAsync<MiniMilvusException>(() => new ImportReader($"c:{type}").ReadAsync(("c.npy", file)))).Message);
}
