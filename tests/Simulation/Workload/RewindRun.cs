using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Copies the metadata folder during a workload, and restarts the server on one of the copies after each crash. The server must either
/// reject the copy and change no file, or serve every acknowledged row. It must never reject the current metadata.
/// </summary>
internal sealed class RewindRun(SimWorld world, SimClient client, Random random)
{
    private const string Rule = "D1, D2 old metadata destroys nothing";
    private const int Rounds = 12;

    private readonly List<CollectionModel> _collections = [];
    private readonly List<StoreCopy> _copies = [];
    private StoreCopy? _current;
    private long _next;
    private int _rejected;

    public static SeedReport Run(int seed)
    {
        var world = new SimWorld(seed, new SimOptions { StepsClock = false });
        var client = new SimClient(world, new Random(seed), "restorer");
        return world.Play(new RewindRun(world, client, new Random((seed * 23) + 5)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        for (var round = 0; (round < Rounds || _rejected == 0 || _rejected == round) && !world.Violations.Any; round++)
        {
            for (var steps = random.Next(2, 8); steps > 0; steps--)
            {
                _copies.Add((await StoreCopy.TakeAsync(world)).Metadata);
                await StepAsync();
            }

            var generation = (await world.ClusterAsync()).Generation;
            world.WhileDown = RestoreAsync;
            Action crash = random.Next(2) == 0 ? world.Cut : world.Kill;
            crash();
            await world.LaterThanAsync(generation);
            (world.WhileDown, _current) = (null, null);
            foreach (var collection in _collections)
            {
                await client.UntilTrueAsync("query", () => client.QueryAsync(collection, ConsistencyLevel.Strong));
            }
        }

        await FinalCheck.RunAsync(world, await world.ClusterAsync(), client, _collections);
    }

    private async Task StepAsync()
    {
        if (random.Next(_collections.Count * 8) == 0)
        {
            _collections.Add(new CollectionModel($"c{_collections.Count}", 2, world.Violations));
            await SeedRun.CreateAsync(client, _collections[^1]);
        }

        await ChangeAsync(world, client, random, _collections[random.Next(_collections.Count)], () => _next++, pauseMax: 9000);
    }

    /// <summary>Writes, flushes, compacts, or pauses for up to so many milliseconds.</summary>
    internal static async Task ChangeAsync(
        SimWorld world, SimClient client, Random random, CollectionModel collection, Func<long> nextValue, int pauseMax)
    {
        var keys = Enumerable.Range(random.Next(60), random.Next(1, 20)).Where(key => !collection.Of(key).IsUncertain).ToList();
        await (random.Next(keys.Count == 0 ? 3 : 8) switch
        {
            0 => world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(pauseMax))), // Truncation and garbage collection run meanwhile.
            1 => client.FlushAsync(collection),
            2 => client.CompactAsync(collection),
            3 => client.WriteAsync(collection, "delete", [.. keys.Select(key => ((long)key, (long?)null))]),
            _ => client.WriteAsync(collection, "upsert", [.. keys.Select(key => ((long)key, (long?)nextValue()))]),
        });
    }

    private async Task RestoreAsync(Exception? failure)
    {
        if (_current is null)
        {
            _current = await StoreCopy.TakeAsync(world);
            await _copies[random.Next(3) == 0 ? random.Next(_copies.Count) : _copies.Count - 1].RestoreAsync(world, _current.Metadata);
            await world.DelayAsync(TimeSpan.FromSeconds(10)); // The clock passes the timestamps that the copy does not know.
            return;
        }

        if (failure is not MiniMilvusException { Kind: ErrorKind.Invalid })
        {
            world.Violations.Add(Rule, $"expected the copy to be rejected or to work, found {failure}");
        }

        var after = await StoreCopy.TakeAsync(world);
        if (!after.Logs.Matches(_current.Logs) || !after.Objects.Matches(_current.Objects))
        {
            world.Violations.Add(Rule, "a start that was rejected changed the data");
        }

        _rejected++;
        await _current.Metadata.RestoreAsync(world, after.Metadata);
        world.WhileDown = null;
    }
}
