namespace MiniMilvus.Experiments;

/// <summary>The servers of one setup in one repeat. Only one runs at a time, so they do not compete for the processor.</summary>
/// <param name="settings">Those of <c>--set</c> and <c>--sweep</c>.</param>
internal sealed class ServerPool(RunSettings run, string backend, IReadOnlyDictionary<string, string> settings, string folder, RunLog log)
    : IAsyncDisposable
{
    private Server? _shared;

    /// <summary>Whether the warm-up of the shared server became stable; null before it has run.</summary>
    public bool? IsSharedStable { get; set; }

    public async Task<Server> SharedAsync(CancellationToken ct) =>
        _shared ??= backend == Backends.External ? new Server(run.Address!) : await StartAsync(new Dictionary<string, string>(), ct);

    public async Task<OwnServer> StartAsync(IReadOnlyDictionary<string, string> own, CancellationToken ct)
    {
        await DisposeAsync();
        var all = new Dictionary<string, string>(settings, StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in own)
        {
            if (all.ContainsKey(name))
            {
                log.Note(name, "an experiment that sets this itself ignores --set and --sweep; see experimentSettings in run.json");
            }

            all[name] = value;
        }

        return await OwnServer.StartAsync(run, backend, all, folder, ct);
    }

    public async Task<OwnCluster> StartClusterAsync(bool cutsLinks, CancellationToken ct)
    {
        await DisposeAsync();
        return await OwnCluster.StartAsync(run, backend, settings, folder, cutsLinks, ct);
    }

    public async ValueTask DisposeAsync()
    {
        var shared = _shared;
        (_shared, IsSharedStable) = (null, null);
        await (shared?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
