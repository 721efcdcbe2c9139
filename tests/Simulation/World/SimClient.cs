using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Scheduling;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Simulation.World;

/// <summary>A reply, or why there is none.</summary>
internal readonly record struct Reply<T>(T? Message, Status? Status, int Generation)
    where T : class
{
    public bool IsOk => Status is { Code: 0 };

    /// <summary>No reply came: what happened is unknown.</summary>
    public bool IsLost => Status is null;

    public string Why => Status is { } status ? $"{status.Code} {status.Reason}" : "no reply";
}

/// <summary>
/// A Milvus client as the server sees it: calls the service with encoded requests, may lose a reply, may give up. Keeps the model up to
/// date and checks every answer.
/// </summary>
internal sealed class SimClient(SimWorld world, Random random, string name)
{
    private const int Unexpected = 65535;
    private const int InvalidParameter = 1100;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);
    private readonly List<(Func<Task<Reply<MutationResult>>> Send, Reply<MutationResult> First)> _keyed = [];
    private ulong _lastWrite;

    /// <summary>How often a reply is thrown away, or the client gives up before it.</summary>
    public double LossRate { get; init; }

    /// <summary>The share of writes that carry an idempotency key. They are retried until they succeed.</summary>
    public double KeyRate { get; init; }

    /// <summary>An insert as the SDKs send it: again after a lost reply, and without an idempotency key (S17).</summary>
    public async Task InsertAsync(CollectionModel model, IReadOnlyList<(long Key, long? Value)> rows)
    {
        var reply = await WriteAsync(model, "insert", rows);
        for (var attempt = 0; attempt < 3 && reply.IsLost; attempt++)
        {
            model.Of(rows[0].Key).Writes[^1].Op.MayRepeat = true;
            reply = await WriteAsync(model, "insert", rows);
            Happened.Shared.AddIf(reply.IsOk, Happened.InsertResent);
        }
    }

    /// <param name="rpc">insert, upsert, delete, or replace: an upsert whose filter deletes the rows without a value.</param>
    public async Task<Reply<MutationResult>> WriteAsync(
        CollectionModel model, string rpc, IReadOnlyList<(long Key, long? Value)> rows, string partition = "", string? expression = null)
    {
        var cluster = await world.ClusterAsync();
        var key = random.NextDouble() < KeyRate ? $"{name}/{_keyed.Count}".Replace(' ', '-') : null;
        var op = model.Begin(rows, cluster.Generation, reachesAllShards: key is not null || rpc == "replace");
        op.MayRepeat = rpc == "replace" && model.Shards > 1;
        List<(long, long)> written = [.. rows.Where(r => r.Value is not null).Select(r => (r.Key, r.Value ?? 0))];
        var fields = written.Count == 0 ? [] : Wire.Fields(written, model.HasText).ToList();
        var reply = await SendAsync();
        if (key is not null)
        {
            var wasUnknown = reply.IsLost;
            await UntilTrueAsync($"{rpc} with key {key}", async () => reply.IsOk || (reply = await SendAsync()).IsOk);
            _keyed.Add((SendAsync, reply));
            Happened.Shared.Add(wasUnknown ? Happened.KeyRetried : "a write had an idempotency key");
        }

        if (reply.IsOk)
        {
            model.Acked(op, reply.Message!.Timestamp);
            world.Acks.Add((world.Scheduler.Now, model.Name, reply.Message.Timestamp));
            _lastWrite = reply.Message.Timestamp;
        }
        else
        {
            op.Outcome = reply.Status?.Code == InvalidParameter ? Outcome.Refused : Outcome.Unknown;
        }

        var sent = string.Join(", ", rows.Select(r => $"{r.Key}={r.Value?.ToString() ?? "x"}"));
        world.Log.Add($"{name}: {rpc} {model.Name} {sent} -> {op.Outcome} {(reply.IsOk ? op.Tick.ToString() : reply.Why)}");
        return reply;

        async Task<Reply<MutationResult>> SendAsync() => await CallAsync(await world.ClusterAsync(), rpc, true, (service, call) =>
        {
            if (key is not null)
            {
                call.RequestHeaders.Add(Contracts.IdempotencyHeaders.Key, key);
            }

            var (collection, count) = (model.Name, (uint)written.Count);
            return rpc switch
            {
                "insert" => service.Insert(
                    new InsertRequest { CollectionName = collection, PartitionName = partition, NumRows = count, FieldsData = { fields } }
                        .Sent(), call),
                "upsert" => service.Upsert(
                    new UpsertRequest { CollectionName = collection, PartitionName = partition, NumRows = count, FieldsData = { fields } }
                        .Sent(), call),
                "replace" => service.Upsert(
                    new UpsertRequest { CollectionName = collection, NumRows = count, FieldsData = { fields }, ReplaceFilter = expression }
                        .Sent(), call),
                _ => service.Delete(
                    new() { CollectionName = collection, Expr = expression ?? $"id in [{string.Join(',', rows.Select(r => r.Key))}]" },
                    call),
            };
        }, m => m.Status);
    }

    /// <summary>Sends an earlier write with its key again. The model is not told, so a second application fails later reads too.</summary>
    public async Task RepeatKeyedWriteAsync()
    {
        if (_keyed.Count > 0 && _keyed[random.Next(_keyed.Count)] is var (send, first) && await send() is { IsOk: true } again)
        {
            Happened.Shared.Add(again.Generation > first.Generation ? Happened.KeyRepeated : "an idempotency key was repeated");
            (first.Message!.Status, again.Message!.Status) = (null, null);
            if (!first.Message.Equals(again.Message))
            {
                world.Violations.Add("S14 a repeat returns the first result", $"{name}: expected {first.Message}, found {again.Message}");
            }
        }
    }

    /// <summary>
    /// A query of all that passes a filter, checked against the model; a Strong one of everything in a later life settles what was unknown.
    /// </summary>
    public async Task<bool> QueryAsync(CollectionModel model, ConsistencyLevel level, RowFilter? filter = null)
    {
        var (cluster, passing) = (await world.ClusterAsync(), filter ?? RowFilter.None);
        var (floor, began, isStrong) = (Floor(model, level, cluster), model.Now(), IsStrong(level));
        var reply = await ReadAsync(
            cluster, model, "query", (service, call) =>
                service.Query(Wire.Query(model.Name, passing.Text, level, Guarantee(level), count: false).Sent(), call), m => m.Status);
        if (!reply.IsOk)
        {
            return false;
        }

        var fields = reply.Message!.FieldsData;
        var rows = model.RowsOf(fields);
        CheckFloor("query", model, level, floor, reply.Message.SessionTs);
        var read = model.Observe(isStrong, began, floor, reply.Message.SessionTs, rows);
        model.CheckWhole($"{level} query of {passing.Text}", read, passing, rows);
        if (filter is not null)
        {
            Happened.Shared.Add(Happened.FilteredRead);
        }
        else if (level == ConsistencyLevel.Strong)
        {
            model.Pin(reply.Message.SessionTs, rows, reply.Generation);
        }

        return true;
    }

    public async Task<bool> CountAsync(CollectionModel model, ConsistencyLevel level, RowFilter? filter = null)
    {
        var (cluster, passing) = (await world.ClusterAsync(), filter ?? RowFilter.None);
        var (floor, began, isStrong) = (Floor(model, level, cluster), model.Now(), IsStrong(level));
        var reply = await ReadAsync(
            cluster, model, "count", (service, call) => service.Query(
                Wire.Query(model.Name, filter?.Text ?? "", level, Guarantee(level), count: true).Sent(), call), m => m.Status);
        if (!reply.IsOk)
        {
            return false;
        }

        CheckFloor("count", model, level, floor, reply.Message!.SessionTs);
        var read = model.Observe(isStrong, began, floor, reply.Message.SessionTs, []);
        model.CheckCount($"{level} count of {passing.Text}", read, passing, reply.Message.FieldsData.Longs("count(*)")[0]);
        return true;
    }

    public async Task<bool> SearchAsync(CollectionModel model, ConsistencyLevel level, int topK, RowFilter? filter = null)
    {
        var (cluster, passing) = (await world.ClusterAsync(), filter ?? RowFilter.None);
        var (floor, began, isStrong) = (Floor(model, level, cluster), model.Now(), IsStrong(level));
        var query = Wire.Vector(random.Next(1000), random.Next(1000));
        var reply = await ReadAsync(
            cluster, model, "search", (service, call) => service.Search(
                Wire.Search(model.Name, filter?.Text ?? "", query, topK, level, Guarantee(level)).Sent(), call), m => m.Status);
        if (!reply.IsOk)
        {
            return false;
        }

        var results = reply.Message!.Results;
        var keys = results.Ids?.IdFieldCase == Contracts.Wire.Schema.IDs.IdFieldOneofCase.IntId
            ? (IReadOnlyList<long>)results.Ids.IntId.Data
            : [];
        var rows = keys.Count == 0 ? [] : keys.Zip(results.FieldsData.Longs("v")).ToList();
        CheckFloor("search", model, level, floor, reply.Message.SessionTs);
        var read = model.Observe(isStrong, began, floor, reply.Message.SessionTs, rows);
        model.CheckSearch($"{level} search of {passing.Text}", read, passing, query, topK, rows, [.. results.Scores]);
        if (filter is not null)
        {
            Happened.Shared.Add(Happened.FilteredRead);
        }

        return true;
    }

    /// <summary>A BM25 search without a limit, which must return exactly the rows that contain its word.</summary>
    public async Task<bool> SearchTextAsync(CollectionModel model, ConsistencyLevel level)
    {
        var (cluster, word) = (await world.ClusterAsync(), Wire.Words[random.Next(Wire.Words.Length)]);
        var (floor, began, isStrong) = (Floor(model, level, cluster), model.Now(), IsStrong(level));
        var request = Wire.SearchText(model.Name, word, level, Guarantee(level));
        var reply = await ReadAsync(cluster, model, "text search", (service, call) => service.Search(request.Sent(), call), m => m.Status);
        if (reply is not { IsOk: true, Message: { } answer })
        {
            return false;
        }

        var rows = model.RowsOf(answer.Results.FieldsData);
        CheckFloor("text search", model, level, floor, answer.SessionTs);
        var read = model.Observe(isStrong, began, floor, answer.SessionTs, rows);
        model.CheckWhole($"{level} search for '{word}'", read, RowFilter.Matching(word), rows);
        Happened.Shared.Add(rows.Count > 0 ? Happened.TextSearch : "a BM25 search had no hits");
        return true;
    }

    public async Task<bool> FlushAsync(CollectionModel model)
    {
        var cluster = await world.ClusterAsync();
        return (await CallAsync(cluster, "flush", true,
            (service, call) => service.Flush(new FlushRequest { CollectionNames = { model.Name } }.Sent(), call), m => m.Status)).IsOk;
    }

    /// <summary>Asks for a compaction, as a user may at any time.</summary>
    public async Task<bool> CompactAsync(CollectionModel model)
    {
        var cluster = await world.ClusterAsync();
        return (await CallAsync(
            cluster, "compact", true, (service, call) =>
                service.ManualCompaction(new ManualCompactionRequest { CollectionName = model.Name }.Sent(), call), m => m.Status)).IsOk;
    }

    /// <summary>Until it is there, also when only the reply was lost.</summary>
    public Task AddFieldAsync(string collection) => UntilOkAsync($"add a field to {collection}", async (service, call) =>
    {
        var status = await service.AddCollectionField(Wire.Field(collection).Sent(), call);
        return status.Reason.StartsWith("duplicate field name", StringComparison.Ordinal) ? new Status() : status;
    });

    /// <summary>Repeats a command that may be repeated until it is done: through failures and lives of the server.</summary>
    public async Task UntilOkAsync(string rpc, Func<MilvusGrpcService, ServerCallContext, Task<Status>> call)
    {
        for (var attempt = 0; attempt < 200; attempt++)
        {
            var reply = await CallAsync(await world.ClusterAsync(), rpc, true, call, s => s);
            world.Log.Add($"{name}: {rpc} -> {(reply.IsOk ? "ok" : reply.Why)}");
            if (reply.IsOk)
            {
                return;
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(50, 1500)));
        }

        world.Violations.Add("W13 a command that is repeated gets done", $"{rpc}: refused 200 times");
    }

    /// <summary>Reads until it works: a server that lives must answer within a bound.</summary>
    public async Task UntilTrueAsync(string what, Func<Task<bool>> read)
    {
        for (var attempt = 0; attempt < 100; attempt++)
        {
            if (await read() || world.Violations.Any)
            {
                return;
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(500));
        }

        world.Violations.Add("W13 a read that is repeated is answered", $"{what}: refused 100 times");
    }

    /// <summary>
    /// The least snapshot of a read at a level: for Session the client's own last write, which it hands in as its guarantee.
    /// </summary>
    private ulong Floor(CollectionModel model, ConsistencyLevel level, SimCluster cluster) => level switch
    {
        ConsistencyLevel.Strong => model.LastAcked,
        // Where somebody sets the clock, timestamps may run at half speed: what was acked 10 s ago is 5 s old at least.
        ConsistencyLevel.Bounded when world.StepsClock =>
            world.Acks.Where(a => a.Collection == model.Name && a.At <= world.Scheduler.Now - TimeSpan.FromSeconds(11).Ticks)
                .Select(a => a.Tick).DefaultIfEmpty().Max(),
        ConsistencyLevel.Bounded => (ulong)(cluster.Process.Time.GetUtcNow().ToUnixTimeMilliseconds() - 5000
            - (world.Options.IsCluster ? SimWorld.SkewMilliseconds : 0)) << 18,
        ConsistencyLevel.Session => _lastWrite,
        _ => 0,
    };

    private bool IsStrong(ConsistencyLevel level) => level is ConsistencyLevel.Strong or ConsistencyLevel.Session && Guarantee(level) == 0;

    private ulong Guarantee(ConsistencyLevel level) => level switch
    {
        ConsistencyLevel.Session => _lastWrite,
        ConsistencyLevel.Bounded => 2, // Without this mark, the request counts as naming no level.
        _ => 0,
    };

    private async Task<Reply<T>> ReadAsync<T>(
        SimCluster cluster, CollectionModel model, string rpc, Func<MilvusGrpcService, ServerCallContext, Task<T>> call,
        Func<T, Status> status)
        where T : class, IMessage<T>, new()
    {
        world.Reads[model.Name] = world.Reads.GetValueOrDefault(model.Name) + 1;
        try
        {
            return await CallAsync(cluster, rpc, false, call, status);
        }
        finally
        {
            world.Reads[model.Name]--;
        }
    }

    private void CheckFloor(string what, CollectionModel model, ConsistencyLevel level, ulong floor, ulong snapshot)
    {
        if (snapshot < floor)
        {
            world.Violations.Add("Q1 a read runs at or above its guarantee",
                $"{level} {what} of {model.Name}: ran at {snapshot}, expected at least {floor}");
        }
    }

    public async Task<Reply<T>> CallAsync<T>(
        SimCluster cluster, string rpc, bool mayLose, Func<MilvusGrpcService, ServerCallContext, Task<T>> call, Func<T, Status> status,
        SimNode? proxy = null, bool mayBeInvalid = false)
        where T : class, IMessage<T>, new()
    {
        proxy ??= world.PickProxy();
        world.Operations++;
        var loses = mayLose && random.NextDouble() < LossRate;
        var gives = random.NextDouble() < LossRate;
        using var stop = gives
            ? new CancellationTokenSource(TimeSpan.FromMicroseconds(random.Next(1, 20_000)), proxy.Process.Time)
            : new CancellationTokenSource();
        try
        {
            var reply = proxy.CallAsync(async host => (await call(host.Service, new SimCall(stop.Token))).Sent());
            var patience = world.DelayAsync(loses ? TimeSpan.FromMilliseconds(random.Next(1, 100)) : Patience);
            if (await Task.WhenAny(reply, patience) == patience)
            {
                if (!loses)
                {
                    world.Violations.Add("W13 every call ends", $"{name}: {rpc} has not ended within {Patience} of simulated time");
                }

                return new Reply<T>(null, null, cluster.Generation);
            }

            var message = await reply;
            var found = status(message);
            if (found.Code == Unexpected)
            {
                world.ReportDamage("errors are of a known kind, and not Internal or Corrupted", $"{name}: {rpc}: {found.Reason}");
            }

            if (found.Code == 0)
            {
                world.Succeeded++;
            }
            else
            {
                if (found.Code == InvalidParameter && !mayBeInvalid)
                {
                    world.Violations.Add("a valid request is not refused as invalid", $"{name}: {rpc}: {found.Reason}");
                }

                Happened.Shared.Add($"{rpc} was refused with code {found.Code}");
            }

            return new Reply<T>(message, found, cluster.Generation);
        }
        catch (ConnectionLostException)
        {
            return new Reply<T>(null, null, cluster.Generation);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && gives)
        {
            return new Reply<T>(null, null, cluster.Generation);
        }
        catch (Exception e)
        {
            world.Violations.Add("a call ends with a status", $"{name}: {rpc}: {e}");
            return new Reply<T>(null, null, cluster.Generation);
        }
    }
}
