using System.Buffers;
using System.Collections.Concurrent;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>Where a server with a bucket keeps its metadata, and when it refuses to start or answer.</summary>
public sealed class MetadataPlaceTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Bucket _bucket = new(new MemoryObjectStore());

    private HostOptions Options => TestHost.In(_folder.Path) with { StorageType = StorageType.Remote };

    private bool HasLocalMetadata => Directory.Exists(Path.Combine(_folder.Path, "meta"));

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Existing_deployment_keeps_its_folder_and_no_other_server_adopts_its_bucket()
    {
        await RunAsync(Options with { MetaType = MetaType.Embedded });
        await RunAsync(Options);
        await AssertRejectedAsync(Options with { MetaType = MetaType.Bucket }, "the metadata is missing");
        await AssertRejectedAsync(Options with { DataFolder = Path.Combine(_folder.Path, "empty") }, "the metadata is missing");
        Assert.Empty(await ListAsync("meta/"));
    }

    [Fact]
    public async Task Coordinator_of_a_new_cluster_uses_its_folder()
    {
        await RunAsync(Options with { Roles = Roles.Coordinator });
        Assert.True(HasLocalMetadata);
        Assert.Empty(await ListAsync("meta/"));
    }

    [Fact]
    public async Task Rejected_start_on_the_folder_does_not_hide_the_metadata_in_the_bucket()
    {
        await RunAsync(Options);
        Assert.False(HasLocalMetadata);
        Assert.True(Directory.Exists(Path.Combine(_folder.Path, "cache")));
        await AssertRejectedAsync(Options with { MetaType = MetaType.Embedded }, "the metadata is missing");
        await RunAsync(Options);
    }

    [Fact]
    public async Task Lost_end_of_the_journal_is_named()
    {
        await RunAsync(Options);
        var journal = await ListAsync("meta/");
        foreach (var info in journal.Skip(5))
        {
            await _bucket.DeleteAsync(info.Key, default);
        }

        await AssertRejectedAsync(Options, $"'{journal[5].Key}' is missing");
    }

    [Fact]
    public async Task Store_without_working_conditions_never_holds_the_metadata()
    {
        _bucket.Condition = _ => PutCondition.Always;
        await AssertRejectedAsync(Options, "ignores it");

        _bucket.Condition = put => put is PutCondition.None ? put : throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "501");
        await AssertRejectedAsync(Options with { MetaType = MetaType.Bucket }, "has no conditional puts");
        await AssertRejectedAsync(Options, "--metaType embedded and keep the data folder");
        await RunAsync(Options with { MetaType = MetaType.Embedded });
        await RunAsync(Options);
        Assert.True(HasLocalMetadata);
        Assert.Empty(await ListAsync("meta/"));
    }

    [Fact]
    public async Task Restart_shortens_the_probe_but_notices_a_store_that_now_ignores_conditions()
    {
        await RunAsync(Options);
        _bucket.Puts.Clear();
        await RunAsync(Options);
        Assert.Single(_bucket.Puts.Distinct(), key => key.StartsWith("probe/", StringComparison.Ordinal) && key != "probe/link");

        _bucket.Condition = _ => PutCondition.Always;
        await AssertRejectedAsync(Options, "ignores it");
    }

    [Fact, Trait("Speed", "Slow")]
    public async Task Deposed_server_that_is_cut_off_does_not_answer_from_its_old_catalog() // Q12
    {
        var (old, link) = (new RestServer(), new Bucket(_bucket));
        await old.StartAsync(Options with { DataFolder = old.Folder }, new() { Bucket = link });
        try
        {
            await old.GetAsync("collections/create", """{"collectionName": "c", "dimension": 2}""");
            link.IsCut = true;
            await RunAsync(Options);
            var answer = await old.AskAsync("entities/query", """{"collectionName": "c", "limit": 1, "consistencyLevel": "Eventually"}""");
            Assert.Contains("lease has expired", answer.GetRawText(), StringComparison.Ordinal);
        }
        finally
        {
            link.IsCut = false;
            await old.DisposeAsync();
        }
    }

    private ValueTask<List<ObjectInfo>> ListAsync(string prefix) => _bucket.ListAsync(prefix, default).ToListAsync();

    private async Task RunAsync(HostOptions options) =>
        await (await MiniMilvusServer.StartAsync(options, new ServerHooks { Bucket = _bucket }, default)).DisposeAsync();

    private async Task AssertRejectedAsync(HostOptions options, string reason)
    {
        var before = await ListAsync("");
        Assert.Contains(reason, (await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(options))).Message, StringComparison.Ordinal);
        Assert.Equal(before, await ListAsync(""));
    }

    private sealed class Bucket(IObjectStore inner) : IObjectStore
    {
        public bool IsCut { get; set; }

        public ConcurrentBag<string> Puts { get; } = [];

        public Func<PutCondition, PutCondition> Condition { get; set; } = asked => asked;

        private IObjectStore Inner => IsCut ? throw MiniMilvusException.Unavailable("cut off") : inner;

        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            Puts.Add(key);
            return Inner.PutAsync(key, content, Condition(condition), ct);
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => Inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            Inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => Inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => Inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => Inner.DeleteAsync(key, ct);
    }
}
