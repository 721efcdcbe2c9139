using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.Client.Tests.RealServer;
using WireState = MiniMilvus.Contracts.Wire.Common.CompactionState;

namespace MiniMilvus.Client.Tests;

/// <summary>Import jobs and compactions.</summary>
[Collection(nameof(RealServer))]
public sealed class JobTests(RealServer server)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Import_takes_a_partition_options_and_an_idempotency_key()
    {
        var collection = await server.CreateAsync();
        await collection.CreatePartitionAsync("new");
        await SaveAsync("good.csv", "id,vector,note", "1,\"[1,0]\",a", "2,\"[2,0]\",b");
        var parameters = new ImportParameters { PartitionName = "new", IdempotencyKey = "monday", Options = { ["skip_columns"] = "note" } };

        var id = await collection.ImportAsync(["good.csv"], parameters);
        var job = await server.Client.WaitForImportAsync(id, timeout: s_timeout);

        Assert.Equal((ImportJobState.Completed, 100, 2, ""), (job.State, job.Progress, job.RowCount, job.Reason));
        Assert.Equal("note", job.Infos["skipped_columns"]);
        var rows = await collection.QueryAsync("id > 0", new QueryParameters { PartitionNames = { "new" } });
        Assert.Equal([1, 2], rows.Column<long>("id").Data);
        Assert.Equal(id, await collection.ImportAsync(["good.csv"], parameters));
    }

    [Fact]
    public async Task Wait_for_a_failed_import_throws_its_reason()
    {
        var collection = await server.CreateAsync();
        await SaveAsync("bad.csv", "id,vector", "one,\"[1,0]\"");

        var id = await collection.ImportAsync(["bad.csv"]);
        var error = await Assert.ThrowsAsync<MilvusException>(() => server.Client.WaitForImportAsync(id, timeout: s_timeout));

        Assert.Contains("bad.csv", error.Reason, StringComparison.Ordinal);
        Assert.Equal(ImportJobState.Failed, (await server.Client.GetImportStateAsync(id)).State);
    }

    [Fact]
    public async Task Compaction_has_merged_the_segments_when_the_wait_ends()
    {
        var collection = await server.CreateAsync();
        for (var flush = 0; flush < 2; flush++)
        {
            await collection.InsertAsync(Rows([.. Enumerable.Range(20 * flush, 20).Select(id => (long)id)]));
            await collection.FlushAsync();
        }

        var id = await collection.CompactAsync();
        await server.Client.WaitForCompactionAsync(id, timeout: s_timeout);

        Assert.Equal(CompactionState.Completed, await server.Client.GetCompactionStateAsync(id));
        var segments = await server.Client.Service.GetPersistentSegmentInfoAsync(new() { CollectionName = collection.Name });
        Assert.Equal(2, segments.Infos.Count); // One for each shard.
    }

    [Fact]
    public async Task Wait_for_a_compaction_polls_until_it_fails()
    {
        var fake = new FakeServer().Reply(
            "GetCompactionState",
            new GetCompactionStateResponse { State = WireState.Executing },
            new GetCompactionStateResponse { State = WireState.UndefiedState });
        using var client = fake.Connect();

        await Assert.ThrowsAsync<InvalidOperationException>(() => client.WaitForCompactionAsync(1, TimeSpan.Zero, s_timeout));

        Assert.Equal(2, fake.Requests.Count);
    }

    private Task SaveAsync(string name, params string[] lines) => File.WriteAllLinesAsync(Path.Combine(server.ImportFolder, name), lines);
}
