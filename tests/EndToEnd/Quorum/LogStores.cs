using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// A deployment with its log at log stores, each in a process and a folder of its own; the coordinator apart, so that all others can come
/// and go.
/// </summary>
internal sealed class LogStores : IAsyncDisposable
{
    private static readonly string[] Quorum = ["--woodpecker.storage.type", "quorum"];
    private readonly string[] _more;
    private readonly ServerProcess _coordinator;
    private readonly ServerProcess?[] _stores;

    private LogStores(ServerProcess coordinator, int stores, string[] more) =>
        (_coordinator, _stores, _more) = (coordinator, new ServerProcess?[stores], more);

    /// <summary>All other roles.</summary>
    public ServerProcess Server { get; private set; } = null!;

    public static async Task<LogStores> StartAsync(int stores, params string[] more)
    {
        var deployment = await StartWithoutServerAsync(stores, more);
        try
        {
            await deployment.StartServerAsync();
            return deployment;
        }
        catch
        {
            await deployment.DisposeAsync();
            throw;
        }
    }

    /// <summary>Coordinator and stores, for who writes the log itself.</summary>
    public static async Task<LogStores> StartWithoutServerAsync(int stores, params string[] more)
    {
        var folder = new DataFolder();
        var coordinator = await ServerProcess.HostAsync(folder.Data, ["--roles", "coordinator", .. more]);
        var deployment = new LogStores(coordinator, stores, more) { Folder = folder };
        try
        {
            await Task.WhenAll(Enumerable.Range(0, stores).Select(deployment.StartStoreAsync));
            return deployment;
        }
        catch
        {
            await deployment.DisposeAsync();
            throw;
        }
    }

    public required DataFolder Folder { get; init; }

    public string Coordinator => _coordinator.GrpcAddress;

    public async Task StartServerAsync(bool isReplicated = true) =>
        Server = await ServerProcess.StartAsync(
            Folder.Data,
            ["--roles", "streamingnode,querynode,datanode,proxy", "--coordinator", Coordinator, .. isReplicated ? Quorum : [], .. _more]);

    public async Task StartStoreAsync(int store) =>
        _stores[store] = await ServerProcess.StartAsync(
            FolderOf(store),
            ["--roles", "logstore", "--coordinator", Coordinator, "--logstore.zone", $"zone-{store}",
                "--logstore.sessionTimeToLive", "00:00:03"]);

    public string FolderOf(int store) => Path.Combine(Folder.Path, $"store-{store}");

    public ServerProcess Store(int store) => _stores[store]!;

    public async Task KillStoreAsync(int store)
    {
        await _stores[store]!.DisposeAsync();
        _stores[store] = null;
    }

    /// <summary>Whatever a test has killed.</summary>
    public async Task StartMissingAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, _stores.Length).Where(i => _stores[i] is null).Select(StartStoreAsync));
        if (Server.HasExited)
        {
            await StartServerAsync();
        }
    }

    public MilvusClient Connect() => Server.Connect();

    public string Log()
    {
        var processes = new[] { Server, _coordinator }.Concat(_stores.OfType<ServerProcess>());
        return string.Join("\n--\n", processes.Where(p => p is not null).Select(p => p.Log()));
    }

    public async ValueTask DisposeAsync()
    {
        await (Server?.DisposeAsync() ?? default);
        foreach (var store in _stores.OfType<ServerProcess>())
        {
            await store.DisposeAsync();
        }

        await _coordinator.DisposeAsync();
        Folder.Dispose();
    }
}
