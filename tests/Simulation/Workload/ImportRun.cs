using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// One world in which files are imported while the machine fails and the server is restarted. Readers look at the collection all the time:
/// they have to see all rows of an import or none, and each once (S12). Then rows are deleted, and their segments flushed, compacted and
/// loaded again.
/// </summary>
internal sealed class ImportRun(SimWorld world, Random random)
{
    private const string Name = "imported";
    private const int Imports = 4;
    private readonly SortedSet<long> _allowed = [0];
    private readonly List<long> _keys = [];
    private long _rows;
    private bool _hasEnded;

    public static SeedReport Run(int seed)
    {
        var files = new SimFiles();
        var world = new SimWorld(seed, Options(files));
        var run = new ImportRun(world, new Random(seed * 13 + 5));
        var client = new SimClient(world, new Random(seed), "importer");
        return world.Play(() => run.StoryAsync(client, files));
    }

    /// <summary>Reads that wait long end before the rows that they do not see come to lie where they look.</summary>
    internal static SimOptions Options(SimFiles files, SimOptions? others = null)
    {
        var options = (others ?? new()) with { ImportFiles = files };
        return options with
        {
            Proxy = options.Proxy with { ReadTimeout = TimeSpan.FromSeconds(2) },
            Compaction = options.Compaction with { ImportedAge = TimeSpan.FromSeconds(5) },
        };
    }

    private async Task StoryAsync(SimClient client, SimFiles files)
    {
        await SeedRun.CreateAsync(client, new CollectionModel(Name, 2, world.Violations));
        var readers = new[] { ConsistencyLevel.Strong, ConsistencyLevel.Eventually }.Select(LookAsync).ToList();
        var disturbing = DisturbAsync();
        for (var import = 0; import < Imports && !world.Violations.Any; import++)
        {
            var (fails, count) = (random.Next(4) == 0, random.Next(4, 12));
            var paths = Enumerable.Range(0, count).Select(i => $"{import}/{i}.json").ToList();
            var each = random.Next(5, 20);
            for (var i = 0; i < count; i++)
            {
                files.Write(paths[i], import, i, each, isWrong: fails && i == count - 1);
            }

            if (!fails)
            {
                _keys.AddRange(files.KeysOf(import));
            }

            var next = _rows + (fails ? 0 : count * each);
            _allowed.Add(next);
            await ImportAsync(world, random, client, new ImportRequest { CollectionName = Name, Files = { paths } }, fails);
            _rows = next;
            await CheckAsync(client, "after an import");
            _allowed.RemoveWhere(r => r != _rows);
        }

        _hasEnded = true;
        await Task.WhenAll([.. readers, disturbing]);
        if (!world.Violations.Any && _rows > 0)
        {
            await DeleteAsync(client);
        }
    }

    internal static async Task ImportAsync(SimWorld world, Random random, SimClient client, ImportRequest request, bool fails)
    {
        var job = 0L;
        await client.UntilOkAsync("import", async (service, call) =>
        {
            // The reply to an earlier try may have been lost.
            var known = await service.ListImportTasks(new ListImportTasksRequest { CollectionName = request.CollectionName }.Sent(), call);
            if (known.Tasks.FirstOrDefault(t => t.Infos.Any(i => i.Value == string.Join(',', request.Files))) is { } found)
            {
                job = found.Id;
                return known.Status;
            }

            var answer = await service.Import(request.Sent(), call);
            job = answer.Tasks.FirstOrDefault();
            return answer.Status;
        });
        var state = ImportState.ImportPending;
        while (state is not (ImportState.ImportCompleted or ImportState.ImportFailed) && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(10, 500)));
            await client.UntilOkAsync("get import state", async (service, call) =>
            {
                var answer = await service.GetImportState(new GetImportStateRequest { Task = job }.Sent(), call);
                state = answer.State;
                return answer.Status;
            });
        }

        if (!world.Violations.Any && state != (fails ? ImportState.ImportFailed : ImportState.ImportCompleted))
        {
            world.Violations.Add(
                "S12 an import ends as its files are", $"import {job}: {state}, a file is {(fails ? "wrong" : "not wrong")}");
        }
    }

    /// <summary>Rows that were imported are deleted by their partition's name, before and behind a compaction.</summary>
    private async Task DeleteAsync(SimClient client)
    {
        foreach (var step in new[] { 3, 4 })
        {
            var keys = _keys.Where(k => k % step == 0).ToList();
            await client.UntilOkAsync("delete", async (service, call) => (await service.Delete(new DeleteRequest
            {
                CollectionName = Name, PartitionName = "_default", Expr = $"id in [{string.Join(',', keys)}]",
            }.Sent(), call)).Status);
            _rows = _keys.Count(k => k % 3 != 0 && (step == 3 || k % 4 != 0));
            await CheckAsync(client, "after a delete");
            await client.FlushAsync(new CollectionModel(Name, 2, world.Violations));
            await client.CompactAsync(new CollectionModel(Name, 2, world.Violations));
            await world.DelayAsync(TimeSpan.FromSeconds(8));
            await CheckAsync(client, "after a compaction");
            world.Kill();
            await CheckAsync(client, "after a restart");
        }
    }

    private async Task CheckAsync(SimClient client, string when)
    {
        var count = -1L;
        await client.UntilTrueAsync("count", async () => (count = await CountAsync(ConsistencyLevel.Strong)) >= 0);
        if (count != _rows && !world.Violations.Any)
        {
            world.Violations.Add("S12 each row of an import is there once", $"{when}: {count} rows, expected {_rows}");
        }
    }

    private async Task LookAsync(ConsistencyLevel level)
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            var before = _allowed.ToList(); // The answer may be older than the end of an import that we have heard of since.
            var count = await CountAsync(level);
            if (count >= 0 && !_allowed.Contains(count) && !before.Contains(count))
            {
                world.Violations.Add("S12 a read sees all rows of an import or none",
                    $"a {level} count: {count} rows, expected {string.Join(" or ", _allowed)}");
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(5, 100)));
        }
    }

    /// <summary>−1 = no answer.</summary>
    private async Task<long> CountAsync(ConsistencyLevel level)
    {
        var cluster = await world.ClusterAsync();
        try
        {
            var answer = await cluster.Process.CallAsync(
                async () => (await cluster.Service.Query(Wire.Query(Name, "", level, 0, count: true).Sent(), new SimCall(default))).Sent());
            return answer.Status.Code == 0 ? answer.FieldsData.Longs("count(*)")[0] : -1;
        }
        catch (Scheduling.ConnectionLostException)
        {
            return -1;
        }
    }

    private async Task DisturbAsync()
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(20, 3000)));
            switch (random.Next(4))
            {
                case 0:
                    world.Cut();
                    break;
                case 1:
                    world.Kill();
                    break;
                case 2:
                    await world.RestartAsync();
                    break;
            }
        }
    }
}
