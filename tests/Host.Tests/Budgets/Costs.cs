using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>
/// Measures the rows of <see cref="BudgetTests"/>. Each cost is the minimum of several samples, because timers, cold caches and the test
/// runner can only add to it.
/// </summary>
[CollectionDefinition(nameof(Costs), DisableParallelization = true)]
public sealed class Costs : IAsyncLifetime
{
    private readonly Dictionary<string, long> _minimums = [];

    public long this[string cost] => _minimums[cost];

    public async Task InitializeAsync()
    {
        await MeasureFolderAsync();
        await MeasureBucketAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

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
        await SampleAsync(8, () => server.InsertAsync(rows: 100), new Counter("bytes allocated per inserted row", Allocated, 100));
    }

    private async Task MeasureBucketAsync()
    {
        using var bucket = new CountingObjectStore(new MemoryObjectStore());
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

        Counter PerOperation(string name) => new($"bucket requests per {name}", Requests(""));

        Func<long> Requests(string prefix) => () => Totals(prefix).Requests;

        ObjectRequestTotals Totals(string prefix) => bucket.ByClass.Where(c => c.Key.StartsWith(prefix, StringComparison.Ordinal))
            .Aggregate(default(ObjectRequestTotals), (sum, c) => sum + c.Value);
    }

    private async Task MeasureSearchesAsync(DocumentServer server, string state)
    {
        foreach (var (kind, request) in Documents.Searches)
        {
            var counter = new Counter($"bytes allocated per {kind} search, {state}", Allocated);
            await SampleAsync(150, () => server.SearchAsync(request), counter);
        }

        var hybrid = Documents.HybridSearch;
        await SampleAsync(150, () => server.SearchAsync(hybrid), new Counter($"bytes allocated per hybrid search, {state}", Allocated));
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
