namespace MiniMilvus.Experiments;

/// <summary>The servers of one setup in one repeat. Only one runs at a time, so they do not compete for the processor.</summary>
/// <param name="settings">Those of <c>--set</c> and <c>--sweep</c>.</param>
internal sealed class ServerPool(RunSettings run, string backend, IReadOnlyDictionary<string, string> settings, string folder, RunLog log)
    : IAsyncDisposable
{
    private Target? _shared, _last;

    /// <summary>Whether the warm-up of the shared server became stable; null before it has run.</summary>
    public bool? IsSharedStable { get; set; }

    /// <summary>The output of the latest target.</summary>
    public string? Log => _last?.Log;

    public async Task<Target> SharedAsync(CancellationToken ct) => _shared ??= await StartAsync(new Dictionary<string, string>(), [], ct);

    /// <param name="own">The experiment's settings. Those of the user replace them, unless they are fixed.</param>
    public async Task<Target> StartAsync(IReadOnlyDictionary<string, string> own, IEnumerable<string> fixedNames, CancellationToken ct)
    {
        await DisposeAsync();
        var all = settings.ExceptBy(fixedNames, s => s.Key).UnionBy(own, s => s.Key, StringComparer.OrdinalIgnoreCase).ToDictionary();
        if (!run.Targets.TryGetValue(backend, out var spec))
        {
            return await OwnServer.StartAsync(run, backend, all, folder, ct);
        }

        _last = spec.Create(spec.Address is null ? Directory.CreateDirectory($"{folder}/data-{Guid.NewGuid():N}").FullName : "", all);
        try
        {
            _last.Run = run;
            await _last.OpenAsync(ct);
            log.Targets[backend] = $"{_last.Name}, {_last.Configuration}";
            return _last;
        }
        catch
        {
            await _last.DisposeAsync();
            throw;
        }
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
