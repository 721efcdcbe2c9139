using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Checks S13. Clients append unique tokens to an array in the same few rows through several proxies, while replies are lost, channels
/// change owners and the server crashes. Another client keeps replacing and deleting one of the rows.
/// </summary>
internal sealed class PartialUpsertRun(SimWorld world, Random random)
{
    private const string Name = "updated";
    private const string Rule = "S13 partial upserts of one row are serialized";
    private const int Clients = 6;
    private const int AppendsPerClient = 25;
    private const long ResetKey = 9;
    private readonly List<Append> _appends = [];
    private readonly List<(ulong Tick, IReadOnlyList<long> Tokens)> _readsAfterResets = [];
    private long _lastToken;
    private bool _hasEnded;

    public static SeedReport Run(int seed)
    {
        var deployment = seed % 2 == 0 ? Deployment.Cluster : Deployment.Folder;
        var world = new SimWorld(seed, new SimOptions { Deployment = deployment, Proxies = 3, LostAppendReplies = 0.1 });
        var client = new SimClient(world, new Random(seed), "client") { LossRate = 0.02 };
        return world.Play(() => new PartialUpsertRun(world, new Random((seed * 17) + 3)).StoryAsync(client));
    }

    private async Task StoryAsync(SimClient client)
    {
        var create = Wire.Create(Name, shards: 2);
        var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
        schema.Fields.Add(new FieldSchema
        {
            Name = "tokens", DataType = DataType.Array, ElementType = DataType.Int64,
            TypeParams = { new Contracts.Wire.Common.KeyValuePair { Key = "max_capacity", Value = "4096" } },
        });
        create.Schema = schema.ToByteString();
        await client.UntilOkAsync("create", (s, c) => s.CreateCollection(create.Sent(), c));
        await client.UntilOkAsync("index", (s, c) => s.CreateIndex(Wire.Index(Name).Sent(), c));
        await client.UntilOkAsync("load", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = Name }.Sent(), c));

        Task[] background = [ResetAsync(client), CrashAsync(), new NodeFaults(world).RunAsync(Roles.StreamingNode, () => !_hasEnded)];
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => AppendAsync(client)).ToList());
        _hasEnded = true;
        await Task.WhenAll(background);
        for (var key = 0L; key < 4; key++)
        {
            CheckTokens(key, await ReadAsync(client, key));
        }

        foreach (var (tick, tokens) in _readsAfterResets)
        {
            if (_appends.Find(a => a.IsAcknowledged && a.Tick < tick && tokens.Contains(a.Token)) is { } old)
            {
                world.Violations.Add(Rule, $"token {old.Token}, written at {old.Tick}, survived the upsert or delete at {tick}");
            }
        }

        // Each crash ends a call of every client, and a cluster can crash often enough to end half of all calls.
        if (_appends.Count(a => a.IsAcknowledged) < _appends.Count / 3 || _readsAfterResets.Count == 0)
        {
            world.Violations.Add("S13 contended writes make progress",
                $"{_appends.Count(a => a.IsAcknowledged)} of {_appends.Count} appends and {_readsAfterResets.Count} resets succeeded");
        }
    }

    private void CheckTokens(long key, IReadOnlyList<long> tokens)
    {
        foreach (var append in _appends.Where(a => a.Keys.Contains(key)))
        {
            var found = tokens.Count(token => token == append.Token);
            if (found < (append.IsAcknowledged ? 1 : 0) || found > (append.IsRejected ? 0 : 1))
            {
                world.Violations.Add(Rule, $"row {key} has token {append.Token} {found} times; {append}");
            }
        }
    }

    private async Task AppendAsync(SimClient client)
    {
        for (var i = 0; i < AppendsPerClient && !world.Violations.Any; i++)
        {
            long[] keys = random.Next(2) == 0 ? [ResetKey] : [.. Enumerable.Range(0, random.Next(1, 5)).Select(key => (long)key)];
            var (request, token) = (Upsert(keys, [++_lastToken]), _lastToken);
            request.FieldOps.Add(new FieldPartialUpdateOp { FieldName = "tokens", Op = FieldPartialUpdateOp.Types.OpType.ArrayAppend });
            var reply = await SendAsync(client, (s, c) => s.Upsert(request.Sent(), c));
            _appends.Add(new Append(token, keys, reply.IsOk, reply.Status?.Retriable == true, reply.Message?.Timestamp ?? 0));

            // A conflict is not retried once another shard has failed, so it counts only if it is the cause on every shard.
            var causes = reply.Why.Split(" failed: ") is [_, _, ..] parts ? parts[1..] : [reply.Why];
            if (causes.All(cause => cause.Contains("changed concurrently", StringComparison.Ordinal)))
            {
                world.Violations.Add("S13 contended writes make progress", reply.Why);
            }

            // Most errors are backpressure, which a client has to wait out.
            await world.DelayAsync(TimeSpan.FromMilliseconds(!reply.IsOk || random.Next(8) == 0 ? random.Next(1000) : 0));
        }
    }

    private async Task ResetAsync(SimClient client)
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            var kind = random.Next(3);
            var delete = new DeleteRequest { CollectionName = Name, Expr = kind == 1 ? $"id in [{ResetKey}]" : $"id >= {ResetKey}" };
            var reply = await SendAsync(
                client, (s, c) => kind == 0 ? s.Upsert(Upsert([ResetKey], []).Sent(), c) : s.Delete(delete.Sent(), c));
            if (reply is { IsOk: true, Message.DeleteCnt: > 0 })
            {
                _readsAfterResets.Add((reply.Message.Timestamp, await ReadAsync(client, ResetKey)));
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1, 30)));
        }
    }

    private async Task CrashAsync()
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(200, 4000) * world.Options.Slowness));
            (random.Next(2) == 0 ? world.Cut : (Action)world.Kill)();
        }
    }

    private async Task<Reply<MutationResult>> SendAsync(
        SimClient client, Func<Proxy.Grpc.MilvusGrpcService, Grpc.Core.ServerCallContext, Task<MutationResult>> call) =>
        await client.CallAsync(await world.ClusterAsync(), "write", mayLose: true, call, m => m.Status);

    private static async Task<IReadOnlyList<long>> ReadAsync(SimClient client, long key)
    {
        var request = new QueryRequest
        {
            CollectionName = Name, Expr = $"id == {key}", OutputFields = { "tokens" }, ConsistencyLevel = ConsistencyLevel.Strong,
        };
        IReadOnlyList<long> tokens = [];
        await client.UntilOkAsync("query", async (service, call) =>
        {
            var answer = await service.Query(request.Sent(), call);
            var arrays = answer.FieldsData.Where(f => f.FieldName == "tokens").SelectMany(f => f.Scalars.ArrayData.Data);
            tokens = [.. arrays.SelectMany(array => array.LongData.Data)];
            return answer.Status;
        });
        return tokens;
    }

    private static UpsertRequest Upsert(long[] keys, long[] tokens)
    {
        var arrays = new ArrayArray { Data = { keys.Select(_ => new ScalarField { LongData = new LongArray { Data = { tokens } } }) } };
        var column = new FieldData { Type = DataType.Array, FieldName = "tokens", Scalars = new ScalarField { ArrayData = arrays } };
        return new UpsertRequest
        {
            CollectionName = Name, NumRows = (uint)keys.Length, FieldsData = { Wire.Fields([.. keys.Select(key => (key, 0L))]), column },
        };
    }

    /// <param name="IsRejected">A retriable error promises that nothing was written.</param>
    private sealed record Append(long Token, long[] Keys, bool IsAcknowledged, bool IsRejected, ulong Tick);
}
