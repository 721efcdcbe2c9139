using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class CollectionTests(Database db)
{
    [Fact]
    public async Task Collection_is_created_listed_and_deleted_idempotently()
    {
        var notes = db.Store.GetCollection<long, Note>(db.NewName());
        Assert.False(await notes.CollectionExistsAsync());

        await notes.EnsureCollectionExistsAsync();
        await notes.UpsertAsync(Note.At(1));
        await notes.EnsureCollectionExistsAsync();
        Assert.NotNull(await notes.GetAsync(1));
        Assert.True(await db.Store.CollectionExistsAsync(notes.Name));
        Assert.Contains(notes.Name, await db.Store.ListCollectionNamesAsync().ToListAsync());

        await notes.EnsureCollectionDeletedAsync();
        await db.Store.EnsureCollectionDeletedAsync(notes.Name);
        Assert.False(await notes.CollectionExistsAsync());
    }

    [Fact]
    public async Task New_collection_has_the_chosen_number_of_shards()
    {
        using var store = new MilvusVectorStore(db.Client, new() { Shards = 3 });
        var notes = store.GetCollection<long, Note>(db.NewName());
        await notes.EnsureCollectionExistsAsync();

        Assert.Equal(3, (await ((MilvusCollection)notes.GetService(typeof(MilvusCollection))!).DescribeAsync()).ShardsNum);
        Assert.Throws<ArgumentOutOfRangeException>(() => new MilvusCollectionOptions { Shards = 0 });
    }

    [Fact]
    public async Task Fields_and_indexes_have_the_storage_names()
    {
        var notes = await db.CreateAsync<long, Note>([]);
        var raw = (MilvusCollection)notes.GetService(typeof(MilvusCollection))!;

        Assert.Equal(["id", "body", "year", "position", "body_bm25"], (await raw.DescribeAsync()).Schema.Fields.Select(f => f.Name));
        Assert.Equal(
            ["body_bm25 SPARSE_INVERTED_INDEX", "position FLAT", "year INVERTED"],
            (await raw.DescribeIndexAsync()).Select(i => $"{i.FieldName} {i.Params["index_type"]}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task BM25_field_of_an_existing_collection_is_found_under_any_name()
    {
        var raw = await db.Client.CreateCollectionAsync(db.NewName(), new CollectionSchema
        {
            Fields =
            [
                FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.Create<int?>("year"),
                FieldSchema.CreateVarchar("body", 100, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("sparse"),
                FieldSchema.CreateFloatVector("position", 2),
            ],
            Functions = [FunctionSchema.CreateBm25("terms", "body", "sparse")],
        });
        await Open().EnsureCollectionExistsAsync();
        await Open().UpsertAsync([Note.At(1, "bread"), Note.At(2, "fox")]);

        Assert.Equal([2, 1], await Open().HybridSearchAsync(Note.Origin, ["fox"], 2).IdsAsync());

        MilvusCollection<long, Note> Open() => db.Store.GetCollection<long, Note>(raw.Name);
    }

    [Fact]
    public async Task Concurrent_creators_all_get_a_usable_collection()
    {
        var name = db.NewName();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(id => Task.Run(async () =>
        {
            var notes = db.Store.GetCollection<long, Note>(name);
            await notes.EnsureCollectionExistsAsync();
            await notes.UpsertAsync(Note.At(id));
            Assert.Contains(id, await notes.SearchAsync(Note.Origin, 10).IdsAsync());
        })));

        Assert.Equal(8, await db.Client.GetCollection(name).CountAsync());
    }

    [Fact]
    public async Task Interrupted_creation_is_completed()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1)]);
        var raw = db.Client.GetCollection(notes.Name);
        await raw.ReleaseAsync();
        await raw.DropIndexAsync("position");

        await notes.EnsureCollectionExistsAsync();

        Assert.Equal(1, await raw.CountAsync());
        Assert.Equal([1], await notes.SearchAsync(Note.Origin, 1).IdsAsync());
    }

    [Fact]
    public async Task Every_kind_of_read_loads_a_released_collection()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1, "fox")]);
        Func<Task<List<long>>>[] reads =
        [
            () => notes.GetAsync([1]).IdsAsync(),
            () => notes.GetAsync(n => true, int.MaxValue).IdsAsync(),
            () => notes.SearchAsync(Note.Origin, 1).IdsAsync(),
            () => notes.HybridSearchAsync(Note.Origin, ["fox"], 1).IdsAsync(),
        ];
        foreach (var read in reads)
        {
            await db.Client.GetCollection(notes.Name).ReleaseAsync();
            Assert.Equal([1], await read());
        }
    }

    [Theory]
    [InlineData(true, 2, "field 'id': expected Int64 as the primary key, found Int64 as the primary key with auto id")]
    [InlineData(false, 3, "field 'v': expected FloatVector with 2 dimensions, found FloatVector with 3 dimensions")]
    public async Task Existing_collection_with_another_schema_is_rejected(bool autoId, int dimensions, string message)
    {
        var raw = await db.Client.CreateCollectionAsync(
            db.NewName(), [FieldSchema.Create<long>("id", isPrimaryKey: true, autoId), FieldSchema.CreateFloatVector("v", dimensions)]);
        var rows = db.Store.GetDynamicCollection(raw.Name, new()
        {
            Properties = [new VectorStoreKeyProperty("id", typeof(long)), new VectorStoreVectorProperty("v", typeof(float[]), 2)],
        });

        var row = new Dictionary<string, object?> { ["id"] = 1L, ["v"] = Note.Origin };
        Assert.Contains(message, (await Assert.ThrowsAsync<VectorStoreException>(() => rows.UpsertAsync(row))).Message);
        Assert.Contains(message, (await Assert.ThrowsAsync<VectorStoreException>(() => rows.EnsureCollectionExistsAsync())).Message);
    }

    [Fact]
    public async Task Server_errors_are_wrapped_with_their_context()
    {
        var notes = db.Store.GetCollection<long, Note>("missing");
        (string, Func<Task>)[] calls =
        [
            ("Query", () => notes.GetAsync(1)),
            ("Query", () => notes.GetAsync(n => true, int.MaxValue).IdsAsync()),
            ("Upsert", () => notes.UpsertAsync(Note.At(1))),
            ("Delete", () => notes.DeleteAsync(1)),
            ("Search", () => notes.SearchAsync(Note.Origin, 1).IdsAsync()),
            ("HybridSearch", () => notes.HybridSearchAsync(Note.Origin, ["fox"], 1).IdsAsync()),
        ];
        foreach (var (operation, call) in calls)
        {
            var error = await Assert.ThrowsAsync<VectorStoreException>(call);
            Assert.Equal(("milvus", "missing", operation), (error.VectorStoreSystemName, error.CollectionName, error.OperationName));
            Assert.Equal(100, Assert.IsType<MilvusException>(error.InnerException).ErrorCode);
        }
    }

    [Fact]
    public Task Cancellation_is_not_wrapped() =>
        Assert.ThrowsAnyAsync<OperationCanceledException>(() => db.Store.CollectionExistsAsync("a", new(canceled: true)));

    [Fact]
    public void Services_are_the_metadata_the_client_and_the_object_itself()
    {
        var store = db.Store;
        var notes = store.GetCollection<long, Note>("notes");

        Assert.Equal("milvus", ((VectorStoreMetadata)store.GetService(typeof(VectorStoreMetadata))!).VectorStoreSystemName);
        Assert.Equal("notes", ((VectorStoreCollectionMetadata)notes.GetService(typeof(VectorStoreCollectionMetadata))!).CollectionName);
        Assert.Same(db.Client, store.GetService(typeof(MilvusClient)));
        Assert.Same(notes, notes.GetService(typeof(IKeywordHybridSearchable<Note>)));
        Assert.Null(notes.GetService(typeof(MilvusClient), serviceKey: "other"));
        Assert.Null(store.GetService(typeof(string)));
    }
}
