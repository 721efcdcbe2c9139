using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class DocumentVersionTests(Database db)
{
    private static VectorStoreKeyProperty Key => new("id", typeof(string));

    private static VectorStoreDataProperty File => new("file", typeof(int));

    private static VectorStoreDataProperty Version => new("version", typeof(long));

    [Fact]
    public async Task Document_of_a_tenant_has_the_records_of_its_highest_version()
    {
        var chunks = await db.CreateAsync<string, Chunk>([new("a", 1, 0), new("a", 1, 1), new("a", 1, 2), new("b", 1, 0)]);

        await chunks.UpsertAsync(new Chunk("a", 3, 0));
        await chunks.UpsertAsync([new("a", 2, 0), new("a", 2, 2)]);
        await chunks.UpsertAsync(new Chunk("a", 3, 1));

        Assert.Equal([new("a", 3, 0), new("a", 3, 1), new("b", 1, 0)], await chunks.GetAsync(c => true, 9).ToListAsync());
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Highest_version_of_a_key_in_a_batch_is_stored_even_if_only_the_collection_declares_it(bool recordDeclares)
    {
        var declared = await db.CreateDynamicAsync(Key, Version.AsVersion());
        var rows = recordDeclares ? declared : Open(declared.Name, Version);

        await rows.UpsertAsync(new[] { 9L, 10, 2 }.Select(version => new Row { ["id"] = "a", ["version"] = version }));

        Assert.Equal(10L, (await rows.GetAsync("a"))!["version"]);
    }

    [Fact]
    public async Task Time_is_a_version_that_can_be_added_later_filtered_and_sorted()
    {
        var old = await db.CreateDynamicAsync(Key);
        await old.UpsertAsync([new Row { ["id"] = "a" }, new Row { ["id"] = "b" }]);
        var rows = Open(old.Name, new VectorStoreDataProperty("at", typeof(DateTimeOffset)).AsVersion());
        await rows.EnsureCollectionExistsAsync();
        var early = new DateTimeOffset(2025, 1, 1, 12, 0, 0, TimeSpan.FromHours(9));
        var late = early.ToUniversalTime().AddMicroseconds(1);

        await rows.UpsertAsync([new Row { ["id"] = "a", ["at"] = late }, new Row { ["id"] = "a", ["at"] = early }]);
        await rows.UpsertAsync(new Row { ["id"] = "a", ["at"] = early });

        var sorted = rows.GetAsync(r => true, 9, new() { OrderBy = o => o.Ascending(r => r["at"]) });
        Assert.Equal([DateTimeOffset.MinValue, late], await sorted.Select(r => (DateTimeOffset)r["at"]!).ToListAsync());
        Assert.Equal("a", (await rows.GetAsync(r => (DateTimeOffset)r["at"]! > early, 9).SingleAsync())["id"]);
        Assert.Equal("a", (await rows.GetAsync(r => new[] { early, late }.Contains((DateTimeOffset)r["at"]!), 9).SingleAsync())["id"]);
    }

    [Fact]
    public async Task Existing_collection_gains_versions_and_then_rejects_a_record_type_without_the_field()
    {
        var old = await db.CreateDynamicAsync(Key, new VectorStoreDataProperty("file", typeof(long)));
        await old.UpsertAsync([new Row { ["id"] = "a", ["file"] = 1L }, new Row { ["id"] = "b", ["file"] = 2L }]);
        var rows = Open(old.Name, File.AsDocument(), Version.AsVersion());
        await rows.EnsureCollectionExistsAsync();

        await rows.UpsertAsync(new Row { ["id"] = "c", ["file"] = 1, ["version"] = 1L });

        Assert.Equal(["b 0", "c 1"], await rows.GetAsync(r => true, 9).Select(r => $"{r["id"]} {r["version"]}").ToListAsync());
        await RejectedAsync("which the record type lacks", Open(old.Name).UpsertAsync(new Row { ["id"] = "d" }));
    }

    [Fact]
    public async Task Collection_with_another_declaration_is_rejected()
    {
        var name = (await db.CreateDynamicAsync(Key, File.AsDocument(), Version.AsVersion())).Name;
        var row = new Row { ["id"] = "a", ["file"] = 1, ["version"] = 1L };
        (string, MilvusDynamicCollection)[] conflicts =
        [
            ("the document field none, found 'version' and 'file'", Open(name, Version.AsVersion())),
            ("expected the version field 'file'", Open(name, File.AsVersion())),
            ("expected the partition key 'file', found none", Open(name, File.AsPartitionKey(), Version)),
        ];
        foreach (var (message, rows) in conflicts)
        {
            await RejectedAsync(message, rows.EnsureCollectionExistsAsync());
            await RejectedAsync(message, rows.UpsertAsync(row));
        }
    }

    [Fact]
    public async Task Open_handle_notices_that_the_collection_was_rebuilt_without_versions()
    {
        var rows = await db.CreateDynamicAsync(Key, Version.AsVersion());
        var row = new Row { ["id"] = "a", ["version"] = 1L };
        await rows.UpsertAsync(row);
        await db.Store.EnsureCollectionDeletedAsync(rows.Name);
        await Open(rows.Name, Version).EnsureCollectionExistsAsync();

        await RejectedAsync("Call EnsureCollectionExistsAsync", rows.UpsertAsync(row));
    }

    [Fact]
    public async Task Record_without_a_key_or_a_document_is_rejected()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("id", typeof(Guid)), new VectorStoreDataProperty("file", typeof(string)).AsDocument(),
            Version.AsVersion());

        await Assert.ThrowsAsync<ArgumentException>(() => rows.UpsertAsync(new Row { ["file"] = "a", ["version"] = 1L }));
        await Assert.ThrowsAsync<ArgumentException>(() => rows.UpsertAsync(new Row { ["id"] = Guid.AllBitsSet, ["version"] = 1L }));
    }

    [Fact]
    public async Task Split_batch_that_fails_leaves_no_part_of_a_document()
    {
        var rows = await db.CreateDynamicAsync(
            Key, File.AsDocument(), Version.AsVersion(), new VectorStoreDataProperty("text", typeof(string)));
        var text = new string('x', 60_000);
        var batch = Enumerable.Range(0, 300).Select(i => new Row { ["id"] = $"{i}", ["file"] = i % 2, ["version"] = 1L, ["text"] = text })
            .ToList();
        batch[^1]["text"] = text + text;

        await Assert.ThrowsAsync<VectorStoreException>(() => rows.UpsertAsync(batch));

        Assert.Equal(150, await db.Client.GetCollection(rows.Name).CountAsync());
        await rows.EnsureCollectionDeletedAsync();
    }

    [Fact]
    public void Impossible_declaration_is_rejected_before_any_request()
    {
        (string, VectorStoreProperty[])[] models =
        [
            ("must be its version", [File.AsDocument()]),
            ("found 'file' and 'version'", [File.AsVersion(), Version.AsVersion()]),
            ("as a version, found String", [new VectorStoreDataProperty("v", typeof(string)).AsVersion()]),
            ("partition key, found Double", [new VectorStoreDataProperty("t", typeof(double)).AsPartitionKey()]),
        ];
        foreach (var (message, properties) in models)
        {
            Assert.Contains(message, Assert.Throws<NotSupportedException>(() => Open("a", properties)).Message);
        }

        Assert.Throws<NotSupportedException>(() => db.Store.GetCollection<string, UnstoredVersion>("a"));
    }

    private static async Task RejectedAsync(string message, Task call) =>
        Assert.Contains(message, (await Assert.ThrowsAsync<VectorStoreException>(() => call)).Message);

    private MilvusDynamicCollection Open(string name, params VectorStoreProperty[] properties) =>
        db.Store.GetDynamicCollection(name, new() { Properties = [Key, .. properties] });

    private sealed record Chunk()
    {
        public Chunk(string tenant, int version, int position)
            : this()
        {
            Id = $"{tenant}{position}";
            Tenant = tenant;
            Version = version;
        }

        [VectorStoreKey] public string Id { get; set; } = "";

        [VectorStoreData, MilvusPartitionKey] public string Tenant { get; set; } = "";

        [VectorStoreData(StorageName = "file name"), MilvusDocument] public string File { get; set; } = "manual.pdf";

        [VectorStoreData, MilvusVersion] public int Version { get; set; }
    }

    private sealed class UnstoredVersion
    {
        [VectorStoreKey] public string Id { get; set; } = "";

        [MilvusVersion] public long Version { get; set; }
    }
}
