using System.Diagnostics;
using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Rg;
using Label = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Query nodes in processes of their own that join resource groups by their labels, while an operator moves a collection between groups and
/// nodes, and clients write and search (Q6, Q9).
/// </summary>
public sealed class ResourceGroupTests
{
    private const string All = "__default_resource_group";
    private const int BatchRows = 20;
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task No_read_fails_or_misses_a_row_while_a_collection_moves_between_groups_and_nodes()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--roles", "coordinator,streamingnode,datanode,proxy", .. ServerProcess.SlowFailover]);
        using var channel = GrpcChannel.ForAddress($"http://{server.GrpcAddress}");
        var service = new MilvusService.MilvusServiceClient(channel);
        var joining = Task.CompletedTask;
        await using var first = await JoinAsync();
        using var client = server.Connect();
        var ledger = new Ledger("moved");
        await ledger.CreateAsync(client);
        await client.GetCollection("moved").LoadAsync();
        var isDone = false;
        var work = WorkAsync();

        var config = new ResourceGroupConfig
        {
            Requests = new ResourceGroupLimit { NodeNum = 2 },
            Limits = new ResourceGroupLimit { NodeNum = 2 },
            NodeFilter = new ResourceGroupNodeFilter { NodeLabels = { new Label { Key = "zone", Value = "east" } } },
        };
        Ok(await service.CreateResourceGroupAsync(new CreateResourceGroupRequest { ResourceGroup = "east", Config = config }));
        Ok(await service.TransferReplicaAsync(new TransferReplicaRequest
        {
            CollectionName = "moved",
            SourceResourceGroup = All,
            TargetResourceGroup = "east",
            NumReplica = 1,
        }));
        var old = Assert.Single((await ReplicaAsync()).NodeIds); // which answers, as the group has no node yet
        await using var second = await JoinAsync("MILVUS_SERVER_LABEL_zone=east");
        await UntilAsync(async () => await ReplicaAsync() is { NumOutboundNode.Count: 0 } moved && !moved.NodeIds.Contains(old));

        await using var third = await JoinAsync("MILVUS_SERVER_LABEL_zone=east");
        await UntilAsync(async () => (await GroupAsync("east")).NumAvailableNode == 2);
        Assert.Equal(old, Assert.Single((await GroupAsync(All)).Nodes).NodeId);
        var source = Assert.Single((await ReplicaAsync()).NodeIds);
        var target = (await GroupAsync("east")).Nodes.Single(n => n.NodeId != source).NodeId;
        var balance = new LoadBalanceRequest { CollectionName = "moved", SrcNodeID = source, DstNodeIDs = { old } };
        Assert.Equal(901, (await service.LoadBalanceAsync(balance)).Code);
        balance.DstNodeIDs[0] = target;
        Ok(await service.LoadBalanceAsync(balance));
        Assert.Equal(target, Assert.Single((await ReplicaAsync()).NodeIds));
        await (source < target ? second : third).KillAsync();

        isDone = true;
        await work;
        await ledger.AssertByQueryAsync(client);

        Task<ServerProcess> JoinAsync(params string[] environment)
        {
            var command = ServerProcess.Command(folder.Data, "--roles", "querynode", "--coordinator", server.GrpcAddress);
            var node = ServerProcess.StartAsync(["env", .. environment, .. command]);
            joining = node;
            return node;
        }

        // Each row is written and then found by a Strong search: none of them may fail, or miss it.
        async Task WorkAsync()
        {
            for (var next = 0L; !isDone; next += BatchRows)
            {
                await Task.WhenAny(joining, Task.Delay(100)); // Full load would only slow down the start of a process.
                Assert.True(await ledger.InsertAsync(client, next, BatchRows), server.Log());
                var found = await client.GetCollection("moved").SearchAsync<float>(
                    "vector", [Ledger.VectorOf(next)], SimilarityMetricType.L2, limit: 1,
                    new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong });
                Assert.Equal([next], found.Ids.LongIds!);
            }
        }

        async Task UntilAsync(Func<Task<bool>> holds)
        {
            for (var began = Stopwatch.StartNew(); !await holds(); await Task.Delay(50))
            {
                Assert.True(began.Elapsed < s_patience && !work.IsFaulted, $"{work.Exception}\n{await ReplicaAsync()}\n{server.Log()}");
            }
        }

        async Task<ReplicaInfo> ReplicaAsync() =>
            Assert.Single((await service.GetReplicasAsync(new GetReplicasRequest { CollectionName = "moved" })).Replicas);

        async Task<ResourceGroup> GroupAsync(string name) =>
            (await service.DescribeResourceGroupAsync(new DescribeResourceGroupRequest { ResourceGroup = name })).ResourceGroup;
    }

    private static void Ok(Status status) => Assert.Equal((0, ""), (status.Code, status.Reason));
}
