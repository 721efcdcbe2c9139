using MiniMilvus.Core.Errors;
using ParquetSharp;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class ReaderMemoryTests
{
    private const int MiB = 1 << 20;
    private const int RowBytesMax = MiB / 2;
    private const int Rows = 10_000;

    private readonly ImportReader _reader = new("c:VarChar id:Int64?") { MemoryBytes = 8 * MiB };

    [Theory]
    [InlineData("a.csv", "c\nx\n\"", "\"")]
    [InlineData("a.jsonl", "{\"c\":\"x\"}\n{\"c\":\"", "\"}")]
    public async Task Row_is_limited_by_the_memory(string name, string before, string after)
    {
        Assert.Equal(2, (await _reader.ReadAsync(name, before + new string('x', RowBytesMax - 100) + after)).Count);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _reader.ReadAsync(name, before + new string('x', 3 * MiB) + after));
        Assert.Contains($"{RowBytesMax}", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, ParquetDataPageVersion.V1)]
    [InlineData(false, ParquetDataPageVersion.V2)]
    [InlineData(true, ParquetDataPageVersion.V1)]
    public async Task File_whose_page_exceeds_the_memory_is_rejected_when_it_is_opened(bool isDictionary, ParquetDataPageVersion version)
    {
        using var settings = new WriterPropertiesBuilder();
        settings.DataPagesize(100 * MiB).DictionaryPagesizeLimit(100 * MiB).DataPageVersion(version);
        var file = Save(isDictionary ? settings : settings.DisableDictionary());
        Assert.InRange(file.Length, 0, MiB);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _reader.OpenAsync(("a.parquet", file)).AsTask());
        Assert.Equal(ErrorReason.MessageTooLarge, error.Reason);

        var skipping = new ImportReader("id:Int64?", new KeyValuePair<string, string>("skip_columns", "c")) { MemoryBytes = 8 * MiB };
        await using var source = await skipping.OpenAsync(("a.parquet", file));
        Assert.InRange(source.PageBytes, 1, MiB);
    }

    [Fact]
    public async Task Row_group_that_exceeds_the_memory_is_read_page_by_page_and_continues_after_a_release()
    {
        using var settings = new WriterPropertiesBuilder();
        await using var source = await _reader.OpenAsync(("a.parquet", Save(settings.DisableDictionary())));
        Assert.InRange(source.PageBytes, MiB, 4 * MiB);
        var texts = new List<string>();
        while (await source.ReadAsync(default) is { } chunk)
        {
            texts.AddRange(chunk.Columns.Single(column => column.FieldName == "c").Scalars.StringData.Data);
            await source.ReleasePagesAsync();
        }

        Assert.Equal(Texts(), texts);
    }

    private static string[] Texts() => [.. Enumerable.Range(0, Rows).Select(i => $"{i}".PadRight(1000, 'x'))];

    /// <summary>One row group, with the texts in "c" and a small column "id".</summary>
    private static byte[] Save(WriterPropertiesBuilder settings)
    {
        using var file = new MemoryStream();
        using var properties = settings.Compression(Compression.Zstd).Build();
        using var output = new ParquetSharp.IO.ManagedOutputStream(file, leaveOpen: true);
        using var writer = new ParquetFileWriter(output, [new Column<string>("c"), new Column<long>("id")], properties);
        using var group = writer.AppendRowGroup();
        using (var texts = group.NextColumn().LogicalWriter<string>())
        {
            texts.WriteBatch(Texts());
        }

        using (var ids = group.NextColumn().LogicalWriter<long>())
        {
            ids.WriteBatch(new long[Rows]);
        }

        writer.Close();
        return file.ToArray();
    }
}
