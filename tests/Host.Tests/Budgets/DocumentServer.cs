using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Budgets.Documents;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>A restartable server with a collection of <see cref="Documents"/>, stored in a bucket or else in a folder.</summary>
internal sealed class DocumentServer(IObjectStore? bucket) : IAsyncDisposable, IStationSink
{
    public const int Rows = 6000;

    private readonly TemporaryFolder _folder = new();
    private RestServer? _server;
    private int _inserted;
    private int _deleted;
    private int _indexesAwaited;

    public bool IsEnabled => Volatile.Read(ref _indexesAwaited) > 0;

    private MilvusService.MilvusServiceClient Client => _server!.Grpc;

    public async Task FillAsync()
    {
        await StartAsync();
        await _server!.PostAsync("collections/create", Collection, Documents.Schema);
        await WaitForRowsAsync();
        while (_inserted < Rows)
        {
            await InsertAsync(rows: 500);
        }
    }

    /// <summary>Starts the stopped server, and waits until it serves all rows.</summary>
    public async Task ReplayAsync()
    {
        await StartAsync();
        await WaitForRowsAsync();
    }

    public Task StopAsync() => Interlocked.Exchange(ref _server, null)?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    public async Task InsertAsync(int rows)
    {
        var columns = Documents.Rows(_inserted, rows);
        Succeeded((await Client.InsertAsync(new() { CollectionName = Collection, NumRows = (uint)rows, FieldsData = { columns } })).Status);
        _inserted += rows;
    }

    public async Task UpsertAsync() => Succeeded(
        (await Client.UpsertAsync(new() { CollectionName = Collection, NumRows = 10, FieldsData = { Documents.Rows(0, 10) } })).Status);

    public async Task DeleteAsync() =>
        Succeeded((await Client.DeleteAsync(new() { CollectionName = Collection, Expr = $"id == {_deleted++}" })).Status);

    public async Task SearchAsync(SearchRequest request) => HasTenHits(await Client.SearchAsync(request));

    public async Task SearchAsync(HybridSearchRequest request) => HasTenHits(await Client.HybridSearchAsync(request));

    /// <summary>Also waits for both index files. The API does not report that of the text.</summary>
    public async Task FlushAsync()
    {
        _indexesAwaited = 2;
        await _server!.PostAsync("collections/flush", Collection);
        await UntilAsync(() => Task.FromResult(!IsEnabled));
    }

    public void Emit(in StationEvent value) => Interlocked.Add(ref _indexesAwaited, value.Station == Station.IndexBuilt ? -1 : 0);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Delete();
    }

    private static void HasTenHits(SearchResults found) => Assert.True(found.Results?.Scores.Count == 10, found.Status.Reason);

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        while (!await condition())
        {
            await Task.Delay(100, deadline.Token);
        }
    }

    private Task WaitForRowsAsync() => UntilAsync(async () =>
    {
        var count = await Client.QueryAsync(
            new() { CollectionName = Collection, OutputFields = { "count(*)" }, ConsistencyLevel = ConsistencyLevel.Strong });
        return count.FieldsData is [var column] && column.Scalars.LongData.Data[0] == _inserted;
    });

    public async Task StartAsync()
    {
        var server = new RestServer();

        // Background work whose progress depends on the machine is off: growing graphs, recall sampling and log compaction.
        var options = TestHost.In(bucket is null ? _folder.Path : server.Folder); // With a bucket, every start has an empty cache.
        options = options with
        {
            StorageType = bucket is null ? StorageType.Local : StorageType.Remote,
            QueryNode = options.QueryNode with { SearchThreads = 2, GraphStepRows = 1 << 24, MeasuresRecall = false },
            Woodpecker = options.Woodpecker with { CompactsSegments = false },
        };
        await server.StartAsync(options, new() { Bucket = bucket, Stations = this, ExportsTelemetry = false });
        _server = server;
    }
}
