using System.Collections.Immutable;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using RetentionPeriod = MiniMilvus.Core.Catalog.RetentionPeriod;
using Timestamp = MiniMilvus.Core.Time.Timestamp;
using TimeToLive = MiniMilvus.Core.Catalog.TimeToLive;

namespace MiniMilvus.Simulation.Workload;

internal enum Edit
{
    Upsert,
    Delete,
    Import,
    FailedImport,
    DropPartition,
    Truncate,
    SetTimeToLive,
    AddField,
    Compact,

    /// <summary>Copies rows to a new partition, and then deletes them from the old one.</summary>
    MoveRows,

    /// <summary>Imports rows, and then deletes those that the partition had.</summary>
    ReplaceRows,

    /// <summary>Creates an alias, deletes rows, and then drops the former alias, which leaves no timestamp in the catalog.</summary>
    ReplaceAlias,
}

/// <summary>
/// Changes the rows, partitions, aliases and time to live of one collection, and records every state. Requests are idempotent and repeated
/// until they succeed, so faults leave the model exact.
/// </summary>
internal sealed class CollectionEditor(SimWorld world, SimClient client, Random random, string name)
{
    /// <summary>Upserts stay below this key, so that they never meet a row that has moved.</summary>
    private const long FirstMovableKey = 1000;

    private static readonly string[] s_partitions = ["_default", "a", "b"];

    private Timestamp _now;

    public CollectionModel Collection { get; } = new(name, 2, world.Violations);

    /// <summary>The collection's own retention period, which it needs if its time to live changes.</summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>Idempotency keys keep a write whose outcome was unknown from being applied after its repetition.</summary>
    public bool UsesKeys { get; init; }

    /// <summary>Numbers values and imports. Editors of one world need ranges of their own.</summary>
    public int LastId { get; set; }

    public List<CollectionChange> History { get; } = [new(new([], ["_default"], [], 0, default), default, default, IsAtomic: true)];

    public CollectionState State => History[^1].State;

    public async Task CreateAsync()
    {
        await SeedRun.CreateAsync(client, Collection);
        await (Retention is { } period ? SetAsync(name, RetentionPeriod.Property, (int)period.TotalSeconds) : Task.CompletedTask);
    }

    /// <summary>Returns a timestamp at which the edit is complete.</summary>
    public async Task<Timestamp> ApplyAsync(Edit edit)
    {
        var number = random.Next(edit == Edit.DropPartition ? 1 : 0, s_partitions.Length);
        var (began, id) = (await NowAsync(), ++LastId);
        var partition = edit == Edit.MoveRows ? $"moved{id}" : s_partitions[number];
        var create = new CreatePartitionRequest { CollectionName = name, PartitionName = partition };
        await client.UntilOkAsync($"create {partition}", (s, c) => s.CreatePartition(create.Sent(), c));
        Record(State with { Partitions = State.Partitions.Add(partition) });
        switch (edit)
        {
            case Edit.Upsert:
                var rows = Enumerable.Range(0, 12).Select(_ => ((number * 100L) + random.Next(20), (long)id)).Distinct().ToList();
                var upsert = new UpsertRequest
                {
                    CollectionName = name,
                    PartitionName = partition,
                    NumRows = (uint)rows.Count,
                    FieldsData = { Wire.Fields(rows) },
                };
                await WriteAsync("upsert", (s, c) => s.Upsert(upsert.Sent(), c));
                Record(With(rows, partition, began, State.Rows.RemoveAll(r => rows.Exists(p => p.Item1 == r.Key))), isAtomic: false);
                break;
            case Edit.Delete:
                await DeleteAsync([.. State.Rows.Where(_ => random.Next(3) == 0)], partition: "");
                break;
            case Edit.Import or Edit.FailedImport:
                await ImportAsync(id, partition, began, fails: edit == Edit.FailedImport);
                break;
            case Edit.DropPartition:
                await DropAsync(partition);
                break;
            case Edit.Truncate:
                var truncate = new TruncateCollectionRequest { CollectionName = name };
                await client.UntilOkAsync("truncate", async (s, c) => (await s.TruncateCollection(truncate.Sent(), c)).Status);
                Record(State with { Rows = [] });
                break;
            case Edit.SetTimeToLive:
                await SetTimeToLiveAsync();
                break;
            case Edit.AddField:
                await client.AddFieldAsync(name);
                break;
            case Edit.Compact:
                await client.FlushAsync(Collection);
                await client.CompactAsync(Collection);
                break;
            case Edit.MoveRows:
                await MoveRowsAsync(id, partition, began);
                break;
            case Edit.ReplaceRows:
                var replaced = State.Rows.FindAll(r => r.Partition == partition);
                await ImportAsync(id, partition, began, fails: false);
                await NowAsync();
                await DeleteAsync(replaced, partition);
                break;
            case Edit.ReplaceAlias:
                await ReplaceAliasAsync($"{name}_alias{id}");
                break;
        }

        return await NowAsync();
    }

    public Task SetAsync(string collection, string key, int value) => client.UntilOkAsync($"set {key} to {value}", (s, c) =>
        s.AlterCollection(new() { CollectionName = collection, Properties = { new KeyValuePair { Key = key, Value = $"{value}" } } }, c));

    /// <summary>Also closes the intervals of the changes so far.</summary>
    public async Task<Timestamp> NowAsync()
    {
        var answer = new AllocTimestampResponse();
        await client.UntilOkAsync("now", async (s, c) => (answer = await s.AllocTimestamp(new(), c)).Status);
        _now = new Timestamp(answer.Timestamp);
        for (var i = History.Count - 1; History[i].Before == Timestamp.Max; i--)
        {
            History[i] = History[i] with { Before = _now };
        }

        return _now;
    }

    /// <summary>Reads a collection through the API, with all partitions. This lifts its time to live, which shows expired rows.</summary>
    public async Task<CollectionContent> ReadAsync(string collection)
    {
        await client.UntilOkAsync("load", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = collection }, c));
        var (described, shown, rows) = (new DescribeCollectionResponse(), new ShowPartitionsResponse(), new List<StoredRow>());
        await client.UntilOkAsync(
            "describe", async (s, c) => (described = await s.DescribeCollection(new() { CollectionName = collection }, c)).Status);
        await client.UntilOkAsync(
            "show", async (s, c) => (shown = await s.ShowPartitions(new() { CollectionName = collection }, c)).Status);
        await SetAsync(collection, TimeToLive.Property, 0);
        foreach (var partition in shown.PartitionNames)
        {
            var query = Wire.Query(collection, RowFilter.None.Text, Contracts.Wire.Common.ConsistencyLevel.Strong, 0, count: false);
            var answer = new QueryResults();
            query.PartitionNames.Add(partition);
            await client.UntilOkAsync("query", async (s, c) => (answer = await s.Query(query.Sent(), c)).Status);
            rows.AddRange(Collection.RowsOf(answer.FieldsData).Select(row => new StoredRow(partition, row.Key, row.Value)));
        }

        var seconds = described.Properties.FirstOrDefault(p => p.Key == TimeToLive.Property)?.Value ?? "0";
        return new(rows, [.. shown.PartitionNames], [.. described.Aliases], int.Parse(seconds));
    }

    private CollectionState With(List<(long Key, long Value)> rows, string partition, Timestamp began, ImmutableList<ModelRow> kept) =>
        State with { Rows = kept.AddRange(rows.Select(row => new ModelRow(new(partition, row.Key, row.Value), began))) };

    private void Record(CollectionState state, bool isAtomic = true) => History.Add(new(state, _now, Timestamp.Max, isAtomic));

    private Task WriteAsync(string rpc, Func<MilvusGrpcService, ServerCallContext, Task<MutationResult>> write)
    {
        var key = $"{name}/{History.Count}";
        return client.UntilOkAsync($"{rpc} {name}", async (service, call) =>
        {
            if (UsesKeys)
            {
                call.RequestHeaders.Add(IdempotencyHeaders.Key, key);
            }

            return (await write(service, call)).Status;
        });
    }

    /// <param name="partition">Empty for all partitions.</param>
    private async Task DeleteAsync(ImmutableList<ModelRow> rows, string partition)
    {
        var keys = string.Join(',', rows.Select(r => r.Key).Append(-1));
        var delete = new DeleteRequest { CollectionName = name, PartitionName = partition, Expr = $"id in [{keys}]" };
        await WriteAsync("delete", (s, c) => s.Delete(delete.Sent(), c));
        Record(State with { Rows = State.Rows.RemoveRange(rows) }, isAtomic: false);
    }

    private async Task ImportAsync(int id, string partition, Timestamp began, bool fails)
    {
        var files = (SimFiles)world.Options.ImportFiles!;
        var import = new ImportRequest { CollectionName = name, PartitionName = partition, Files = { $"{id}/0.json", $"{id}/1.json" } };
        files.Write(import.Files[0], id, 0, 6, isWrong: false);
        files.Write(import.Files[1], id, 1, 6, isWrong: fails);
        await ImportRun.ImportAsync(world, random, client, import, fails);
        Record(With(fails ? [] : [.. files.KeysOf(id).Select(key => (key, key))], partition, began, State.Rows));
    }

    private async Task DropAsync(string partition)
    {
        var drop = new DropPartitionRequest { CollectionName = name, PartitionName = partition };
        await client.UntilOkAsync($"drop {partition}", (s, c) => s.DropPartition(drop.Sent(), c));
        Record(State with { Rows = State.Rows.RemoveAll(r => r.Partition == partition), Partitions = State.Partitions.Remove(partition) });
    }

    private async Task SetTimeToLiveAsync()
    {
        var seconds = State.TimeToLive == 0 ? random.Next(1, 4) : random.Next(2) * 20;
        await SetAsync(name, TimeToLive.Property, seconds);
        var former = State;
        Record(former with { TimeToLive = seconds });
        var expired = former.ExpiredAt(await NowAsync());
        History[^1] = History[^1] with { State = State with { Expired = expired } };
    }

    /// <summary>One new row joins the moved ones, so that there is always something to move.</summary>
    private async Task MoveRowsAsync(int id, string target, Timestamp began)
    {
        var source = State.Rows.FindLast(r => r.Key >= FirstMovableKey)?.Partition ?? s_partitions[0];
        var moved = State.Rows.FindAll(r => r.Partition == source && r.Key >= FirstMovableKey);
        List<(long Key, long Value)> rows = [.. moved.Select(r => (r.Key, r.Stored.Value)), (FirstMovableKey + id, id)];
        var insert = new InsertRequest
        {
            CollectionName = name,
            PartitionName = target,
            NumRows = (uint)rows.Count,
            FieldsData = { Wire.Fields(rows) },
        };
        await WriteAsync("insert", (s, c) => s.Insert(insert.Sent(), c));
        Record(With(rows, target, began, State.Rows), isAtomic: false);
        await NowAsync();
        await DeleteAsync(moved, source);
        await NowAsync();
        await (s_partitions.Contains(source) ? Task.CompletedTask : DropAsync(source));
    }

    private async Task ReplaceAliasAsync(string alias)
    {
        var former = State.Aliases;
        await client.UntilOkAsync($"create {alias}", (s, c) => s.CreateAlias(new() { CollectionName = name, Alias = alias }, c));
        Record(State with { Aliases = former.Add(alias) });
        await NowAsync();
        await DeleteAsync([.. State.Rows.Take(2)], partition: "");
        foreach (var old in former)
        {
            await client.UntilOkAsync($"drop {old}", (s, c) => s.DropAlias(new() { Alias = old }, c));
            Record(State with { Aliases = State.Aliases.Remove(old) });
        }
    }
}
