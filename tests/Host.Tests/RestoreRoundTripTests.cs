using System.Buffers;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>Every backup that verifies can be restored, and the restored collection equals its source.</summary>
public sealed class RestoreRoundTripTests(RestServer server, ITestOutputHelper output) : IClassFixture<RestServer>, IDisposable
{
    private const string Copy = "copy", Origin = "minimilvus.restored_from";
    private readonly TemporaryFolder _folder = new();

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 300 : 6)];

    public void Dispose() => _folder.Delete();

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Speed", "Slow")]
    public async Task Collection_with_a_random_schema_and_history_is_restored(int seed)
    {
        var source = new RandomCollection((route, body) => server.GetAsync(route, body), server.Grpc, seed);
        try
        {
            await source.CreateAsync();
            for (var step = 0; step < 30; step++)
            {
                await source.StepAsync();
            }

            var notes = await BackUpAndRestoreAsync(source.Name);
            Assert.Equal(await DefinitionAsync(source.Name), await DefinitionAsync(Copy));
            var loaded = await LoadedPartitionsAsync(source.Name, source.Partitions);
            Assert.Equal(source.Unindexed.Count == 0 ? loaded : [], await LoadedPartitionsAsync(Copy, source.Partitions));
            Assert.DoesNotContain("is not restored", notes);
            Assert.True(source.Unindexed.Count == 0 || loaded.Count == 0 || notes.Contains("left unloaded"), notes);
            var rowCount = await PostAsync("collections/get_stats", Copy);
            Assert.Equal(await RowsAsync(source.Name, source), await RowsAsync(Copy, source));
            Assert.True(loaded.Count > 0 || rowCount == await PostAsync("collections/get_stats", source.Name), rowCount);
        }
        finally
        {
            source.History.ForEach(output.WriteLine);
            await PostAsync("collections/drop", source.Name);
        }
    }

    [Fact]
    public async Task Loaded_collection_with_added_fields_is_restored_unloaded_if_a_vector_field_has_no_index()
    {
        await PostAsync("collections/create", "added", """, "dimension": 2""");
        await PostAsync("entities/insert", "added", """, "data": [{"id": 1, "vector": [1, 0], "next": "a dynamic key"}]""");
        await PostAsync("collections/flush", "added");
        await PostAsync("collections/fields/add", "added", """
            , "schema": {"fieldName": "next", "dataType": "FloatVector", "nullable": true, "elementTypeParams": {"dim": 4}}
            """);
        Assert.Contains("left unloaded", await BackUpAndRestoreAsync("added"));
        Assert.Contains("NotLoad", await PostAsync("collections/get_load_state", Copy));
        Assert.Equal("""{"rowCount":1}""", await PostAsync("collections/get_stats", Copy));
    }

    [Fact]
    public async Task Newest_row_of_a_key_is_still_the_newest_after_a_restore()
    {
        await PostAsync("collections/create", "equal", """, "dimension": 2, "params": {"consistencyLevel": "Strong"}""");
        await PostAsync("partitions/create", "equal", """, "partitionName": "p" """);
        foreach (var (version, partition) in new[] { "_default", "p", "_default", "_default" }.Index())
        {
            var row = $$"""{"id": 1, "vector": [1, 0], "version": {{version}}}""";
            await PostAsync("entities/insert", "equal", $""", "partitionName": "{partition}", "data": [{row}]""");
        }

        await BackUpAndRestoreAsync("equal");
        const string Version = """, "outputFields": ["version"]""";
        Assert.Contains("\"version\":3", await PostAsync("entities/query", Copy, Version + """, "filter": "id > 0" """));
        Assert.Contains("\"version\":3", await PostAsync("entities/search", Copy, Version + """, "data": [[1, 0]]"""));
    }

    [Fact]
    public async Task Collection_with_versions_keeps_its_rule_and_the_rows_that_precede_it()
    {
        await PostAsync("collections/create", "versioned", """, "dimension": 2, "params": {"shardsNum": 2}""");
        foreach (var field in new[] { "doc", "version" })
        {
            await PostAsync("collections/fields/add", "versioned", $$"""
                , "schema": {"fieldName": "{{field}}", "dataType": "Int64", "nullable": true, "defaultValue": 0}
                """);
        }

        await WriteAsync("versioned", id: 1, doc: 1, version: 5);
        await WriteAsync("versioned", id: 2, doc: 1, version: 4);
        await PostAsync("collections/alter_properties", "versioned", """
            , "properties": {"minimilvus.version_field": "version", "minimilvus.document_field": "doc"}
            """);
        await WriteAsync("versioned", id: 3, doc: 2, version: 1);
        await WriteAsync("versioned", id: 4, doc: 2, version: 2);
        await WriteAsync("versioned", id: 5, doc: 3, version: 1);
        await PostAsync("entities/delete", "versioned", """, "filter": "doc == 3", "version": 2""");

        await BackUpAsync("versioned");
        // A rejected property makes the restore set the others one by one.
        await EditBackupAsync(record => record with { Properties = record.Properties.Add("cipher.enabled", "true") });
        await RestoreAsync();

        Assert.Equal(await DefinitionAsync("versioned"), await DefinitionAsync(Copy));
        await WriteAsync(Copy, id: 3, doc: 2, version: 1);
        foreach (var name in new[] { "versioned", Copy })
        {
            var rows = await PostAsync("entities/query", name, """, "filter": "id > 0", "consistencyLevel": "Strong" """);
            Assert.Equal([1, 2, 4], JsonElement.Parse(rows).EnumerateArray().Select(row => int.Parse($"{row.GetProperty("id")}")));
        }

        Task WriteAsync(string name, int id, int doc, int version) => PostAsync(
            "entities/upsert", name, $$""", "data": [{"id": {{id}}, "vector": [1, 0], "doc": {{doc}}, "version": {{version}}}]""");
    }

    /// <summary>Padded with the new field, these rows exceed the size of a request.</summary>
    [Fact]
    public async Task Many_small_rows_that_are_older_than_a_large_vector_field_are_restored()
    {
        await PostAsync("collections/create", "narrow", """, "dimension": 2""");
        var rows = Enumerable.Range(0, 2100).Select(id => $$"""{"id": {{id}}, "vector": [1, 0]}""");
        await PostAsync("entities/insert", "narrow", $""", "data": [{string.Join(',', rows)}]""");
        await PostAsync("collections/fields/add", "narrow", """
            , "schema": {"fieldName": "wide", "dataType": "FloatVector", "nullable": true, "elementTypeParams": {"dim": 32768}}
            """);
        await BackUpAsync("narrow");
        var backup = await BackupReader.OpenAsync(BackupFolder.View(_folder.Path), default);
        var batches = await backup.RowsAsync(backup.Manifest.Segments, 4 << 20, default).Select(b => (b.Count, b.Bytes)).ToListAsync();
        Assert.Equal(2100, batches.Sum(batch => batch.Count));
        Assert.All(batches, batch => Assert.InRange(batch.Bytes, batch.Count * 4L * 32768, 9 << 20));
    }

    [Fact]
    public async Task Definitions_that_only_an_earlier_release_accepted_are_skipped_with_a_note()
    {
        await PostAsync("collections/create", "old", """, "dimension": 2, "params": {"consistencyLevel": "Strong"}""");
        await PostAsync("entities/insert", "old", """, "data": [{"id": 1, "vector": [1, 0], "color": "red"}]""");
        await PostAsync("indexes/create", "old", """, "indexParams": [{"fieldName": "color", "indexName": "color"}]""");
        await BackUpAsync("old");
        await EditBackupAsync(record => record with
        {
            Properties = record.Properties.Add("cipher.enabled", "true").Add("consistency_level", "Eventually").Add("owner", "me"),
            Indexes = record.Indexes.SetItem(
                1, record.Indexes[1] with { Params = record.Indexes[1].Params.Add("json_cast_type", "banana") }),
        });

        var notes = await RestoreAsync();
        Assert.All(["property 'cipher.enabled'", "property 'consistency_level'", "index 'color'"], what =>
            Assert.Contains($"note: {what} is not restored", notes));
        var described = await server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = Copy });
        Assert.Equal(ConsistencyLevel.Strong, described.ConsistencyLevel);
        Assert.Equal([Origin, "owner"], described.Properties.Select(p => p.Key));
        Assert.Contains("red", await PostAsync("entities/query", Copy, """, "filter": "id == 1", "outputFields": ["color"]"""));
    }

    [Fact]
    public async Task Restore_into_a_database_that_denies_reads_keeps_its_rows()
    {
        await PostAsync("collections/create", "denied", """, "dimension": 2""");
        await PostAsync("entities/insert", "denied", """, "data": [{"id": 1, "vector": [1, 0]}]""");
        await server.GetAsync("databases/create", """{"dbName": "closed", "properties": {"database.force.deny.reading": "true"}}""");
        await BackUpAsync("denied");
        Assert.Contains("left unloaded", await RestoreAsync("closed"));
        Assert.Equal("""{"rowCount":1}""", await PostAsync("collections/get_stats", Copy, """, "dbName": "closed" """));
    }

    private async Task<string> BackUpAndRestoreAsync(string name)
    {
        await BackUpAsync(name);
        return await RestoreAsync();
    }

    private Task<int> BackUpAsync(string name) => BackupVerb.BackupAsync(new(new() { DataFolder = server.Folder }, TextWriter.Null),
        new BackupRequest("default", name, _folder.Path, null), default);

    private async Task EditBackupAsync(Func<CollectionRecord, CollectionRecord> edit)
    {
        var store = await LocalObjectStore.OpenAsync(new RealDisk(_folder.Path), "objects", default);
        var manifest = (await BackupReader.OpenAsync(store, default)).Manifest;
        var changed = new ReadOnlySequence<byte>((manifest with { Collection = edit(manifest.Collection) }).Encode());
        await store.PutAsync(BackupManifest.Key, changed, PutCondition.Always, default);
    }

    private async Task<string> RestoreAsync(string? database = null)
    {
        await PostAsync("collections/drop", Copy);
        using var notes = new StringWriter();
        var request = new RestoreRequest(_folder.Path, server.Http.BaseAddress!.Authority, database, Copy, IsCheck: false);
        await BackupVerb.RestoreAsync(request, notes, TimeProvider.System, default);
        return notes.ToString();
    }

    /// <summary>The schema, properties, partitions and indexes, without ids and versions.</summary>
    private async Task<List<string>> DefinitionAsync(string name)
    {
        var described = await server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = name });
        var indexes = (await server.Grpc.DescribeIndexAsync(new DescribeIndexRequest { CollectionName = name })).IndexDescriptions;
        var schema = described.Schema;
        return
        [
            $"{described.ShardsNum} {described.ConsistencyLevel} {schema.Description} {schema.EnableDynamicField}",
            .. schema.Fields.Concat(schema.StructArrayFields.SelectMany(array => array.Fields))
                .Select(field => new Contracts.Wire.Schema.FieldSchema(field) { FieldID = 0 }.ToString()),
            .. schema.StructArrayFields.Select(array => $"{array.Name} {array.Nullable} {array.TypeParams}"),
            .. schema.Functions.Select(function => $"{function.Name} {function.InputFieldNames} {function.OutputFieldNames}"),
            .. described.Properties.Where(p => p.Key is not (AutoIdProperties.Above or RestoredAges.Property or Origin))
                .Select(p => p.ToString()),
            .. indexes.Select(index => $"{index.IndexName} {index.FieldName} {index.Params}"),
            await PostAsync("partitions/list", name),
        ];
    }

    private async Task<List<string>> LoadedPartitionsAsync(string name, IEnumerable<string> partitions) =>
        await partitions.ToAsyncEnumerable().Where(async (partition, _) => LoadState.NotLoad != (await server.Grpc.GetLoadStateAsync(
            new GetLoadStateRequest { CollectionName = name, PartitionNames = { partition } }, cancellationToken: default)).State)
            .ToListAsync();

    /// <summary>The rows of the collection and of each partition, the dynamic keys that fields hide, and a full-text search.</summary>
    private async Task<List<string>> RowsAsync(string name, RandomCollection source)
    {
        foreach (var field in source.Unindexed)
        {
            await PostAsync("indexes/create", name, $$""", "indexParams": [{"fieldName": "{{field}}", "indexType": "AUTOINDEX"}]""");
        }

        await PostAsync("collections/load", name);
        var rows = new List<string>();
        var dynamic = (await PostAsync("collections/describe", name)).Contains("\"enableDynamicField\":true") ? "$meta" : "id";
        foreach (var partition in source.Partitions.Select(partition => $"\"{partition}\"").Append(""))
        {
            foreach (var (field, limit) in new[] { ("*", 1000), (dynamic, 1000), ("count(*)", 0) })
            {
                var found = await PostAsync("entities/query", name, $"""
                    , "partitionNames": [{partition}], "outputFields": ["{field}"], "limit": {limit}, "consistencyLevel": "Strong"
                    """);
                rows.AddRange(JsonElement.Parse(found).EnumerateArray().Select(row => $"{partition}: " + string.Join(
                    ", ", row.EnumerateObject().Select(member => member.ToString()).Order(StringComparer.Ordinal))));
            }
        }

        if (source.HasFunction)
        {
            var hits = await PostAsync("entities/search", name, """
                , "data": ["quick fox"], "annsField": "bm25", "limit": 1000, "consistencyLevel": "Strong"
                """);
            rows.AddRange(JsonElement.Parse(hits).EnumerateArray().Select(hit => $"hit {hit.GetProperty("id")}").Order());
        }

        return rows;
    }

    private Task<string> PostAsync(string route, string name, string members = "") =>
        server.TextAsync(route, $$"""{"collectionName": "{{name}}"{{members}}}""");
}
