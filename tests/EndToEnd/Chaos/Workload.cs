using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Client;
using static MiniMilvus.Client.ConsistencyLevel;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// A writer for each proxy and protocol, and a reader for each proxy and consistency level, which record their history. Each writer has
/// its own range of keys; reads cover all ranges, mostly where the writers are. Session reads are sent by the writers.
/// </summary>
internal sealed class Workload(Target target, int seed, Stopwatch clock) : IAsyncDisposable
{
    private const int KeysPerWriter = 1_000_000;
    private const int KeysPerRead = 32;
    private const int RecentKeys = 24;
    private static readonly ConsistencyLevel[] s_readerLevels = [Strong, BoundedStaleness, Eventually];

    private readonly ConcurrentQueue<Operation> _history = new();
    private readonly Progress _progress = new();
    private readonly List<ChaosClient> _writers = [], _readers = [];
    private readonly List<Task> _loops = [];
    private readonly int[] _keysUsed = new int[2 * target.Proxies.Count];
    private volatile bool _isStopping;
    private long _version;

    public IReadOnlyCollection<Operation> History => _history;

    public void Start()
    {
        for (var proxy = 0; proxy < target.Proxies.Count; proxy++)
        {
            foreach (var writer in ChaosClient.ForBothProtocols(target, proxy, "writer"))
            {
                _loops.Add(WriteAsync(writer, _writers.Count, new Random((seed * 100) + _loops.Count)));
                _writers.Add(writer);
            }

            // Each level has its own loop, so that the weaker levels are still read while Strong reads wait.
            var readers = ChaosClient.ForBothProtocols(target, proxy, "reader");
            _readers.AddRange(readers);
            foreach (var level in s_readerLevels)
            {
                _loops.Add(ReadRepeatedlyAsync(readers, level, new Random((seed * 100) + _loops.Count)));
            }
        }
    }

    /// <summary>The clients and levels that have not completed an operation begun after <paramref name="since"/>.</summary>
    public List<string> Stalled(TimeSpan since, Uri? faultyProxy = null)
    {
        _loops.Find(loop => loop.IsFaulted)?.GetAwaiter().GetResult();
        return _progress.Stalled(since, proxy => proxy != faultyProxy && target.IsInUse(proxy));
    }

    /// <summary>Stops the clients, then queries and counts every key that was used. Every level must converge on the last writes.</summary>
    public async Task FinishAsync(TimeSpan limit)
    {
        _isStopping = true;
        await Task.WhenAll(_loops);
        var deadline = clock.Elapsed + limit;
        await Task.WhenAll(_keysUsed.Select(async (used, writer) =>
        {
            // Another client than the writer, whose Session reads do not have to wait for these keys.
            var client = _writers.Skip(writer + 1).Concat(_writers).First(c => target.IsInUse(c.Proxy));
            var last = Keys(writer, Math.Max(0, used - KeysPerRead), KeysPerRead);
            foreach (var level in (ConsistencyLevel[])[Eventually, Session, BoundedStaleness])
            {
                while (await QueryAsync(level) is var found && !found.Rows.Order().SequenceEqual((await QueryAsync(Strong)).Rows.Order()))
                {
                    Assert.True(clock.Elapsed < deadline, $"{level} reads did not converge within {limit}: {found}");
                    await Task.Delay(200);
                }
            }

            for (var first = 0; first <= used; first += KeysPerRead)
            {
                await ReadAsync(Verb.Query, Keys(writer, first, KeysPerRead), Strong);
                await ReadAsync(Verb.Count, Keys(writer, first, KeysPerRead), Strong);
            }

            Task<Operation> QueryAsync(ConsistencyLevel level) => ReadAsync(Verb.Query, last, level);

            async Task<Operation> ReadAsync(Verb verb, long[] keys, ConsistencyLevel level)
            {
                Operation read;
                while ((read = await RunAsync(client, verb, keys, level)).Outcome != Outcome.Succeeded)
                {
                    Assert.True(clock.Elapsed < deadline, $"the final reads did not finish within {limit}: {read}");
                }

                return read;
            }
        }));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAny(Task.WhenAll(_loops));
        _writers.ForEach(client => client.Dispose());
        _readers.ForEach(client => client.Dispose());
    }

    private static long[] Keys(int writer, int first, int count) =>
        [.. Enumerable.Range((writer * KeysPerWriter) + first, count).Select(key => (long)key)];

    /// <summary>A recent key in three of four cases, and otherwise any, which is probably in a sealed segment.</summary>
    private static int PickKey(Random random, int used) => random.Next(random.Next(4) == 0 ? 0 : Math.Max(0, used - RecentKeys), used);

    /// <summary>Slow replies lengthen the pause, so that a loaded machine has CPU left for failovers and restarts.</summary>
    private static Task PauseAsync(Operation last, Random random) =>
        Task.Delay(random.Next(40, 160) + (int)Math.Min(1000, 3 * (last.End - last.Begin).TotalMilliseconds));

    private static string Activity(ChaosClient client, ConsistencyLevel? level) => $"{client.Name}, {level?.ToString() ?? "write"}";

    private async Task<bool> MayContinueAsync(ChaosClient client)
    {
        while (!_isStopping && !target.IsInUse(client.Proxy))
        {
            await Task.Delay(100);
        }

        return !_isStopping;
    }

    private async Task WriteAsync(ChaosClient client, int writer, Random random)
    {
        _progress.Expect(Activity(client, null), client.Proxy);
        _progress.Expect(Activity(client, Session), client.Proxy);
        var inDoubt = new HashSet<long>(); // The checker requires that these are not written again.
        for (var i = 0; await MayContinueAsync(client); i++)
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
            _progress.Record(Activity(client, null), write.Begin, write.Outcome == Outcome.Succeeded, write);
            if (write.Outcome == Outcome.Succeeded && i % 2 == 0)
            {
                await ReadAsync(client, random.Next(2) == 0 ? writer : random.Next(_keysUsed.Length), Session, random);
            }

            await PauseAsync(write, random);
        }
    }

    private async Task ReadRepeatedlyAsync(ChaosClient[] clients, ConsistencyLevel level, Random random)
    {
        Array.ForEach(clients, client => _progress.Expect(Activity(client, level), client.Proxy));
        for (var i = 0; await MayContinueAsync(clients[0]); i++)
        {
            await PauseAsync(await ReadAsync(clients[i % clients.Length], random.Next(_keysUsed.Length), level, random), random);
        }
    }

    private async Task<Operation> ReadAsync(ChaosClient client, int writer, ConsistencyLevel level, Random random)
    {
        var first = Math.Max(0, PickKey(random, Volatile.Read(ref _keysUsed[writer])) - (KeysPerRead / 2));
        var read = await RunAsync(client, random.Next(4) == 0 ? Verb.Count : Verb.Query, Keys(writer, first, KeysPerRead), level);
        _progress.Record(Activity(client, level), read.Begin, read.Outcome == Outcome.Succeeded, read);
        return read;
    }

    private async Task<Operation> RunAsync(ChaosClient client, Verb verb, long[] keys, ConsistencyLevel level = Strong)
    {
        var request = new Operation(client.Name, verb, keys, Interlocked.Increment(ref _version), clock.Elapsed) { Level = level };
        var operation = await client.SendAsync(request) with { End = clock.Elapsed };
        _history.Enqueue(operation);
        await Task.Delay(operation.Outcome == Outcome.Succeeded ? 0 : 200);
        return operation;
    }
}
