using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Simulation.Liveness;

internal enum Call
{
    Write,
    Read,
    Flush,
}

/// <summary>
/// Three clients per proxy, which insert, read with Strong consistency and flush. Each has one call in flight and no timeout, so a call
/// that hangs is an outage. Every read must return each acknowledged row exactly once.
/// </summary>
internal sealed class Clients(ClusterWorld world)
{
    private const string Name = "rows";
    private const int RowsPerInsert = 4, UnexpectedError = 65535;
    private readonly List<long> _required = [];
    private readonly HashSet<long> _rejected = [];
    private readonly List<(Call Call, SimNode Proxy, double At)> _successes = [];
    private long _nextKey;
    private bool _isStopping;
    private Task _running = Task.CompletedTask;

    /// <summary>The pause between two inserts or reads of a client, in seconds.</summary>
    public double Pause { get; set; } = 1;

    public int Failures { get; private set; }

    public async Task StartAsync()
    {
        var proxy = world.Serving(Roles.Proxy);
        await CallAsync(proxy, "create", (s, c) => s.CreateCollection(Wire.Create(Name, shards: 2), c), s => s);
        await CallAsync(proxy, "index", (s, c) => s.CreateIndex(Wire.Index(Name), c), s => s);
        await CallAsync(proxy, "load", (s, c) => s.LoadCollection(new() { CollectionName = Name }, c), s => s);
        await world.WaitUntilAsync(() => world.Catalog.Replicas.Values.Count(s => s.Replicas.Any(r => r.Answers)) == 2, 10, () => "loaded");
        _running = Task.WhenAll([.. from p in world.NodesOf(Roles.Proxy) from call in Enum.GetValues<Call>() select RepeatAsync(p, call)]);
    }

    public async Task StopAsync()
    {
        _isStopping = true;
        await world.WaitUntilAsync(() => _running.IsCompleted, 120, () => "every call ends (W13)");
        await _running;
        world.Require(await ReadAsync(world.Serving(Roles.Proxy)), "the final read failed");
    }

    /// <summary>The longest time between a moment and now in which no such call through the proxy succeeded.</summary>
    public double LongestGap(Call call, double since, SimNode proxy)
    {
        double[] times = [since, .. _successes.Where(s => s.Call == call && s.At > since && s.Proxy == proxy).Select(s => s.At), world.Now];
        return times.Zip(times.Skip(1), (earlier, later) => later - earlier).Max();
    }

    private async Task RepeatAsync(SimNode proxy, Call call)
    {
        while (!_isStopping)
        {
            if (await (call switch { Call.Write => WriteAsync(proxy), Call.Read => ReadAsync(proxy), _ => FlushAsync(proxy) }))
            {
                _successes.Add((call, proxy, world.Now));
            }

            await world.DelayAsync((call == Call.Flush ? 4 : Pause) * (0.5 + (world.Random.NextDouble() / 2)));
        }
    }

    private async Task<bool> WriteAsync(SimNode proxy)
    {
        var keys = Enumerable.Range(0, RowsPerInsert).Select(_ => _nextKey++).ToList();
        var request = new InsertRequest { CollectionName = Name, NumRows = RowsPerInsert };
        request.FieldsData.AddRange(Wire.Fields([.. keys.Select(key => (key, key))]));
        var isAcked = await CallAsync(proxy, "insert", (s, c) => s.Insert(request, c), reply =>
        {
            _rejected.UnionWith(reply.Status.Retriable ? keys : []);
            return reply.Status;
        }) is not null;
        _required.AddRange(isAcked ? keys : []);
        return isAcked;
    }

    private async Task<bool> ReadAsync(SimNode proxy)
    {
        var required = _required.ToList();
        var request = new QueryRequest { CollectionName = Name, Expr = "id >= 0", ConsistencyLevel = ConsistencyLevel.Strong };
        if (await CallAsync(proxy, "query", (s, c) => s.Query(request, c), r => r.Status) is not { FieldsData: var fields })
        {
            return false;
        }

        var found = fields.Count == 0 ? [] : fields.Longs("id");
        world.Require(!required.Except(found).Any(), $"a Strong read misses rows (W1, Q1): {string.Join(' ', required.Except(found))}");
        world.Require(!found.Any(_rejected.Contains), "a read returns a row whose insert was rejected as retriable (W14)");
        _required.AddRange(found.Except(_required).ToList()); // A row with an unknown outcome must stay once it has been seen.

        // A query returns each key once even if it is stored twice, whereas a count includes both.
        var count = Wire.Query(Name, $"id in [{string.Join(',', found)}]", ConsistencyLevel.Strong, 0, count: true);
        var counted = (await CallAsync(proxy, "count", (s, c) => s.Query(count, c), r => r.Status))?.FieldsData.Longs("count(*)")[0];
        world.Require(counted is null || counted == found.Count, $"{found.Count} keys are stored in {counted} rows (S2)");
        return counted is not null;
    }

    private async Task<bool> FlushAsync(SimNode proxy)
    {
        if (await CallAsync(proxy, "flush", (s, c) => s.Flush(new() { CollectionNames = { Name } }, c), r => r.Status) is not { } begun)
        {
            return false;
        }

        var request = new GetFlushStateRequest { CollectionName = Name, FlushTs = begun.CollFlushTs[Name] };
        while (!_isStopping && await CallAsync(proxy, "flush state", (s, c) => s.GetFlushState(request, c), r => r.Status) is { } state)
        {
            if (state.Flushed)
            {
                return true;
            }

            await world.DelayAsync(0.5);
        }

        return false;
    }

    /// <returns>Null if the call failed.</returns>
    private async Task<T?> CallAsync<T>(
        SimNode proxy, string name, Func<MilvusGrpcService, ServerCallContext, Task<T>> call, Func<T, Status> statusOf)
        where T : class
    {
        try
        {
            if (proxy.Host is not { } host)
            {
                return null;
            }

            var reply = await proxy.Process.CallAsync(() => call(host.Service, new SimCall(CancellationToken.None)));
            if (statusOf(reply) is { Code: not 0 } status)
            {
                Failures++;
                world.Log.Add($"{name} through {proxy.Name}: {status.Reason}");
                world.Require(status.Code != UnexpectedError, $"{name} failed with an unexpected error: {status.Reason}");
                return null;
            }

            return reply;
        }
        catch (ConnectionLostException)
        {
            return null;
        }
    }
}
