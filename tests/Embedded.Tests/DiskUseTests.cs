using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Host;

namespace MiniMilvus.Embedded.Tests;

[Trait("Speed", "Slow")]
public sealed class DiskUseTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Short_runs_flush_and_delete_their_log()
    {
        // No timer fires during a run, and every upsert seals the previous one's segment.
        var options = new EmbeddedMilvusOptions
        {
            Settings = [.. AnyDisk.Settings, new("StreamingNode:TruncationInterval", "1h"), new("StreamingNode:SegmentRowsMax", "100")],
        };
        for (var run = 0; run < 9; run++)
        {
            await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, options);
            if (run == 0)
            {
                await CreateAsync(db.Client, "idle");
                await CreateAsync(db.Client, "rows");
            }

            await UpsertAsync(db.Client.GetCollection("rows"), "row", count: 100, textBytes: 50_000);
        }

        Assert.InRange(Files("logs").Sum(f => f.Length), 0, 30_000_000);
    }

    /// <summary>D4. Expired rows count as deleted.</summary>
    [Fact]
    public async Task No_file_keeps_a_deleted_or_dropped_row_after_a_compaction()
    {
        var (options, soon) = (TestHost.In(_folder.Path), TimeSpan.FromMilliseconds(50));
        await using var server = await MiniMilvusServer.StartAsync(options with
        {
            Woodpecker = options.Woodpecker with { SegmentAgeMax = TimeSpan.FromSeconds(2), RetentionTime = soon },
            StreamingNode = options.StreamingNode with { TruncationInterval = soon },
            QueryNode = options.QueryNode with { ReportInterval = soon },
            DataNode = options.DataNode with { CheckpointInterval = soon, IdleCheckpointInterval = soon },
            DataCoord = options.DataCoord with { DropTolerance = soon, IsAutomatic = false },
            Common = options.Common with { RetentionDuration = TimeSpan.Zero },
        }, default);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"));
        var (rows, dropped) = (await CreateAsync(client, "rows"), await CreateAsync(client, "dropped"));
        var expiring = await CreateAsync(client, "expiring");
        await rows.CreatePartitionAsync("old");
        await rows.CreatePartitionAsync("untouched");
        await UpsertAsync(rows, "other-row", partition: "untouched");
        await UpsertAsync(rows, "kept-row", count: 50);
        await UpsertAsync(rows, "secret-flushed");
        await UpsertAsync(rows, "secret-partition", partition: "old");
        await UpsertAsync(dropped, "secret-collection");
        await UpsertAsync(expiring, "secret-expired-flushed");
        await Task.WhenAll(rows.FlushAsync(soon), dropped.FlushAsync(soon), expiring.FlushAsync(soon));
        await UpsertAsync(expiring, "secret-expired-growing");
        await expiring.LoadAsync();
        await expiring.WaitForCollectionLoadAsync(waitingInterval: soon);
        await UpsertAsync(rows, "secret-growing");
        await rows.DropPartitionAsync("old");
        await rows.LoadAsync();
        await rows.WaitForCollectionLoadAsync(waitingInterval: soon);
        Assert.NotEmpty(FilesWith("secret-growing"));

        await dropped.DropAsync();
        await rows.DeleteAsync("id in ['secret-flushed0', 'secret-growing0']");
        await expiring.AlterAsync(new Dictionary<string, string> { ["collection.ttl.seconds"] = "1" });
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        while ((await expiring.QueryAsync("id != ''", new() { ConsistencyLevel = ConsistencyLevel.Strong })).Any(f => f.RowCount > 0))
        {
            await Task.Delay(soon, limit.Token);
        }

        Assert.NotEmpty(FilesWith("secret-expired"));
        using var http = new HttpClient();
        foreach (var collectionName in new[] { "rows", "expiring" })
        {
            using var reply = await http.PostAsJsonAsync(
                $"http://{server.GrpcAddress}/v2/vectordb/collections/compact", new { collectionName });
            Assert.Equal(0, (await reply.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("code").GetInt32());
        }

        while (FilesWith("secret").Count > 0 && !limit.IsCancellationRequested)
        {
            await Task.Delay(soon);
        }

        Assert.Empty(FilesWith("secret"));
        Assert.NotEmpty(FilesWith("kept-row"));
    }

    private static async Task<MilvusCollection> CreateAsync(MilvusClient client, string name)
    {
        var collection = await client.CreateCollectionAsync(name,
        [
            FieldSchema.CreateVarchar("id", 100, isPrimaryKey: true), FieldSchema.CreateVarchar("text", 60_000),
            FieldSchema.CreateFloatVector("vector", dimension: 2),
        ]);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        return collection;
    }

    private static Task<MutationResult> UpsertAsync(
        MilvusCollection collection, string marker, int count = 1, int textBytes = 0, string? partition = null) => collection.UpsertAsync(
        [
            FieldData.CreateVarChar("id", [.. Enumerable.Range(0, count).Select(i => $"{marker}{i}")]),
            FieldData.CreateVarChar("text", [.. Enumerable.Repeat(marker.PadRight(textBytes), count)]),
            FieldData.CreateFloatVector("vector", new float[2 * count], 2),
        ], partition);

    private FileInfo[] Files(string folder) =>
        new DirectoryInfo(Path.Combine(_folder.Path, folder)).GetFiles("*", SearchOption.AllDirectories);

    private List<string> FilesWith(string marker) => [.. Files("").Where(f => Contains(f, marker)).Select(f => f.FullName)];

    private static bool Contains(FileInfo file, string marker)
    {
        try
        {
            using var reader = new StreamReader(
                file.Open(FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete), Encoding.Latin1, false);
            return reader.ReadToEnd().Contains(marker, StringComparison.Ordinal);
        }
        catch (IOException) when (!File.Exists(file.FullName) || file.Name.Contains("lock", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }
    }
}
