using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Cli;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>D9: damage to the output of a BM25 function changes no score, in the collection, in its fork or in a backup.</summary>
[Trait("Speed", "Slow")]
public sealed class DerivedDamageTests : IAsyncLifetime
{
    private const string OutputFile = "103-*.col";

    private readonly RestServer _before = new(), _after = new();
    private readonly TemporaryFolder _backup = new();
    private string _hits = "";

    private HostOptions Options => TestHost.In(_before.Folder) with { DataNode = new() { SmallSegmentRows = 0 } };

    private string Segments => Path.Combine(_before.Folder, "objects", "segments");

    public async ValueTask InitializeAsync()
    {
        await _before.StartAsync(Options, ServerHooks.None);
        await _before.PostAsync("collections/create", "docs", """
            'indexParams': [{'fieldName': 'sparse', 'metricType': 'BM25', 'indexName': 's'}],
            'schema': {
              'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'year', 'dataType': 'Int32', 'nullable': true},
                {'fieldName': 'text', 'dataType': 'VarChar',
                  'elementTypeParams': {'max_length': 200, 'enable_analyzer': true, 'analyzer_params': {'type': 'english'}}},
                {'fieldName': 'sparse', 'dataType': 'SparseFloatVector'}],
              'functions': [{'name': 'f', 'type': 'BM25', 'inputFieldNames': ['text'], 'outputFieldNames': ['sparse']}]}
            """);
        var rows = Enumerable.Range(1, 20)
            .Select(key => $"{{'id': {key}, 'text': 'the foxes{string.Concat(Enumerable.Repeat(" run", key))}'}}");
        await _before.PostAsync("entities/insert", "docs", $"'data': [{string.Join(',', rows)}]");
        var now = new MsgBase { Properties = { ["minimilvus.at"] = "now" } };
        var forked = await _before.Grpc.RestoreSnapshotAsync(new() { CollectionName = "docs", TargetCollectionName = "fork", Base = now });
        Assert.Equal(0, forked.Status.Code);
        _hits = await SearchAsync(_before, "docs");
        await _before.Server.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _after.DisposeAsync();
        await _before.DisposeAsync();
        _backup.Delete();
    }

    [Fact]
    public async Task Damaged_functionoutput_is_not_needed_by_a_backup_and_is_computed_again_by_a_repair()
    {
        Flip(Assert.Single(Directory.GetFiles(Segments, OutputFile, SearchOption.AllDirectories)));

        await BackUpAsync();
        using var output = new StringWriter();
        Assert.Equal(1, await VerifyVerb.RunAsync(new(Options, output), againstLog: true, default));
        Assert.Equal(0, await CommandLine.RunAsync(["repair", "segments", "--confirm", "--data", _before.Folder]));
        Assert.True(await VerifyVerb.RunAsync(new(Options, output), againstLog: true, default) == 0, output.ToString());

        await _after.StartAsync(Options, ServerHooks.None);
        await RestoreAsync();
        foreach (var collection in (string[])["docs", "fork", "restored"])
        {
            Assert.Equal(_hits, await SearchAsync(_after, collection));
        }
    }

    [Theory]
    [InlineData(null), InlineData(OutputFile), InlineData("manifest-*.json")]
    public async Task Backup_that_contains_functionoutputs_is_restored_despite_damage_to_derived_files(string? damaged)
    {
        await BackUpAsync();
        await UseSourceFilesAsync();
        if (damaged is not null)
        {
            Flip(Assert.Single(Directory.GetFiles(_backup.Path, damaged, SearchOption.AllDirectories)));
        }

        await _after.InitializeAsync();
        await RestoreAsync();

        Assert.Equal(_hits, await SearchAsync(_after, "restored"));
    }

    private static void Flip(string file)
    {
        var bytes = File.ReadAllBytes(file);
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(file, bytes);
    }

    /// <summary>The keys and scores of all hits.</summary>
    private static async Task<string> SearchAsync(RestServer server, string collection)
    {
        await server.PostAsync("collections/load", collection);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while ((await server.PostAsync("collections/get_load_state", collection)).GetProperty("loadState").GetString() != "LoadStateLoaded")
        {
            await Task.Delay(20, limit.Token);
        }

        var hits = await server.PostAsync(
            "entities/search", collection, "'data': ['fox running'], 'annsField': 'sparse', 'limit': 50, 'consistencyLevel': 'Strong'");
        Assert.Equal(20, hits.GetArrayLength());
        return hits.GetRawText();
    }

    private async Task BackUpAsync()
    {
        var request = new BackupRequest("default", "docs", _backup.Path, At: null);
        Assert.Equal(0, await BackupVerb.BackupAsync(new(Options, TextWriter.Null), request, default));
    }

    private async Task RestoreAsync()
    {
        var request = new RestoreRequest(_backup.Path, _after.Server.GrpcAddress, null, "restored", IsCheck: false);
        Assert.Equal(0, await BackupVerb.RestoreAsync(request, TextWriter.Null, TimeProvider.System, default));
    }

    /// <summary>Gives the backup the form of release 0.8.0, which copied every column and recorded no sizes.</summary>
    private async Task UseSourceFilesAsync()
    {
        var source = LocalObjectStore.View(new RealDisk(_before.Folder), "objects");
        var store = await LocalObjectStore.OpenAsync(new RealDisk(_backup.Path), "objects", default);
        var backup = (await BackupReader.OpenAsync(store, default)).Manifest;
        await store.DeleteAsync(backup.Segments.Single().ManifestPath, default);
        var path = (await source.ListKeysAsync(ObjectPaths.SegmentsRoot, default)).Single(key => Path.GetExtension(key) == ".json");
        var manifest = (await SegmentReader.OpenAsync(source, path, default)).Manifest;
        foreach (var key in manifest.Files.Select(file => file.Path).Append(path))
        {
            await store.PutAsync(key, new(await source.GetAsync(key, default)), PutCondition.Always, default);
        }

        var segment = backup.Segments.Single() with { ManifestPath = path, Checksum = Crc32C.Of(manifest.Encode()), Bytes = 0 };
        await store.PutAsync(BackupManifest.Key, new((backup with { Segments = [segment] }).Encode()), PutCondition.Always, default);
    }
}
