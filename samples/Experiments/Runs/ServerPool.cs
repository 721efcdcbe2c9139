using System.Reflection;

namespace MiniMilvus.Experiments;

/// <summary>The servers of one setup in one repeat. Only one runs at a time, so they do not compete for the processor.</summary>
/// <param name="settings">Those of <c>--set</c> and <c>--sweep</c>.</param>
internal sealed class ServerPool(RunSettings run, string backend, IReadOnlyDictionary<string, string> settings, string folder, RunLog log)
    : IAsyncDisposable
{
    private Target? _shared, _last;
    private ServerBuild? _build;

    /// <summary>Whether the warm-up of the shared server became stable; null before it has run.</summary>
    public bool? IsSharedStable { get; set; }

    /// <summary>The build of <c>--server</c>, if there is one.</summary>
    public ServerBuild? Build { get; init; }

    /// <summary>The output of the latest target.</summary>
    public string? Log => _last?.Log;

    public async Task<Target> SharedAsync(Experiment experiment, CancellationToken ct)
    {
        if (_shared is null || (_shared is OwnServer own && own.HasInstruments != experiment.UsesInstruments(run)))
        {
            return _shared = await StartAsync(experiment, new Dictionary<string, string>(), ct);
        }

        await (_shared is OwnServer ? ChooseAsync(experiment) : Task.CompletedTask);
        return _shared;
    }

    /// <param name="own">The experiment's settings. Those of the user replace them.</param>
    public async Task<Target> StartAsync(Experiment experiment, IReadOnlyDictionary<string, string> own, CancellationToken ct)
    {
        await DisposeAsync();
        var all = settings.UnionBy(own, s => s.Key, StringComparer.OrdinalIgnoreCase).ToDictionary();
        if (!run.Targets.TryGetValue(backend, out var spec))
        {
            return await OwnServer.StartAsync(run, backend, await ChooseAsync(experiment), all, folder, ct);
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

    public async Task<OwnCluster> StartClusterAsync(Experiment experiment, bool cutsLinks, CancellationToken ct)
    {
        await DisposeAsync();
        return await OwnCluster.StartAsync(run, backend, (await ChooseAsync(experiment)).Program, settings, folder, cutsLinks, ct);
    }

    public async ValueTask DisposeAsync()
    {
        var shared = _shared;
        (_shared, IsSharedStable) = (null, null);
        await (shared?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    /// <summary>Chooses the program of an experiment's server, and names it in the report.</summary>
    private async Task<ServerLaunch> ChooseAsync(Experiment experiment)
    {
        var build = _build ??= Build ?? await ServerBuild.FindAsync(run.Native ?? ServerBuild.Own);
        var hasInstruments = experiment.UsesInstruments(run);
        log.Changed(experiment, new Dictionary<string, string> { ["server"] = build.Name + (hasInstruments ? " with instruments" : "") });
        return new(hasInstruments ? run.Native ?? Assembly.GetEntryAssembly()!.Location : build.Path, hasInstruments);
    }
}
