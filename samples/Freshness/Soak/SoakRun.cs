using System.Collections.Concurrent;
using Grpc.Core;

namespace MiniMilvus.Freshness.Soak;

/// <summary>One trial of <see cref="SoakExperiment"/>: the load, the kill and the audit.</summary>
internal sealed class SoakRun(Trial trial, OwnServer server, double seconds)
{
    public const int ReplacementsPerSecond = 10, SearchesPerSecond = 30, Windows = 60;
    private const int DocumentsMin = 3, TemporaryDocuments = 20, TemporaryMax = 3;
    private readonly ConcurrentQueue<DocumentCollection> _temporary = new();
    private DocumentCollection[] _tenants = [];
    private double _start;

    private double Elapsed => trial.Clock.Now - _start;

    /// <param name="documents">Those of the largest collection. The k-th collection has 1/k of them, and gets 1/k of its load.</param>
    public async Task RunAsync(int collections, int documents, CancellationToken ct)
    {
        _tenants = [.. Enumerable.Range(1, collections).Select(k => New(Math.Max(DocumentsMin, documents / k), k))];
        await Parallel.ForEachAsync(_tenants, Parallelism(ct), async (tenant, token) => await tenant.CreateAsync(token));
        var subscriber = new Subscriber(trial, _tenants[0]);
        await subscriber.FollowAsync(_ => true, ct);

        _start = trial.Clock.Now;
        Func<CancellationToken, Task>[] loads =
        [
            token => LoadAsync(1, "replacement", ReplacementsPerSecond, (tenant, document) => tenant.ReplaceAsync(document, token), token),
            token => SearchAsync(2, "search of a document", (tenant, document) => tenant.SearchDocumentAsync(document, token), token),
            token => SearchAsync(3, "search of a team", (tenant, document) => tenant.SearchTeamAsync(document, token), token),
            token => SearchAsync(4, "hybrid search", (tenant, document) => tenant.SearchHybridAsync(document, token), token),
            token => subscriber.FollowAsync(_ => Elapsed >= seconds, token),
            CreateAndDropAsync,
            CyclePartitionsAsync,
            ObserveAsync,
        ];

        // The first failure ends the other loads, and is rethrown.
        await Parallel.ForEachAsync(
            loads, new ParallelOptions { MaxDegreeOfParallelism = loads.Length, CancellationToken = ct },
            async (load, token) => await load(token));
        await KillDuringWritesAsync(ct);
        await AuditAsync(subscriber, ct);
    }

    private static ParallelOptions Parallelism(CancellationToken ct) => new() { MaxDegreeOfParallelism = 8, CancellationToken = ct };

    private DocumentCollection New(int documents, int number) => new(trial, server, documents, trial.Seed + number);

    private Task<LoadResult> SearchAsync(int stream, string series, Func<DocumentCollection, int, Task> search, CancellationToken ct) =>
        LoadAsync(stream, series, SearchesPerSecond / 3.0, async (tenant, document) =>
        {
            await search(tenant, document);
            return true;
        }, ct);

    private Task<LoadResult> LoadAsync(
        int stream, string series, double perSecond, Func<DocumentCollection, int, Task<bool>> send, CancellationToken ct)
    {
        var (random, shares) = (new Random((trial.Seed * 31) + stream), Tenants.ZipfShares(_tenants.Length));
        return trial.LoadAsync(new(perSecond, 0, seconds), async request =>
        {
            var tenant = _tenants[Tenants.Choose(shares, random)];
            if (await send(tenant, random.Next(tenant.Ledger.Documents)))
            {
                trial.Record(series, Minute(request.Start - _start), "latency_ms", (trial.Clock.Now - request.Start) * 1000);
            }

            return true;
        }, ct, stream);
    }

    /// <summary>Every second one is flushed, so that a drop leaves both files and log entries to collect.</summary>
    private async Task CreateAndDropAsync(CancellationToken ct)
    {
        for (var number = 1; Elapsed < seconds; number++)
        {
            var collection = New(TemporaryDocuments, _tenants.Length + number);
            await collection.CreateAsync(ct);
            await (number % 2 == 0 ? collection.Writer.FlushAsync(cancellationToken: ct) : Task.CompletedTask);
            await collection.SearchHybridAsync(0, ct);
            _temporary.Enqueue(collection);
            if (_temporary.Count > TemporaryMax && _temporary.TryDequeue(out var oldest))
            {
                await oldest.AuditAsync(ct);
                await server.DropAsync(oldest.Table, ct);
            }

            await WaitUntilAsync(Math.Min(seconds, number * Math.Min(10, seconds / Windows)), ct);
        }
    }

    /// <summary>Their collection stays, so its drop cannot free what a partition leaves behind.</summary>
    private async Task CyclePartitionsAsync(CancellationToken ct)
    {
        var collection = New(documents: 0, number: 0);
        await collection.CreateAsync(ct);
        for (var number = 1; Elapsed < seconds; number++)
        {
            await collection.CyclePartitionAsync($"part_{number}", isFlushed: number % 10 == 0, ct);
            await WaitUntilAsync(Math.Min(seconds, number), ct);
        }

        await server.DropAsync(collection.Table, ct);
    }

    private async Task ObserveAsync(CancellationToken ct)
    {
        for (var window = 0; window < Windows; window++)
        {
            var middle = (window + 0.5) * seconds / Windows;
            await WaitUntilAsync(middle, ct);
            var (usage, sizes) = (server.Usage, await server.ObjectSizesAsync(ct));
            (string, double)[] gauges =
            [
                ("mapped_mb", usage.Memory.Mapped / 1e6), ("anonymous_mb", usage.Memory.Anonymous / 1e6),
                ("descriptors", usage.Descriptors), ("objects", sizes.Count), ("stored_mb", sizes.Sum() / 1e6),
            ];
            foreach (var (metric, value) in gauges.Where(gauge => !double.IsNaN(gauge.Item2)))
            {
                trial.Record("", Minute(middle), metric, value);
            }
        }
    }

    /// <summary>Kills the server at the first acknowledgment of many writes. The ledger accepts either outcome of the others.</summary>
    private async Task KillDuringWritesAsync(CancellationToken ct)
    {
        var writes = _tenants.Select(tenant => tenant.ReplaceAsync(0, ct)).ToList();
        await await Task.WhenAny(writes);
        await server.KillAsync();
        foreach (var write in writes)
        {
            try
            {
                await write;
            }
            catch (Exception e) when (e is RpcException or MilvusException { IsOutcomeUnknown: true })
            {
                trial.Record("", seconds / 60, "interrupted_writes", 1);
            }
        }

        await server.RestartAsync([], ct);
        server.Reconnect();
    }

    private async Task AuditAsync(Subscriber subscriber, CancellationToken ct)
    {
        DocumentCollection[] all = [.. _tenants, .. _temporary];
        var listed = await server.Reader.ListCollectionsAsync(ct);
        if (!listed.Select(found => found.Name).ToHashSet().SetEquals(all.Select(expected => expected.Reader.Name)))
        {
            trial.Violation($"expected the {all.Length} collections that were not dropped, found {listed.Count}");
        }

        await Parallel.ForEachAsync(all, Parallelism(ct), async (collection, token) =>
            trial.Record("", seconds / 60, "audited_rows", (await collection.AuditAsync(token)).Count));

        // A write to another collection supplies a timestamp above those of all earlier writes.
        var last = await all[^1].Writer.DeleteAsync("id in [-1]", cancellationToken: ct);
        await subscriber.FollowAsync(watermark => watermark >= last.Timestamp, ct);
        subscriber.Compare(await _tenants[0].AuditAsync(ct));
    }

    private Task WaitUntilAsync(double elapsed, CancellationToken ct) =>
        Task.Delay(TimeSpan.FromSeconds(Math.Max(0, elapsed - Elapsed)), ct);

    /// <summary>The end of the window that contains a moment, in minutes.</summary>
    private double Minute(double elapsed) => Math.Clamp(Math.Ceiling(elapsed / seconds * Windows), 1, Windows) * seconds / Windows / 60;
}
