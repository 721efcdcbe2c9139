using System.Globalization;
using static MiniMilvus.Client.Tests.RealServer;

namespace MiniMilvus.Client.Tests;

/// <summary>Documents and versions against the real server.</summary>
[Collection(nameof(RealServer))]
public sealed class DocumentVersionTests(RealServer server)
{
    /// <summary>The rows of one version of a document.</summary>
    internal static FieldData[] Document(long doc, long version, params long[] ids) =>
    [
        .. Rows(ids),
        FieldData.Create("doc", Array.ConvertAll(ids, _ => doc)),
        FieldData.Create("version", Array.ConvertAll(ids, _ => version)),
    ];

    [Fact]
    public async Task Schema_declares_both_fields_and_a_description_shows_them()
    {
        var schema = (await (await CreateAsync()).DescribeAsync()).Schema;
        Assert.Equal((null, null), (schema.VersionField, schema.DocumentField));
        schema.VersionField = "version";
        schema.DocumentField = "doc";

        var collection = await server.Client.CreateCollectionAsync("declared_at_creation", schema);
        schema = (await collection.DescribeAsync()).Schema;
        Assert.Equal(("version", "doc"), (schema.VersionField, schema.DocumentField));

        await collection.DeclareVersionsAsync("version");
        schema = (await collection.DescribeAsync()).Schema;
        Assert.Equal(("version", null), (schema.VersionField, schema.DocumentField));
    }

    [Fact]
    public async Task Writes_report_the_rows_that_they_skipped()
    {
        var collection = await CreateAsync();
        Assert.Equal(0, (await collection.InsertAsync(Document(7, version: 4, 1, 2, 3))).SkipCount);
        await collection.DeclareVersionsAsync("version", "doc");

        var newer = await collection.UpsertAsync(Document(7, version: 5, 1));
        var upserted = await collection.UpsertAsync(Document(7, version: 4, 1, 2, 3));
        var inserted = await collection.InsertAsync(Document(7, version: 3, 4, 5));

        Assert.Equal((0, 3, 2), (newer.SkipCount, upserted.SkipCount, inserted.SkipCount));
        Assert.Equal(1, await collection.CountAsync());
    }

    [Fact]
    public async Task Delete_with_a_number_spares_a_newer_document_and_keeps_a_late_write_out()
    {
        var collection = await CreateAsync();
        await collection.DeclareVersionsAsync("version", "doc");
        await collection.UpsertAsync(Document(7, version: 1, 1, 2));

        await collection.DeleteAsync("doc == {doc}", new DeleteParameters { Version = 0, FilterTemplates = { ["doc"] = 7 } });
        Assert.Equal(2, await collection.CountAsync());
        await collection.DeleteAsync("doc == 7", new DeleteParameters { Version = long.MaxValue });
        Assert.Equal(1, (await collection.UpsertAsync(Document(7, version: 6, 1))).SkipCount);
        Assert.Equal(0, await collection.CountAsync());
    }

    [Fact]
    public async Task Delete_with_a_time_compares_instants_to_the_microsecond()
    {
        var collection = await server.CreateAsync(FieldSchema.CreateTimestamptz("changed"));
        await collection.DeclareVersionsAsync("changed");
        var changed = new DateTimeOffset(2026, 3, 1, 12, 0, 0, TimeSpan.Zero).AddTicks(1_234_567);
        var text = changed.ToString("O", CultureInfo.InvariantCulture);
        await collection.UpsertAsync([.. Rows(1), FieldData.CreateTimestamptz("changed", [text])]);

        var earlier = changed.AddMicroseconds(-1).ToOffset(TimeSpan.FromHours(5));
        await collection.DeleteAsync("id == 1", new DeleteParameters { Version = earlier });
        Assert.Equal(1, await collection.CountAsync());
        await collection.DeleteAsync("id == 1", new DeleteParameters { Version = changed.ToOffset(TimeSpan.FromHours(-5)) });
        Assert.Equal(0, await collection.CountAsync());
    }

    private Task<MilvusCollection> CreateAsync() =>
        server.CreateAsync(FieldSchema.Create<long>("doc"), FieldSchema.Create<long>("version"));
}
