using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.MetaType;

namespace MiniMilvus.Host.Tests;

/// <summary>How servers and the move itself find the metadata during and after a move.</summary>
[Trait("Speed", "Slow")]
public sealed class MovedMetadataTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryMetaStore _etcd = new(TimeProvider.System);
    private readonly InterruptingBucket _bucket = new();

    private ServerHooks Hooks => new() { Bucket = _bucket, SharedMeta = _etcd };

    public void Dispose()
    {
        _etcd.Dispose();
        _folder.Delete();
    }

    [Fact]
    public async Task Interrupted_moves_in_all_six_directions_finish_and_are_found_without_a_setting()
    {
        var from = Bucket;
        await AskAsync(from, "databases/create", """{"dbName": "kept"}""");
        foreach (var to in new[] { Embedded, Etcd, Bucket, Etcd, Embedded, Bucket })
        {
            foreach (var isStored in new[] { false, true })
            {
                _bucket.StoresMarkBeforeFailing = isStored;
                await Assert.ThrowsAsync<OperationCanceledException>(() => MoveAsync(OptionsFor(from), to));
                await AssertRejectedAsync(OptionsFor(isStored ? to : from), "the move to");
            }

            _bucket.StoresMarkBeforeFailing = null;
            Assert.Contains("is now in", await MoveAsync(OptionsFor(from), to), StringComparison.Ordinal);
            Assert.Contains("is already in", await MoveAsync(OptionsFor(from), to), StringComparison.Ordinal);
            await AssertRejectedAsync(OptionsFor(from) with { MetaType = from }, "the metadata was moved to");
            Assert.Contains("kept", await AskAsync(to, "databases/list", "{}"), StringComparison.Ordinal);
            from = to;
        }
    }

    [Fact]
    public async Task Copy_of_a_running_servers_folder_is_not_moved()
    {
        await using var server = await MiniMilvusServer.StartAsync(OptionsFor(Embedded) with { MetaType = Embedded }, Hooks, default);
        var copy = Directory.CreateDirectory(Path.Combine(_folder.Path, "copy", "meta"));
        foreach (var file in new DirectoryInfo(Path.Combine(_folder.Path, "meta")).GetFiles().Where(file => char.IsLower(file.Name[0])))
        {
            file.CopyTo(Path.Combine(copy.FullName, file.Name)); // The lock files have upper-case names.
        }

        var options = OptionsFor(Embedded) with { DataFolder = copy.Parent!.FullName };
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => MoveAsync(options, Bucket));
        Assert.Contains("a copy", error.Message, StringComparison.Ordinal);
    }

    /// <summary>Only etcd is named.</summary>
    private HostOptions OptionsFor(MetaType store)
    {
        var options = TestHost.In(_folder.Path) with { StorageType = StorageType.Remote };
        return store == Etcd ? options with { MetaType = Etcd } : options;
    }

    private async Task<string> MoveAsync(HostOptions options, MetaType to)
    {
        using var output = new StringWriter();
        await MoveVerb.RunAsync(new(options, output) { Hooks = Hooks }, to, default);
        return output.ToString();
    }

    private async Task AssertRejectedAsync(HostOptions options, string reason)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => MiniMilvusServer.StartAsync(options, Hooks, default));
        Assert.StartsWith(reason, error.Message, StringComparison.Ordinal);
    }

    private async Task<string> AskAsync(MetaType store, string route, string json)
    {
        var server = new RestServer();
        await server.StartAsync(OptionsFor(store), Hooks);
        try
        {
            return await server.TextAsync(route, json);
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private sealed class InterruptingBucket : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();

        /// <summary>Null if the put of the deployment's mark succeeds.</summary>
        public bool? StoresMarkBeforeFailing { get; set; }

        public async ValueTask<ObjectInfo> PutAsync(
            string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            var stores = key == DeploymentMark.ObjectKey ? StoresMarkBeforeFailing : null;
            var info = stores is false ? throw new OperationCanceledException() : await _inner.PutAsync(key, content, condition, ct);
            return stores is true ? throw new OperationCanceledException() : info;
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            _inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);
    }
}
