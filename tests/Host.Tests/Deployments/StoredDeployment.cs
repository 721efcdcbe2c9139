using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests.Deployments;

/// <summary>A folder, a bucket and an etcd, which servers and commands open with any settings. No role runs.</summary>
internal sealed class StoredDeployment : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryMetaStore _etcd = new(TimeProvider.System);
    private readonly InterceptedObjects _link;

    public StoredDeployment() => _link = new(Bucket);

    public MemoryObjectStore Bucket { get; } = new();

    public string Folder => _folder.Path;

    public ServerHooks Hooks => new() { Bucket = _link, SharedMeta = _etcd, Journal = new() };

    public HostOptions OptionsFor(StorageType storage, MetaType? meta = null)
    {
        var options = TestHost.In(Folder) with { StorageType = storage, Minio = new() { BucketName = "b" } };
        return meta is { } chosen ? options with { MetaType = chosen } : options;
    }

    public CommandContext CommandFor(HostOptions options, TextWriter output) => new(options, output) { Hooks = Hooks };

    public Task CreateAsync(StorageType storage, MetaType? meta = null) =>
        OpenAsync(OptionsFor(storage, meta), (_, _) => Task.CompletedTask);

    /// <summary>Opens the stores as a server does, and closes them after <paramref name="use"/>.</summary>
    public async Task OpenAsync(HostOptions options, Func<ProcessContext, Stores, Task> use)
    {
        var setup = new ServerSetup(options, Platform.Real, NullLoggerFactory.Instance, MemoryPlan.OfLibrary) { Hooks = Hooks };
        var process = await ProcessContext.ResolveAsync(setup, new NoPorts(), new PreparedPorts(), default);
        try
        {
            await use(process, await Stores.OpenAsync(process, default));
        }
        finally
        {
            await process.CloseAsync();
        }
    }

    public async Task<string> MoveAsync(HostOptions options, MetaType to)
    {
        using var output = new StringWriter();
        await MoveVerb.RunAsync(CommandFor(options, output), to, default);
        return output.ToString();
    }

    /// <summary>Kills a move just before or just after the bucket records it.</summary>
    public async Task InterruptMoveAsync(MetaType to, bool isRecorded)
    {
        _link.Intercept = async request =>
        {
            var isRecord = request is { Verb: "put", Key: DeploymentMark.ObjectKey };
            if (isRecorded || !isRecord)
            {
                await request.ApplyAsync();
            }

            if (isRecord)
            {
                throw new OperationCanceledException();
            }
        };
        await Assert.ThrowsAsync<OperationCanceledException>(() => MoveAsync(OptionsFor(StorageType.Remote), to));
    }

    /// <summary>Names the stores of metadata that have this key.</summary>
    public async Task<string> FindAsync(string key)
    {
        List<string> found = [];
        if (await HasAsync(async () => await EmbeddedMetaReader.ReadAsync(new RealDisk(Folder), "meta", default)))
        {
            found.Add("folder");
        }

        var journal = new BucketJournal(Bucket, BucketJournal.ServerPrefix, TimeProvider.System);
        if (await HasAsync(async () => await journal.RangeAsync(key, default)))
        {
            found.Add("bucket");
        }

        if (await HasAsync(async () => await _etcd.RangeAsync(key, default)))
        {
            found.Add("etcd");
        }

        return string.Join('+', found);

        async Task<bool> HasAsync(Func<Task<MetaRange?>> read)
        {
            try
            {
                return await read() is { } range && range.Entries.Any(entry => entry.Key == key);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                return false; // Some cases damage a store.
            }
        }
    }

    public async Task<StoredDeployment> CopyAsync()
    {
        var copy = new StoredDeployment();
        foreach (var folder in Directory.GetDirectories(Folder, "*", SearchOption.AllDirectories))
        {
            Directory.CreateDirectory(folder.Replace(Folder, copy.Folder, StringComparison.Ordinal));
        }

        foreach (var file in Directory.GetFiles(Folder, "*", SearchOption.AllDirectories))
        {
            File.Copy(file, file.Replace(Folder, copy.Folder, StringComparison.Ordinal));
        }

        await foreach (var info in Bucket.ListAsync("", default))
        {
            await copy.Bucket.PutAsync(info.Key, new(await Bucket.GetAsync(info.Key, default)), PutCondition.Always, default);
        }

        foreach (var entry in (await _etcd.RangeAsync("", default)).Entries)
        {
            await copy._etcd.TransactAsync([], [new MetaOperation.Put(entry.Key, entry.Value)], default);
        }

        return copy;
    }

    public void Dispose()
    {
        _etcd.Dispose();
        _folder.Delete();
    }

    public sealed class NoPorts : IPorts
    {
        public Task<string> ListenAsync(OpenProcess open, CancellationToken ct) => throw new NotSupportedException();
    }
}
