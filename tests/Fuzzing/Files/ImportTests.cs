using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Fuzzing.Harness;
using MiniMilvus.Proxy.Tests.Import;

namespace MiniMilvus.Fuzzing.Files;

/// <summary>The readers of imported files. These formats have no checksums, so a damaged file may be another valid file.</summary>
public sealed class ImportTests
{
    private const string Fields = "id:Int64 count:Int16? price:Double? ok:Bool? text:VarChar? vector:FloatVector tags:Array/VarChar? "
        + "info:Json? at:Timestamptz? place:Geometry? half:Float16Vector? sparse:SparseFloatVector? parts:ArrayOfStruct? $meta";

    private const string CsvWithEverything = """
        Export "2024";;;;;;;
        ID;Price;vector;half;sparse;parts;place;$meta
        1;1.234,5;(np.int8(1), 2);ADwAOA==;{1=0.5};[{'page': 7, 'v': [1, 2]}];01040000000100000001010000000000000000000000000000000000F03F;
        2;1,234;[1. 2.];[1, 2];"{""indices"": [1], ""values"": [2]}";[];POLYGON ((0 0, 1 0, 1 1, 0 0));{'a': ['\x41\u00e9', None]}
        """;

    private const string WrappedJson = """
        {"rows": [{"id": "1", "vector": "[1, 2]", "half": "ADwAOA==", "sparse": {"1": 0.5}, "parts": [{"page": 7, "v": [1, 2]}], "x": [{}]},
            {"id": 2.0, "vector": [1, 2], "sparse": {"indices": [1], "values": [2]}, "$meta": "{\"a\": 1}", "info": "[1]"}], "total": [2]}
        """;

    [Fact]
    public Task Damaged_csv_is_read_or_rejected() => RunAsync("a.csv", Fields,
        Encoding.UTF8.GetBytes(CsvWithEverything), ImportReader.Fixture("pandas_german.csv"), ImportReader.Fixture("duckdb.csv"),
        ImportReader.Fixture("pandas_numpy.tsv"), ImportReader.Fixture("pyarrow.csv"));

    [Fact]
    public Task Damaged_json_is_read_or_rejected() => RunAsync("a.json", Fields,
        Encoding.UTF8.GetBytes(WrappedJson), ImportReader.Fixture("pandas.json"), ImportReader.Fixture("polars.jsonl"),
        [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(WrappedJson)]);

    [Fact]
    public Task Damaged_numpy_vectors_are_read_or_rejected() => RunAsync("c.npy", "c:Float16Vector",
        ImportReader.Numpy("<f4", "2, 2", 1f, 2f, 3f, 4f), ImportReader.Numpy("<f8", "1, 2", 0.5, 2),
        ImportReader.Numpy("|u1", "1, 4", (byte)0, (byte)60, (byte)0, (byte)56), ImportReader.Numpy("<i8", "1, 2", 1L, 2L));

    [Fact]
    public Task Damaged_numpy_scalars_are_read_or_rejected() => RunAsync("c.npy", "c:Json?",
        ImportReader.Numpy("<U3", "2,", '[', '1', ']', '7', 0, 0), ImportReader.Numpy("|S2", "2,", "{}12"u8.ToArray()),
        ImportReader.Numpy("<M8[us]", "2,", 1L, long.MinValue), ImportReader.Numpy("<u8", "1,", ulong.MaxValue));

    [Fact]
    public Task Damaged_parquet_is_read_or_rejected() => RunAsync(
        "a.parquet", Fields, ImportReader.Fixture("duckdb.parquet"), ImportReader.Fixture("pyarrow.parquet"));

    private static Task RunAsync(string name, string fields, params byte[][] samples)
    {
        var reader = new ImportReader(fields);
        var isParquet = name.EndsWith(".parquet", StringComparison.Ordinal);
        return Fuzz.RunAsync(new Subject(name, samples, ReadAsync)
        {
            VouchedElsewhere = "the user who supplies the file",
            AllocatedBytesMax = (isParquet ? 4096 : 512) * 1024,
            Cases = isParquet ? 400 : 1500,
        });

        async ValueTask<string> ReadAsync(byte[] bytes)
        {
            try
            {
                return string.Join('\n', await reader.ReadAsync((name, bytes)));
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
            {
                throw MiniMilvusException.Invalid($"file '{name}': {e.Message}"); // The import job adds the name.
            }
        }
    }
}
