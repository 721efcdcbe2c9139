using MiniMilvus.Client;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class SchemaChangeTests(Database db)
{
    private static readonly float[] s_vector = [1, 0];

    private static VectorStoreKeyProperty Key => new("id", typeof(int));

    private static VectorStoreVectorProperty Vector => new("v", typeof(float[]), 2);

    private static VectorStoreDataProperty Year => new("year", typeof(int?)) { IsIndexed = true };

    [Fact]
    public async Task Changed_distance_function_is_explained_and_its_remedy_works()
    {
        var old = await db.CreateDynamicAsync(Key, Vector);
        await old.UpsertAsync(new Row { ["id"] = 1, ["v"] = s_vector });
        var euclidean = new VectorStoreVectorProperty("v", typeof(float[]), 2) { DistanceFunction = DistanceFunction.EuclideanDistance };
        var (rows, raw) = (Open(old.Name, euclidean), db.Client.GetCollection(old.Name));

        var error = await rows.SearchAsync(s_vector, 1).ThrowsAsync<VectorStoreException>();

        Assert.Contains("release the collection, drop the field's index and call EnsureCollectionExistsAsync", error.Message);
        await raw.ReleaseAsync();
        await raw.DropIndexAsync("v", "v");
        await rows.EnsureCollectionExistsAsync();
        Assert.Equal(0, (await rows.SearchAsync(s_vector, 1).SingleAsync()).Score);
    }

    [Fact]
    public async Task New_nullable_properties_are_added_and_are_null_in_old_records()
    {
        var old = await db.CreateDynamicAsync(Key);
        var raw = db.Client.GetCollection(old.Name);
        await old.UpsertAsync(new Row { ["id"] = 1 });
        await raw.FlushAsync();
        await old.UpsertAsync(new Row { ["id"] = 2 });
        var rows = Open(old.Name, Year, Vector, new VectorStoreDataProperty("tags", typeof(string[])));
        var full = new Row { ["id"] = 3, ["year"] = 2025, ["tags"] = new[] { "a" }, ["v"] = s_vector };

        var early = await Assert.ThrowsAsync<VectorStoreException>(() => rows.UpsertAsync(full));
        Assert.Contains("Call EnsureCollectionExistsAsync", early.Message);
        await rows.EnsureCollectionExistsAsync();
        await rows.UpsertAsync(full);
        await old.EnsureCollectionExistsAsync();
        await old.UpsertAsync(new Row { ["id"] = 4 });

        Assert.Equal(full, (await rows.SearchAsync(s_vector, 5, new() { IncludeVectors = true }).SingleAsync()).Record);
        Assert.Equal(
            new[] { 1, 2, 4 }.Select(id => new Row { ["id"] = id, ["year"] = null, ["tags"] = null, ["v"] = null }),
            await rows.GetAsync(r => (int?)r["year"] != 2025, 5, new() { IncludeVectors = true }).ToListAsync());
        Assert.Contains(await raw.DescribeIndexAsync(), index => index.FieldName == "year");
    }

    [Fact]
    public async Task Concurrent_callers_add_the_same_and_different_properties()
    {
        var name = (await db.CreateDynamicAsync(Key)).Name;
        await Task.WhenAll(Enumerable.Range(0, 8).Select(id => Task.Run(async () =>
        {
            var rows = Open(name, new VectorStoreDataProperty($"own{id}", typeof(string)), Year, Vector);
            var row = new Row { ["id"] = id, [$"own{id}"] = "a", ["year"] = id };
            await rows.EnsureCollectionExistsAsync();
            await rows.UpsertAsync(row);
            Assert.Equal(row, await rows.GetAsync(id));
        })));
    }

    [Fact]
    public async Task Interrupted_addition_of_a_vector_blocks_the_old_record_type_only_after_a_release()
    {
        var old = await db.CreateDynamicAsync(Key);
        await db.Client.GetCollection(old.Name).AddFieldAsync(FieldSchema.CreateFloatVector("v", 2, nullable: true));

        await old.EnsureCollectionExistsAsync();

        await db.Client.GetCollection(old.Name).ReleaseAsync();
        var error = await Assert.ThrowsAsync<VectorStoreException>(() => old.EnsureCollectionExistsAsync());
        Assert.Contains("no vector index on field: [v]", error.Message);

        var rows = Open(old.Name, Vector);
        await rows.EnsureCollectionExistsAsync();
        Assert.Empty(await rows.SearchAsync(s_vector, 1).ToListAsync());
    }

    [Fact]
    public async Task Impossible_change_is_rejected_before_any_field_is_added()
    {
        var name = (await db.CreateDynamicAsync(Key, Vector)).Name;
        (string, VectorStoreProperty)[] changes =
        [
            ("Only a nullable property", new VectorStoreDataProperty("n", typeof(int))),
            ("Only a nullable property", new VectorStoreVectorProperty("w", typeof(ReadOnlyMemory<float>), 2)),
            ("A full-text index", new VectorStoreDataProperty("text", typeof(string)) { IsFullTextIndexed = true }),
            ("found FloatVector with 2 dimensions", new VectorStoreVectorProperty("v", typeof(float[]), 3)),
        ];
        foreach (var (message, property) in changes)
        {
            var error = await Assert.ThrowsAsync<VectorStoreException>(() => Open(name, Year, property).EnsureCollectionExistsAsync());
            Assert.Contains(message, error.Message);
        }

        Assert.Equal(["id", "v"], (await db.Client.GetCollection(name).DescribeAsync()).Schema.Fields.Select(f => f.Name));
    }

    [Fact]
    public async Task Field_that_the_server_rejects_is_reported()
    {
        var rows = Open((await db.CreateDynamicAsync(Key)).Name, new VectorStoreDataProperty(new string('a', 256), typeof(string)));

        var error = await Assert.ThrowsAsync<VectorStoreException>(() => rows.EnsureCollectionExistsAsync());

        Assert.Contains("Invalid field name", error.Message);
    }

    [Fact]
    public async Task Field_that_could_hide_a_dynamic_key_is_not_added()
    {
        var rows = Open(await CreateWithRequiredVectorAsync(hasDynamicFields: true), Vector, Year);

        var error = await Assert.ThrowsAsync<VectorStoreException>(() => rows.EnsureCollectionExistsAsync());

        Assert.Contains("dynamic key", error.Message);
    }

    /// <summary>Earlier releases created such a field for every vector property.</summary>
    [Fact]
    public async Task Nullable_vector_property_works_with_a_field_that_is_not_nullable()
    {
        var rows = Open(await CreateWithRequiredVectorAsync(hasDynamicFields: false), Vector, Year);
        await rows.EnsureCollectionExistsAsync();
        await rows.UpsertAsync(new Row { ["id"] = 1, ["year"] = 2025, ["v"] = s_vector });

        var error = await Assert.ThrowsAsync<VectorStoreException>(() => rows.UpsertAsync(new Row { ["id"] = 2 }));

        Assert.Contains("not nullable", error.Message);
        Assert.Equal(2025, (await rows.SearchAsync(s_vector, 5).SingleAsync()).Record["year"]);
    }

    private MilvusDynamicCollection Open(string name, params VectorStoreProperty[] properties) =>
        db.Store.GetDynamicCollection(name, new() { Properties = [Key, .. properties] });

    private async Task<string> CreateWithRequiredVectorAsync(bool hasDynamicFields)
    {
        var schema = new CollectionSchema
        {
            Fields = [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("v", 2)],
            EnableDynamicFields = hasDynamicFields,
        };
        return (await db.Client.CreateCollectionAsync(db.NewName(), schema)).Name;
    }
}
