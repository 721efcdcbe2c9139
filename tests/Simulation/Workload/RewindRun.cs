using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;
using Files = System.Collections.Generic.SortedDictionary<string, byte[]>;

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
    private readonly List<Files> _copies = [];
    private (Files Metadata, Files Data)? _current;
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
                _copies.Add(await ReadAsync("meta"));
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

        var collection = _collections[random.Next(_collections.Count)];
        var keys = Enumerable.Range(random.Next(60), random.Next(1, 20)).Where(key => !collection.Of(key).IsUncertain).ToList();
        await (random.Next(keys.Count == 0 ? 3 : 8) switch
        {
            0 => world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(9000))), // Truncation and garbage collection run meanwhile.
            1 => client.FlushAsync(collection),
            2 => client.CompactAsync(collection),
            3 => client.WriteAsync(collection, "delete", [.. keys.Select(key => ((long)key, (long?)null))]),
            _ => client.WriteAsync(collection, "upsert", [.. keys.Select(key => ((long)key, (long?)_next++))]),
        });
    }

    private async Task RestoreAsync(Exception? failure)
    {
        if (_current is not var (metadata, data))
        {
            _current = (await ReadAsync("meta"), await ReadAsync("logs", "objects"));
            await WriteMetadataAsync(_copies[random.Next(3) == 0 ? random.Next(_copies.Count) : _copies.Count - 1]);
            await world.DelayAsync(TimeSpan.FromSeconds(10)); // The clock passes the timestamps that the copy does not know.
            return;
        }

        if (failure is not MiniMilvusException { Kind: ErrorKind.Invalid })
        {
            world.Violations.Add(Rule, $"expected the copy to be rejected or to work, found {failure}");
        }

        var after = await ReadAsync("logs", "objects");
        if (!after.Keys.SequenceEqual(data.Keys) || after.Any(file => !file.Value.SequenceEqual(data[file.Key])))
        {
            world.Violations.Add(Rule, "a start that was rejected changed the data");
        }

        _rejected++;
        await WriteMetadataAsync(metadata);
        world.WhileDown = null;
    }

    private async Task<Files> ReadAsync(params string[] roots)
    {
        var (disk, files, folders) = (world.Mount(), new Files(StringComparer.Ordinal), new Queue<string>(roots));
        while (folders.TryDequeue(out var folder))
        {
            foreach (var name in await disk.ListFilesAsync(folder, default))
            {
                await using var file = await disk.OpenAsync($"{folder}/{name}", DiskOpenMode.Read, default);
                await file.ReadAtAsync(0, files[$"{folder}/{name}"] = new byte[file.Length], default);
            }

            foreach (var name in (await disk.ListFoldersAsync(folder, default)).Where(name => name != ".staging"))
            {
                folders.Enqueue($"{folder}/{name}");
            }
        }

        return files;
    }

    private async Task WriteMetadataAsync(Files files)
    {
        var disk = world.Mount();
        foreach (var name in await disk.ListFilesAsync("meta", default))
        {
            await disk.DeleteFileAsync($"meta/{name}", default);
        }

        foreach (var (path, bytes) in files)
        {
            await using var file = await disk.OpenAsync(path, DiskOpenMode.CreateNew, default);
            await file.WriteAtAsync(0, bytes, default);
            await file.FlushAsync(default);
        }

        await disk.FlushDirectoryAsync("meta", default);
    }
}
