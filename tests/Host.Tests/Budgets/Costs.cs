using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>
/// Measures the rows of <see cref="BudgetTests"/>. Each cost is the minimum of several samples, because timers, cold caches and the test
/// runner can only add to it.
/// </summary>
[CollectionDefinition(nameof(Costs), DisableParallelization = true)]
public sealed class Costs : IAsyncLifetime
{
    // The first requests grow buffers and fill the shared array pool, which keeps one array for each thread that returns one.
    private const int AllocationSamples = 150;

    private readonly Dictionary<string, long> _minimums = [];

    public long this[string cost] => _minimums[cost];

    public async ValueTask InitializeAsync()
    {
        await MeasureFolderAsync();
        await MeasureBucketAsync();
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static long Allocated() => GC.GetTotalAllocatedBytes(precise: true);

    private static long ReadFromFiles() =>
        File.Exists("/proc/self/io") ? long.Parse(File.ReadLines("/proc/self/io").First()["rchar:".Length..]) : 0;

    private async Task MeasureFolderAsync()
    {
        await using var server = new DocumentServer(bucket: null);
        await server.FillAsync();
        await MeasureSearchesAsync(server, "growing");
        await MeasureReplayAsync(server, "folder", ReadFromFiles);
        await server.FlushAsync();
        await server.StopAsync(); // A restart avoids waiting for the handoff.
        await server.ReplayAsync();
        await MeasureSearchesAsync(server, "sealed");
        var counter = new Counter("bytes allocated per inserted row", Allocated, 100);
        await SampleAsync(AllocationSamples, () => server.InsertAsync(rows: 100), counter);
    }

    private async Task MeasureBucketAsync()
    {
        var objects = new MemoryObjectStore();
        using var bucket = new CountingObjectStore(objects);
        await using var server = new DocumentServer(bucket);
        await server.FillAsync();
        await MeasureReplayAsync(
            server, "bucket", () => bucket.Totals.GetBytes, new Counter("bucket requests for the log per replay", Requests("logs")));
        await SampleAsync(8, () => server.SearchAsync(Documents.VectorSearch), PerOperation("strong search"));
        await SampleAsync(8, () => server.InsertAsync(rows: 10), PerOperation("insert"));
        await SampleAsync(8, () => server.InsertAsync(rows: 10), new Counter("bucket PUTs per insert", () => Totals("").Puts));
        await SampleAsync(8, server.UpsertAsync, PerOperation("upsert"));
        await SampleAsync(8, server.DeleteAsync, PerOperation("delete"));
        await SampleAsync(1, server.FlushAsync, new Counter("bucket PUTs for segments per flush", () => Totals("segments").Puts));
        await MeasureRestartAsync(objects);

        Counter PerOperation(string name) => new($"bucket requests per {name}", Requests(""));

        Func<long> Requests(string prefix) => () => Totals(prefix).Requests;

        ObjectRequestTotals Totals(string prefix) => bucket.ByClass.Where(c => c.Key.StartsWith(prefix, StringComparison.Ordinal))
            .Aggregate(default(ObjectRequestTotals), (sum, c) => sum + c.Value);
    }

    /// <summary>Starts on copies of a running server's bucket, which is what a crash leaves, and with an empty folder.</summary>
    private async Task MeasureRestartAsync(MemoryObjectStore bucket)
    {
        var rounds = long.MaxValue;
        for (var i = 0; i < 3; i++)
        {
            var copy = new MemoryObjectStore();
            foreach (var info in await bucket.ListAsync("", default).ToListAsync())
            {
                await CopyAsync(info.Key, copy);
            }

            // The owner is this process. Its last heartbeat must name one that has exited.
            var (journal, self) = (new BucketJournal(copy, BucketJournal.ServerPrefix, TimeProvider.System), ProcessMark.Self.Split('/'));
            await journal.CatchUpAsync(default);
            var once = new Retry(TimeProvider.System, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1), attemptsMax: 1);
            await journal.TryAppendAsync(JournalObjectKind.Records, $"crashed {self[0]}/{int.MaxValue}/{self[2]}", [], once, default);

            var link = new InterceptedObjects(copy);
            await using var server = new DocumentServer(link);
            rounds = Math.Min(rounds, await RequestRounds.CountAsync(link, async () =>
            {
                await server.StartAsync();
                await server.InsertAsync(rows: 1);
            }));
        }

        _minimums["bucket requests in a row from a crash to the first write"] = rounds;

        async Task CopyAsync(string key, MemoryObjectStore copy)
        {
            try
            {
                await copy.PutAsync(key, new(await bucket.GetAsync(key, default)), PutCondition.Always, default);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
            {
                // The server's cleanup has deleted it since the listing.
            }
        }
    }

    private async Task MeasureSearchesAsync(DocumentServer server, string state)
    {
        foreach (var (kind, request) in Documents.Searches)
        {
            var counter = new Counter($"bytes allocated per {kind} search, {state}", Allocated);
            await SampleAsync(AllocationSamples, () => server.SearchAsync(request), counter);
        }

        var hybrid = Documents.HybridSearch;
        var hybridCounter = new Counter($"bytes allocated per hybrid search, {state}", Allocated);
        await SampleAsync(AllocationSamples, () => server.SearchAsync(hybrid), hybridCounter);
    }

    private async Task MeasureReplayAsync(DocumentServer server, string store, Func<long> bytesRead, params Counter[] others)
    {
        for (var i = 0; i < 3; i++)
        {
            await server.StopAsync();
            await SampleAsync(1, server.ReplayAsync,
            [
                new($"bytes allocated per replayed row, {store}", Allocated, DocumentServer.Rows),
                new($"bytes read per replayed row, {store}", bytesRead, DocumentServer.Rows),
                .. others,
            ]);
        }
    }

    private async Task SampleAsync(int times, Func<Task> operation, params Counter[] counters)
    {
        for (var i = 0; i < times; i++)
        {
            var before = Array.ConvertAll(counters, c => c.Read());
            await operation();
            foreach (var ((name, read, units), start) in counters.Zip(before))
            {
                _minimums[name] = Math.Min((read() - start) / units, _minimums.GetValueOrDefault(name, long.MaxValue));
            }
        }
    }

    private sealed record Counter(string Name, Func<long> Read, int Units = 1);
}
