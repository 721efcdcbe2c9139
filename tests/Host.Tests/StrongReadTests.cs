using System.Buffers;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host.Tests.Compatibility;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;

namespace MiniMilvus.Host.Tests;

/// <summary>Strong reads while the bucket holds back a PUT of the log (Q1).</summary>
public sealed class StrongReadTests : IAsyncLifetime
{
    private readonly RestServer _server = new();
    private readonly HeldBucket _bucket = new();
    private readonly SampleRequests _requests = new("c");

    public async ValueTask InitializeAsync() =>
        await _server.StartAsync(TestHost.In(_server.Folder) with { StorageType = StorageType.Remote }, new() { Bucket = _bucket });

    public async ValueTask DisposeAsync()
    {
        _bucket.Released.TrySetResult();
        await _server.DisposeAsync();
    }

    [Theory, InlineData(1), InlineData(4)]
    public async Task Strong_reads_neither_wait_for_a_put_nor_add_one(int shards)
    {
        var create = _requests.Create();
        create.ShardsNum = shards;
        Succeeded(await _server.Grpc.CreateCollectionAsync(create));
        Succeeded(await _server.Grpc.CreateIndexAsync(_requests.Index()));
        await _server.GetAsync("collections/load", """{"collectionName": "c"}""");
        long[] keys = [1, 2, 3, 4, 5];
        await Task.WhenAll(keys.Select(async key => Succeeded((await _server.Grpc.InsertAsync(_requests.Insert(key))).Status)));

        _bucket.IsHolding = true;
        await ReadInEveryWayAsync(keys);
        var delete = _server.Grpc.DeleteAsync(_requests.Delete(5)).ResponseAsync;
        await _bucket.Held.Task.WaitAsync(TimeSpan.FromMinutes(1));
        var timestamp = await ReadInEveryWayAsync(keys);
        Assert.False(delete.IsCompleted);

        // An explicit guarantee includes everything below it, acknowledged or not.
        var query = _requests.Query();
        query.GuaranteeTimestamp = timestamp;
        var waiting = _server.Grpc.QueryAsync(query).ResponseAsync;
        _bucket.Released.SetResult();
        Assert.Equal(keys[..4], (await waiting).FieldsData[0].Scalars.LongData.Data);
        Succeeded((await delete).Status);
        query.GuaranteeTimestamp = await ReadInEveryWayAsync(keys[..4]);
        Succeeded((await _server.Grpc.QueryAsync(query)).Status); // Waits for anything that the reads have logged.
        Assert.Equal(1, _bucket.Puts);
    }

    /// <returns>The timestamp of the last read.</returns>
    private async Task<ulong> ReadInEveryWayAsync(long[] expected)
    {
        var (grouped, byId, boosted, ordered) = (_requests.Search(), _requests.Search(), _requests.Search(), _requests.Query());
        grouped.SearchParams.Add([Pair("group_by_field", "id"), Pair("group_size", "2"), Pair("strict_group_size", "true")]);
        byId.Ids = new IDs { IntId = new() { Data = { 1 } } };
        var boost = new FunctionSchema { Name = "boost", Type = FunctionType.Rerank };
        boost.Params.Add([Pair("reranker", "boost"), Pair("filter", "id > 2"), Pair("weight", "2")]);
        boosted.FunctionScore = new() { Functions = { boost } };
        var searches = new[] { _requests.Search(), grouped, byId, boosted }.Select(s => _server.Grpc.SearchAsync(s).ResponseAsync);
        foreach (var found in await Task.WhenAll(searches.Append(_server.Grpc.HybridSearchAsync(_requests.HybridSearch()).ResponseAsync)))
        {
            Succeeded(found.Status);
            Assert.Equal(expected, found.Results.Ids.IntId.Data);
        }

        var statistics = await _server.GetAsync("collections/get_stats", """{"collectionName": "c"}""");
        Assert.Equal(expected.Length, statistics.GetProperty("rowCount").GetInt32());
        ordered.QueryParams.Add([Pair("order_by_fields", "id"), Pair("limit", "10")]);
        var rows = await _server.Grpc.QueryAsync(ordered);
        Succeeded(rows.Status);
        Assert.Equal(expected, rows.FieldsData[0].Scalars.LongData.Data);
        return rows.SessionTs;
    }

    /// <summary>Once <see cref="IsHolding"/> is set, counts the PUTs of the log and delays them until they are released.</summary>
    private sealed class HeldBucket : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();
        private int _puts;

        public bool IsHolding { get; set; }

        public int Puts => _puts;

        public TaskCompletionSource Held { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask<ObjectInfo> PutAsync(
            string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            if (IsHolding && key.StartsWith("logs/", StringComparison.Ordinal))
            {
                Interlocked.Increment(ref _puts);
                Held.TrySetResult();
                await Released.Task.WaitAsync(ct);
            }

            return await _inner.PutAsync(key, content, condition, ct);
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            _inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);
    }
}
