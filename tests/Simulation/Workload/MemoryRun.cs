using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using SegmentState = MiniMilvus.Core.Catalog.SegmentState;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// A collection grows beyond the memory for sealed segments, is replaced, and must be readable after a crash. Then memory stays full, and
/// deletes, their purge and a drop must still succeed.
/// </summary>
internal sealed class MemoryRun(SimWorld world, Random random)
{
    private const string Frees = "Q13 work that frees memory proceeds", Reads = "Q14 acknowledged rows stay readable";
    private const string Deletes = "Q15 deletes and drops need no free memory";
    private const int Rows = 480, BatchRows = 40;

    private readonly SimClient _client = new(world, random, "client");
    private readonly CollectionModel _model = new("full", 2, world.Violations);

    public static SeedReport Run(int seed)
    {
        var options = SimOptions.Of(seed, (seed % 4) switch { 2 => Deployment.Bucket, 0 => Deployment.Cluster, _ => Deployment.Folder });
        var queries = options.QueryNode with { SealedBytesMax = 24 * 1024 };
        var world = new SimWorld(seed, options with { QueryNode = queries, StepsClock = false, LostAppendReplies = 0 });
        return world.Play(new MemoryRun(world, new Random(seed)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        await SeedRun.CreateAsync(_client, _model);
        var next = 0L;
        foreach (var keys in Enumerable.Range(0, 2 * Rows).Select(i => i < Rows ? i : i * 7L % Rows).Chunk(BatchRows))
        {
            await RequireAsync(Frees, "an upsert", async () =>
                (await _client.WriteAsync(_model, "upsert", [.. keys.Select(key => (key, (long?)next++))])).IsOk);
        }

        await RequireAsync(Frees, "a query", () => _client.QueryAsync(_model, ConsistencyLevel.Strong));
        var life = world.Generation;
        (world.IsMemoryFull, world.FaultCount) = (true, 1);
        world.Kill();
        await world.LaterThanAsync(life);
        await RequireAsync(Reads, "a query", () => _client.QueryAsync(_model, ConsistencyLevel.Strong));
        await RequireAsync(Reads, "a search", () => _client.SearchAsync(_model, ConsistencyLevel.Strong, 5));

        foreach (var keys in Enumerable.Range(0, Rows - BatchRows).Chunk(BatchRows))
        {
            await RequireAsync(Deletes, "a delete", async () => (await _client.WriteAsync(
                _model, "delete", [.. keys.Select(key => ((long)key, (long?)null))], expression: $"{keys[0]} <= id <= {keys[^1]}")).IsOk);
        }

        await RequireAsync(Frees, "the purge", async () => (await world.ClusterAsync()).Catalog.Current is var catalog && catalog
            .Collections.Keys.SelectMany(id => catalog.SegmentsOf(id).Values).Where(s => s.State == SegmentState.Flushed).Sum(s => s.Rows)
            < 2 * BatchRows);
        await RequireAsync(Reads, "a query", () => _client.QueryAsync(_model, ConsistencyLevel.Strong));
        await _client.UntilOkAsync("drop", (service, call) => service.DropCollection(new() { CollectionName = _model.Name }, call));
    }

    private async Task RequireAsync(string rule, string what, Func<Task<bool>> isDone)
    {
        for (var end = world.Scheduler.Now + TimeSpan.FromMinutes(1).Ticks; !world.Violations.Any && !await isDone();)
        {
            if (world.Scheduler.Now > end)
            {
                world.Violations.Add(rule, $"waited a minute for {what}");
            }

            await world.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }
}
