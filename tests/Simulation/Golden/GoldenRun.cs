using System.Globalization;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Course.Replays;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.Golden;

/// <summary>
/// Carries a script out on a world of its own, step by step, and writes down what came of each: the answer, then what is new in the log. A
/// world is shuffled by its seed; a script gives the same transcript whatever the seed, for what it says is what must hold and not what
/// happens to.
/// </summary>
internal sealed class GoldenRun
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly SimWorld _world;
    private readonly GoldenHolds _holds = new();
    private readonly GoldenNames _names = new();
    private readonly GoldenRecorder _recorder = new();
    private readonly GoldenProbes _probes;
    private readonly GoldenState _state;
    private readonly GoldenLog _log;
    private readonly GoldenClient _client;
    private readonly Dictionary<string, Task<Func<string>>> _begun = new(StringComparer.Ordinal);
    private readonly List<string> _kills = [];
    private SimProcess? _pausedOwner;

    private GoldenRun(int seed, int shards, bool ownerRunsApart)
    {
        var options = GoldenOptions.For(shards, ownerRunsApart);
        _probes = new GoldenProbes(_holds, _names);
        _world = new SimWorld(seed, options with { Seams = _probes });
        _world.Stations.OnEvent = _probes.OnStation;
        _world.Violations.OnViolation = _recorder.Blame;
        _log = new GoldenLog(_world, _names, options.PChannels);
        _client = new GoldenClient(_world, _names, shards);
        _state = new GoldenState(_world, _log, _probes, _holds, _names);
    }

    public static GoldenResult Run(IReadOnlyList<string> script, int seed) => script.Contains($"> {GoldenStores.FirstStep}")
        ? GoldenStores.Run(script, seed)
        : new GoldenRun(seed, script.Contains("> create 2 shards") ? 2 : 1, script.Contains("> take over")).Play(script);

    private static string[] Words(string step) => step.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private GoldenResult Play(IReadOnlyList<string> script)
    {
        try
        {
            _world.Run(() => _recorder.PlayAsync(script, RecordAsync));
        }
        catch (Exception e)
        {
            _world.Violations.Add("the script ends", $"at '> {_recorder.Step}': {e}");
            _recorder.Add(_state.NodeOf(Words(_recorder.Step)), _recorder.Step, _state.Capture());
        }

        return _recorder.Finish(_state.Nodes, _world.Violations.Found);
    }

    private async Task<IReadOnlyList<string>> RecordAsync(string step)
    {
        var (words, life) = (Words(step), _world.Generation);
        var node = _state.NodeOf(words);
        var output = await StepAsync(step);
        if (life > 0 && _world.Generation > life)
        {
            _recorder.Add("server", "restarts and recovers", _state.Capture(), output: output);
        }
        else
        {
            var isFault = words[0] is "hold" or "pause" or "kill";
            _recorder.Add(words[0] == "take" ? _state.NewestOwner : node, step, _state.Capture(), isFault, output);
        }

        return output;
    }

    private async Task<IReadOnlyList<string>> StepAsync(string step)
    {
        var (words, life) = (Words(step), _world.Generation);
        var rest = string.Join(' ', words.Skip(1));
        var said = new List<Func<string>>();
        IReadOnlyList<string> seen = [];
        switch (words[0])
        {
            case "create":
                await _client.CreateAsync();
                break;
            case "begin" or "open":
                said.Add(await BeginAsync(words[1].TrimEnd(':'), [.. words.Skip(2)], isHeld: words[0] == "open"));
                break;
            case "end" or "close":
                _holds.ReleaseSearch();
                said.Add(await _begun[words[1]]);
                break;
            case "hold" when words[1] == "disk":
                await SettledAsync();
                AtLog("fsync", int.Parse(words[3], CultureInfo.InvariantCulture), () => new DiskFault.Held(_holds["disk"].PassAsync()));
                _holds["disk"].Close();
                break;
            case "pause":
                await PauseOwnerAsync(words[^1]);
                break;
            case "take":
                await TakeOverAsync();
                break;
            case "wake":
                _holds["owner"].Open();
                _pausedOwner!.Resume();
                await SettledAsync();
                break;
            case "hold":
                await SettledAsync();
                _holds[rest].Close();
                break;
            case "go":
                _holds[rest].Open();
                await SettledAsync();
                break;
            case "kill":
                AtLog("fsync", int.Parse(words[2], CultureInfo.InvariantCulture), KillDuringFlush);
                break;
            case "crash":
                _world.Kill();
                _recorder.Add("server", step, _state.Capture(), isFault: true);
                break;
            case "power":
                _world.CutLosingAllUnflushed();
                _recorder.Add("server", step, _state.Capture(), isFault: true);
                break;
            case "wait":
                await _world.DelayAsync(TimeSpan.FromSeconds(int.Parse(words[1], CultureInfo.InvariantCulture)));
                break;
            case "flushed":
                await UntilAsync(step, _client.IsFlushedAsync);
                seen = [.. await (await ViewAsync()).SegmentsAsync(), .. await (await ViewAsync()).DurableAsync()];
                break;
            case "handoff":
                await UntilAsync(step, IsHandedOffAsync);
                seen = await (await ViewAsync()).HeldAsync();
                break;
            case "compact":
                said.Add(await DoAsync(words));
                await SettledAsync(); // The data node flushes the collection after the reply.
                break;
            case "compacted":
                await UntilAsync(step, _client.IsCompactedAsync);
                seen = await (await ViewAsync()).SegmentsAsync();
                break;
            case "show" when rest.Length > 0:
                await SettledAsync();
                break;
            case "show":
                seen = await (await ViewAsync()).AllAsync();
                break;
            default:
                said.Add(await DoAsync(words));
                break;
        }

        if ((await AliveAsync()).Generation > life)
        {
            await UntilAsync("a new owner of each log", _log.IsAtRestAsync);
        }

        // The log first: the answers name its ticks.
        var log = await _log.NewAsync();
        IReadOnlyList<string> output = [.. _kills, .. _probes.TakeReplies(), .. said.Select(s => s()), .. log, .. seen, .. Shown(words)];
        _kills.Clear();
        return output;
    }

    private IReadOnlyList<string> Shown(string[] words) => words switch
    {
        ["show", "log"] => _state.Unconfirmed(),
        ["show", "calls"] => _state.Calls(),
        ["show", "readers"] => _state.Readers(),
        ["show", var other, ..] => throw new FormatException($"show: expected log, calls or readers, found '{other}'"),
        _ => [],
    };

    /// <summary>What was on its way has arrived.</summary>
    private Task SettledAsync() => _world.DelayAsync(TimeSpan.FromSeconds(1));

    private Task<Func<string>> DoAsync(string[] words) => _probes.TrackAsync(
        new InFlight(GoldenProbes.ClientName, GoldenProbes.ProxyName, string.Join(' ', words)),
        () => new ValueTask<Func<string>>(SendAsync(words))).AsTask();

    private Task<Func<string>> SendAsync(string[] words) => words[0] switch
    {
        "insert" or "upsert" or "delete" => _client.WriteAsync(words[0], [.. words.Skip(1).Select(GoldenNames.Row)]),
        "search" => _client.SearchAsync(words[1]),
        "count" => _client.CountAsync([.. words.Skip(1).Select(word => GoldenNames.Key(word[0]))]),
        "flush" => _client.FlushAsync(),
        "compact" => _client.CompactAsync(),
        _ => throw new FormatException($"no such step: '{string.Join(' ', words)}'"),
    };

    /// <summary>
    /// A step that goes on beside the next ones: what it says comes with its end. A search that is opened is held behind its snapshot.
    /// </summary>
    private async Task<Func<string>> BeginAsync(string name, string[] words, bool isHeld)
    {
        var held = isHeld ? _holds.HoldNextSearch() : SettledAsync();
        var running = _begun[name] = DoAsync(words);
        await Task.WhenAny(held, running);
        return running.IsCompleted ? await running : isHeld ? () => $"{name} has its snapshot" : () => $"{name} waits";
    }

    /// <summary>Stops the streaming node in the middle of its next entry, before it writes the bytes or before it flushes them.</summary>
    private async Task PauseOwnerAsync(string step)
    {
        await SettledAsync();
        var owner = _pausedOwner = _probes.Owners.Values.Last();
        AtLog(step == "flush" ? "fsync" : step, 0, () =>
        {
            owner.Pause();
            return new DiskFault.Held(_holds["owner"].PassAsync());
        });
        _holds["owner"].Close();
    }

    private async Task TakeOverAsync()
    {
        _world.Nodes.Add(new SimNode(_world, Roles.StreamingNode, _world.Nodes.Count, _world.Front.Machine));
        _world.Nodes[^1].Start();
        await UntilAsync("a new owner of each log", _log.IsAtRestAsync);
    }

    /// <summary>
    /// Something happens at a write or a flush of the log, once, after so many have passed: each entry has one of its own.
    /// </summary>
    private void AtLog(string step, int after, Func<DiskFault> what)
    {
        var left = after;
        _world.AtStation = station =>
        {
            if (station != $"log block {step}" || left-- > 0)
            {
                return null;
            }

            _world.AtStation = null;
            return what();
        };
    }

    /// <summary>The entry is written but not flushed. It survives, because kill -9 does not discard the page cache.</summary>
    private DiskFault KillDuringFlush()
    {
        var text = $"killed while flushing {_state.FirstPending ?? "the log"}";
        _kills.Add($"server {text}");
        _recorder.Add(_state.NodeOf(Words(_recorder.Step)), _recorder.Step, _state.Capture());
        _world.Kill();
        _recorder.Add("server", text, _state.Capture(), isFault: true);
        return new DiskFault.Slow(TimeSpan.FromMilliseconds(1)); // nobody hears of it any more
    }

    /// <summary>The present life, or the next one when this one has just been killed.</summary>
    private async Task<SimCluster> AliveAsync()
    {
        await _world.DelayAsync(TimeSpan.FromMilliseconds(1));
        return await _world.ClusterAsync();
    }

    private async Task<bool> IsHandedOffAsync()
    {
        var view = await ViewAsync();
        var (catalog, collection) = await view.CatalogAsync();
        var loaded = await view.LoadedAsync(collection.Id);
        var flushed = catalog.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed).Select(s => s.Id).ToHashSet();
        return flushed.SetEquals(loaded.Where(s => !s.IsGrowing).Select(s => s.Id))
            && loaded.All(s => !s.IsGrowing || !flushed.Contains(s.Id));
    }

    private async Task<GoldenView> ViewAsync() => new(await _world.ClusterAsync(), _names);

    private async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        for (var waited = TimeSpan.Zero; !await holds(); waited += TimeSpan.FromMilliseconds(50))
        {
            if (waited > Patience)
            {
                throw new TimeoutException($"{what}: not within {Patience} of simulated time");
            }

            await _world.DelayAsync(TimeSpan.FromMilliseconds(50));
        }
    }
}
