using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class PrewarmTests
{
    [Fact]
    public async Task Task_reports_the_slowest_replica()
    {
        await using var nodes = await ReplicaTests.Nodes.StartAsync(2);
        var task = (await PrewarmAsync(nodes.World)).TaskID;
        var at = nodes.World.Catalog.Current.FindCollection("default", "c")!.Prewarm!.At;
        await ExpectAsync(PrewarmTaskState.Pending, 0);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Loading));
        nodes[1].Prewarm = nodes[2].Prewarm = new(new Timestamp(at.Value - 1), 100, "an earlier request failed");
        await ExpectAsync(PrewarmTaskState.Pending, 0);
        nodes[1].Prewarm = new(at, 100, null);
        await ExpectAsync(PrewarmTaskState.Warming, 0);
        nodes[2].Prewarm = new(at, 40, null);
        await ExpectAsync(PrewarmTaskState.Warming, 40);
        nodes[2].Prewarm = new(at, 40, "the cache is full");
        await ExpectAsync(PrewarmTaskState.Failed, 40, "the cache is full");
        nodes[2].Prewarm = new(at.Plus(1), 100, null);
        await ExpectAsync(PrewarmTaskState.Completed, 100);

        (nodes[2].Prewarm, nodes[2].Progress) = (null, 70);
        await ExpectAsync(PrewarmTaskState.Warming, 70);
        nodes[2].LoadFailure = MiniMilvusException.Unavailable("a file is missing");
        await ExpectAsync(PrewarmTaskState.Failed, 70, "a file is missing");
        nodes[2].BeforeStatus = _ => throw MiniMilvusException.Unavailable("connection refused");
        await ExpectAsync(PrewarmTaskState.Warming, 0);

        async Task ExpectAsync(PrewarmTaskState state, int percent, string error = "")
        {
            var found = await DescribeAsync(nodes.World, task);
            Assert.Equal((task, state, percent, error), (found.TaskID, found.State, found.Progress, found.ErrorMessage));
        }
    }

    [Fact]
    public async Task Bad_ttl_and_unknown_tasks_are_rejected()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        Refused((await PrewarmAsync(world, -1)).Status, 1100, ErrorCode.IllegalArgument, "ttl_seconds");
        Refused((await PrewarmAsync(world, long.MaxValue)).Status, 1100, ErrorCode.IllegalArgument, "ttl_seconds");
        var task = (await PrewarmAsync(world, 60)).TaskID;
        Assert.Equal(TimeSpan.FromMinutes(1), ((LoadCollection)world.Coordinator.Commands[^1]).PrewarmTimeToLive);
        foreach (var malformed in new[] { "", "7", "a-b", $"{task}-1", $"{task}000" })
        {
            Refused((await DescribeAsync(world, malformed)).Status, 1100, ErrorCode.IllegalArgument, "taskID");
        }

        Refused((await DescribeAsync(world, $"{task}0")).Status, 1100, ErrorCode.IllegalArgument, "no such request");
        Ok(await world.Service.ReleaseCollection(new() { CollectionName = "c" }, world.Call()));
        Assert.Equal(101, (await DescribeAsync(world, task)).Status.Code);
        Ok(await world.Service.DropCollection(new() { CollectionName = "c" }, world.Call()));
        Assert.Equal(100, (await DescribeAsync(world, task)).Status.Code);
    }

    [Fact]
    public async Task Prewarm_loads_no_released_partition()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        Ok(await world.Service.CreatePartition(new() { CollectionName = "c", PartitionName = "a" }, world.Call()));
        Ok(await world.Service.ReleasePartitions(new() { CollectionName = "c", PartitionNames = { "a" } }, world.Call()));
        Ok((await PrewarmAsync(world)).Status);
        Assert.True(world.Catalog.Current.FindCollection("default", "c")!.FindPartition("a")!.IsReleased);
    }

    [Fact]
    public async Task Load_with_other_fields_reaches_the_coordinator()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "L2", "a", "b");
        world.Coordinator.Commands.Clear();
        Ok(await world.Service.LoadCollection(new() { CollectionName = "c", LoadFields = { "a", "b" } }, world.Call()));
        Ok(await world.Service.LoadCollection(
            new() { CollectionName = "c", LoadFields = { "a" }, SkipLoadDynamicField = true }, world.Call()));
        Assert.True(world.Coordinator.Commands is [LoadCollection { Fields: ["a"], SkipsDynamicField: true }]);
    }

    private static Task<PrewarmResponse> PrewarmAsync(Harness world, long ttl = 0) =>
        world.Service.Prewarm(new() { CollectionName = "c", TtlSeconds = ttl }, world.Call());

    private static Task<DescribePrewarmTaskResponse> DescribeAsync(Harness world, string task) =>
        world.Service.DescribePrewarmTask(new() { TaskID = task }, world.Call());
}
