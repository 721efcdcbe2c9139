namespace MiniMilvus.EndToEnd;

/// <summary>Q8: a query node with less memory than the rows that its data node leaves unsealed.</summary>
public sealed class FullQueryNodeTests
{
    [Fact]
    public async Task Only_query_node_answers_again_without_a_flush_call()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("books");
        await using var cluster = await Deployment.HostAsync(
            Topology.FiveProcesses, folder.Data, "--queryNode.growingBytesMax", $"{256 << 10}", "--queryNode.reportInterval", "200ms");
        using var client = cluster.Connect();
        await ledger.CreateAsync(client);
        for (var batch = 0; batch < 10; batch++)
        {
            Assert.True(await ledger.InsertAsync(client, batch * Ledger.BatchRows));
        }

        await ledger.AssertByQueryAsync(client);
    }
}
