using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests;

/// <summary>Metadata and the place of logs and segments belong together, or the server does not start.</summary>
public sealed class DeploymentMarkTests : IDisposable
{
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);
    private readonly MemoryObjectStore _objects = new();

    public void Dispose() => _meta.Dispose();

    [Fact]
    public async Task A_place_is_marked_at_its_first_start_and_known_at_every_later_one()
    {
        await RequireAsync(_meta, _objects, "one");
        await RequireAsync(_meta, _objects, "two");
        Assert.Contains("\"one\"", System.Text.Encoding.UTF8.GetString((await _objects.GetAsync(DeploymentMark.ObjectKey, default)).Span),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_mark_is_that_of_the_format_page()
    {
        await RequireAsync(_meta, _objects, "1f0c");
        Assert.Equal("""{"id":"1f0c","isPlaced":true,"version":9}""",
            System.Text.Encoding.UTF8.GetString((await _objects.GetAsync("deployment.json", default)).Span));
        Assert.Equal((await _objects.GetAsync("deployment.json", default)).ToArray(),
            (await _meta.GetAsync("deployment", default))!.Value.ToArray());
    }

    [Fact]
    public async Task An_empty_place_is_refused_when_the_metadata_knows_of_another()
    {
        await RequireAsync(_meta, _objects, "one");
        var unmounted = new MemoryObjectStore();
        await RefusedAsync(_meta, unmounted, "has no deployment.json");
        Assert.Null(await unmounted.HeadAsync(DeploymentMark.ObjectKey, default));
        await RequireAsync(_meta, _objects, "two");
    }

    [Fact]
    public async Task Another_deployments_place_is_refused_with_metadata_of_its_own_and_with_none()
    {
        await RequireAsync(_meta, _objects, "one");
        var (others, place) = (new MemoryMetaStore(TimeProvider.System), new MemoryObjectStore());
        await RequireAsync(others, place, "two");
        await RefusedAsync(_meta, place, "belongs to deployment two");
        await RefusedAsync(new MemoryMetaStore(TimeProvider.System), place, "belongs to deployment two");
    }

    [Fact]
    public async Task A_first_start_that_a_crash_cut_short_is_taken_up_by_the_next()
    {
        await Assert.ThrowsAsync<MiniMilvusException>(() => RequireAsync(_meta, new FullStore(), "one"));
        await RequireAsync(_meta, _objects, "two");
        Assert.Contains("\"one\"", System.Text.Encoding.UTF8.GetString((await _objects.GetAsync(DeploymentMark.ObjectKey, default)).Span),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Processes_that_start_at_once_agree()
    {
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async i =>
        {
            await Task.Yield();
            await RequireAsync(_meta, _objects, $"{i}");
        }));
        await RequireAsync(_meta, _objects, "late");
    }

    [Fact]
    public async Task An_older_deployment_without_a_mark_is_marked_where_its_logs_are_and_not_where_there_are_none()
    {
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            () => DeploymentMark.RequireAsync(_meta, new MemoryObjectStore(), "the place", "one", _ => new(true), default).AsTask());
        Assert.Contains("the place is empty", e.Message, StringComparison.Ordinal);
        await RequireAsync(_meta, _objects, "two");
    }

    private static Task RequireAsync(IMetaStore meta, IObjectStore objects, string id) =>
        DeploymentMark.RequireAsync(meta, objects, "the place", id, _ => new(false), default).AsTask();

    private static async Task RefusedAsync(IMetaStore meta, IObjectStore objects, string why)
    {
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => RequireAsync(meta, objects, "new"));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Contains(why, e.Message, StringComparison.Ordinal);
    }

    private sealed class FullStore : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();

        public ValueTask<ObjectInfo> PutAsync(
            string key, System.Buffers.ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
            ValueTask.FromException<ObjectInfo>(MiniMilvusException.Unavailable("injected: no room"));

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            _inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);
    }
}
