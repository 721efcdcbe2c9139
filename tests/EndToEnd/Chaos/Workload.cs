using System.Collections.Concurrent;
using System.Diagnostics;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// A writer and a reader for each proxy and protocol, which record their history. Each writer has its own range of keys; readers read all
/// ranges, mostly where the writers are.
/// </summary>
internal sealed class Workload(IReadOnlyList<Uri> proxies, int seed, Stopwatch clock) : IAsyncDisposable
{
    private const int KeysPerWriter = 1_000_000;
    private const int KeysPerRead = 32;
    private const int RecentKeys = 24;
    private readonly ConcurrentQueue<Operation> _history = new();
    private readonly ConcurrentDictionary<string, TimeSpan> _lastSuccess = new();
    private readonly List<ChaosClient> _clients = [];
    private readonly List<Task> _loops = [];
    private readonly int[] _keysUsed = new int[2 * proxies.Count];
    private volatile bool _isStopping;
    private long _version;

    public IReadOnlyCollection<Operation> History => _history;

    /// <summary>Clients pause while their proxy is not in use. Otherwise their failed writes would leave most keys in doubt.</summary>
    public Func<Uri, bool> IsInUse { get; init; } = _ => true;

    public void Start()
    {
        for (var i = 0; i < _keysUsed.Length; i++)
        {
            _loops.Add(WriteAsync(Connect("writer", i), i, new Random((seed * 100) + i)));
            _loops.Add(ReadAsync(Connect("reader", i), new Random((seed * 100) + 50 + i)));
        }
    }

    /// <summary>The clients that have not completed an operation begun after <paramref name="since"/>.</summary>
    public List<string> Stalled(TimeSpan since)
    {
        _loops.Find(loop => loop.IsFaulted)?.GetAwaiter().GetResult();
        return [.. _clients.Where(c => IsInUse(c.Proxy) && _lastSuccess.GetValueOrDefault(c.Name) <= since)
            .Select(c => $"{c.Name}: {_history.LastOrDefault(o => o.Client == c.Name)}")];
    }

    /// <summary>Stops the clients, then queries and counts every key that was used.</summary>
    public async Task FinishAsync(TimeSpan limit)
    {
        _isStopping = true;
        await Task.WhenAll(_loops);
        var deadline = clock.Elapsed + limit;
        await Task.WhenAll(_keysUsed.Select(async (used, writer) =>
        {
            var client = _clients.Skip(2 * writer).Concat(_clients).First(c => IsInUse(c.Proxy));
            foreach (var (first, verb) in
                from block in Enumerable.Range(0, (used / KeysPerRead) + 1)
                from verb in new[] { Verb.Query, Verb.Count }
                select (block * KeysPerRead, verb))
            {
                while (await RunAsync(client, verb, Keys(writer, first, KeysPerRead)) is { Outcome: not Outcome.Succeeded } o)
                {
                    Assert.True(clock.Elapsed < deadline, $"the final reads did not finish within {limit}: {o}");
                }
            }
        }));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAny(Task.WhenAll(_loops));
        _clients.ForEach(client => client.Dispose());
    }

    private static long[] Keys(int writer, int first, int count) =>
        [.. Enumerable.Range((writer * KeysPerWriter) + first, count).Select(key => (long)key)];

    /// <summary>A recent key in three of four cases, and otherwise any, which is probably in a sealed segment.</summary>
    private static int PickKey(Random random, int used) => random.Next(random.Next(4) == 0 ? 0 : Math.Max(0, used - RecentKeys), used);

    private ChaosClient Connect(string role, int index)
    {
        var usesRest = index % 2 == 1;
        _clients.Add(new ChaosClient($"{(usesRest ? "REST" : "gRPC")} {role} at proxy-{(index / 2) + 1}", proxies[index / 2], usesRest));
        return _clients[^1];
    }

    private async Task<bool> MayContinueAsync(ChaosClient client)
    {
        while (!_isStopping && !IsInUse(client.Proxy))
        {
            await Task.Delay(100);
        }

        return !_isStopping;
    }

    private async Task WriteAsync(ChaosClient client, int writer, Random random)
    {
        var inDoubt = new HashSet<long>(); // The checker requires that these are not written again.
        while (await MayContinueAsync(client))
        {
            var (used, count) = (_keysUsed[writer], random.Next(1, 5));
            long[] old = [.. Enumerable.Range(0, count).SelectMany(_ => Keys(writer, PickKey(random, used), 1)).Except(inDoubt)];
            var verb = used == 0 || old.Length == 0 ? Verb.Insert : random.Next(5) switch
            {
                < 2 => Verb.Insert,
                < 4 => Verb.Upsert,
                _ => Verb.Delete,
            };
            Volatile.Write(ref _keysUsed[writer], used + (verb == Verb.Insert ? count : 0));
            var write = await RunAsync(client, verb, verb == Verb.Insert ? Keys(writer, used, count) : old);
            inDoubt.UnionWith(write.Outcome is Outcome.Succeeded or Outcome.Rejected ? [] : write.Keys);
            await Task.Delay(random.Next(20, 100));
        }
    }

    private async Task ReadAsync(ChaosClient client, Random random)
    {
        while (await MayContinueAsync(client))
        {
            var writer = random.Next(_keysUsed.Length);
            var first = Math.Max(0, PickKey(random, Volatile.Read(ref _keysUsed[writer])) - (KeysPerRead / 2));
            await RunAsync(client, random.Next(4) == 0 ? Verb.Count : Verb.Query, Keys(writer, first, KeysPerRead));
            await Task.Delay(random.Next(20, 100));
        }
    }

    private async Task<Operation> RunAsync(ChaosClient client, Verb verb, long[] keys)
    {
        var sent = await client.SendAsync(new Operation(client.Name, verb, keys, Interlocked.Increment(ref _version), clock.Elapsed));
        var operation = sent with { End = clock.Elapsed };
        _history.Enqueue(operation);
        if (operation.Outcome == Outcome.Succeeded)
        {
            _lastSuccess[client.Name] = operation.Begin;
        }
        else
        {
            await Task.Delay(200);
        }

        return operation;
    }
}
