using System.Text;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class JsonRowsTests
{
    [Fact]
    public async Task Null_vectors_count_toward_the_size_of_a_chunk()
    {
        var schema = ImportReader.Schema("v:FloatVector?");
        schema.Fields[0].TypeParams[0].Value = "32768";
        var file = System.Text.Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("""{"v": null}""", 1000)));
        await using var source = await new ImportReader(schema).OpenAsync(("a.jsonl", file));
        Assert.Equal(IRowSource.ChunkBytes / (32768 * sizeof(float)), (await source.ReadAsync(default))!.Rows);
    }

    [Theory]
    [InlineData("id:Int64", "")]
    [InlineData("id:Int64", "\uFEFF\r\n")]
    [InlineData("id:Int64 n:Int8?", """{"ID": 1.0, "N": "2"}""", "id=1 n=2")]
    [InlineData("id:Int64 n:Int8? $meta", """{"id": 1, "N": 2, "$meta": "{\"b\": 3}"}""", """id=1 $meta={"N":2,"b":3}""")]
    [InlineData("id:Int64 rows:Array/Int64", "{\"rows\": [5], \"id\": 1}\n{\"rows\": [], \"id\": 2}", "id=1 rows=[5]", "id=2 rows=[]")]
    [InlineData("id:Int64", """{"rows": [{"id": 1}], "more": [{"id": 2}]} """, "id=1")]
    [InlineData("v:FloatVector f:Double", """{"v": "[1, 2]", "f": "1.50"}""", "v=[1,2] f=1.5")]
    [InlineData("j:Json", """[{"j": "{\"a\": 1}"}, {"j": "text"}]""", """j={"a":1}""", "j=\"text\"")]
    [InlineData("s:SparseFloatVector", """{"s": {"1": 0.5, "7": null}}""", "s=[1:0.5]")]
    [InlineData("j:Json", """{"j": "null"}""", "j=null")]
    [InlineData("a:Array/Int64", """{"a": {"Data": {"LongData": {"data": [1, 2]}}}}""", "a=[1,2]")]
    public async Task Rows_are_read(string fields, string text, params string[] rows) =>
        Assert.Equal(rows, await new ImportReader(fields).ReadAsync("a.json", text));

    [Theory]
    [InlineData("""{"rows": [{"id": 1}]} {"rows": [{"id": 2}]}""", "expected nothing after the array of rows")]
    [InlineData("""{"rows": [{"id": 1}]""", "unexpected end of file inside")]
    [InlineData("""{"rows": [], "id": 1}""", "the field 'id' follows the array 'rows'")]
    [InlineData("{", "unexpected end of file inside")]
    [InlineData("""{"id": {"0": 1, "1": 2}}""", "orient='records'")]
    [InlineData("""{"columns": ["id"], "data": [[1]]}""", "orient='records'")]
    [InlineData("""[{"id": 1}, {"id": 1.5}]""", "row 2, 'id': expected a value of type Int64, found 1.5")]
    [InlineData("""[{"id": NaN}]""", "JSON has no NaN or Infinity")]
    [InlineData("""[{"id": 1, "id": 2}]""", "row 1: expected the field 'id' once")]
    [InlineData("""[{"id": 1, "at": 1704164645000}]""", "row 1, 'at': expected a value of type Timestamptz, found 1704164645000")]
    [InlineData("""[{"id": 1, "a": {"Data": {"LongData": {"data": [1]}}, "x": 2}}]""", "expected a value of type Array")]
    public async Task File_that_would_lose_or_alter_values_is_rejected(string text, string message)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => new ImportReader("id:Int64 at:Timestamptz? a:Array/Int64?").ReadAsync("a.json", text));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_utf8_in_a_dynamic_value_is_rejected()
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => new ImportReader("id:Int64 $meta").ReadAsync(("a.json", Encoding.Latin1.GetBytes("""{"id": 1, "x": "ü"}"""))));
        Assert.StartsWith("row 1: expected text in UTF-8", error.Message, StringComparison.Ordinal);
    }

    /// <summary>UTF-16 files and buckets deliver small pieces. Parsing the row again after each would take minutes.</summary>
    [Fact]
    public async Task Long_row_that_comes_in_small_pieces_is_read_in_time_that_grows_with_its_length()
    {
        var schema = new CollectionSchema { Fields = { Wire.Scalar("document", DataType.Json) } };
        var document = $"[{string.Join(',', Enumerable.Repeat(0, 250_000))}]";
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var fields = new ImportFields(schema, ImportOptions.Of([]), []);
        await using var rows = await JsonRows.OpenAsync(
            new PiecesStream(Encoding.UTF8.GetBytes($"[{{\"document\": {document}}}]")), fields, limit.Token);
        var chunk = await rows.ReadAsync(limit.Token);
        Assert.Equal(document, Assert.Single(Assert.Single(chunk!.Columns).Scalars.JsonData.Data).ToStringUtf8());
        Assert.Null(await rows.ReadAsync(limit.Token));
    }

    /// <summary>Gives a byte at a time.</summary>
    private sealed class PiecesStream(byte[] bytes) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(1, buffer.Length)], cancellationToken);
    }
}
