using System.Globalization;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Course.Replays;
using MiniMilvus.Simulation.Exploration;
using MiniMilvus.Simulation.Quorum;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Simulation.Golden;

/// <summary>
/// Carries out a script about a log at three log stores (it begins with "> stores 3"): writers, each a process of its own, append letters,
/// while stores die or lose messages.
/// </summary>
internal sealed class GoldenStores
{
    public const string FirstStep = "stores 3";
    private const string Name = "log";
    /// <summary>What was on its way has arrived, and who was silent is asked again.</summary>
    private static readonly TimeSpan s_settling = TimeSpan.FromSeconds(2);
    private static readonly CancellationToken Never = CancellationToken.None;
    private readonly SimScheduler _scheduler;
    private readonly SimProcess _director;
    private readonly SmallMeta _meta = new();
    private readonly SmallObjects _objects = new(knowsConditions: true);
    private readonly SimStores _stores;
    private readonly SortedDictionary<int, (SimProcess Process, QuorumWoodpecker Log, ILogWriter Writer)> _writers = [];
    private readonly GoldenRecorder _recorder = new();
    private readonly List<InFlight> _requests = [];
    private ReplayState _state = new([], [], []);

    private GoldenStores(int seed)
    {
        _scheduler = new SimScheduler(seed);
        _director = new SimProcess(_scheduler, "director", TimeSpan.Zero);
        _stores = new SimStores(_scheduler, _director, new Random(seed), 3, Options, static _ => { })
        {
            OnRequest = (from, to, method) => _requests.Add(new InFlight(from, to, method[..^"Async".Length].ToLowerInvariant())),
        };
    }

    /// <summary>One entry a group; segments end only with their writer or their set of stores, and stay at the stores.</summary>
    private static WoodpeckerOptions Options => new()
    {
        Storage = WoodpeckerStorage.Quorum, StoreGrace = TimeSpan.FromHours(1),
        StoreTimeMax = TimeSpan.FromMilliseconds(200), StoreRetryDelay = TimeSpan.FromMilliseconds(5),
        StoreLookInterval = TimeSpan.FromMilliseconds(20),
        PreallocateBytesFirst = 1024, PreallocateBytesMax = 1024, DiskUsedFractionMax = 1, DiskFreeBytesMin = 0, DiskSlowBytes = 0,
    };

    public static GoldenResult Run(IReadOnlyList<string> script, int seed) => new GoldenStores(seed).Play(script);

    private GoldenResult Play(IReadOnlyList<string> script)
    {
        List<string> failures = [];
        try
        {
            _scheduler.Run(_director, () => _recorder.PlayAsync(script, RecordAsync), stepsMax: 1_000_000, TimeSpan.FromHours(1));
        }
        catch (Exception e)
        {
            failures.Add($"the script ends at '> {_recorder.Step}': {e}");
            _recorder.Blame("the script ends", $"at '> {_recorder.Step}': {e}");
            _recorder.Add("script", _recorder.Step, _state);
        }

        return _recorder.Finish([.. _writers.Values.Select(w => w.Process.Name), .. _stores.Machines.Select(m => m.Id)], failures);
    }

    /// <summary>A step that sends requests appears twice in the replay: with the requests, and then with its result.</summary>
    private async Task<IReadOnlyList<string>> RecordAsync(string step)
    {
        var words = step.Split(' ');
        _requests.Clear();
        var output = await StepAsync(step, words);
        var requests = _requests.GroupBy(r => (r.From, r.To)).Select(g => new InFlight(
            g.Key.From, g.Key.To, string.Join(", ", g.Select(r => r.Text).Distinct()), Fate(g.Key.From, g.Key.To))).ToList();
        var node = words switch
        {
            ["open", .., var term] => $"writer-{term}",
            ["append", _, .., var term] => $"writer-{term}",
            ["append" or "read", ..] or ["kill", "writer"] => _writers.Values.Last().Process.Name,
            ["kill" or "start" or "cut", var store, ..] => store,
            _ => "script",
        };
        var hasRequests = words[0] is "open" or "append" && requests.Count > 0;
        if (hasRequests)
        {
            _recorder.Add(node, step, _state with { InFlight = [.. requests.OrderBy(r => r.To, StringComparer.Ordinal)] });
        }

        await Task.Delay(s_settling, _director.Time);
        _state = await CaptureAsync();
        _recorder.Add(node, hasRequests ? output[0] : step, _state, isFault: words[0] is "kill" or "cut", hasRequests ? null : output);
        return output;
    }

    private Delivery Fate(string writer, string store) =>
        _stores.IsCutOff(writer, store) || Find(store).Process is null ? Delivery.Lost : Delivery.Moving;

    /// <summary>The log consists of the entries on any store's disk. The metadata says where each finished log segment ends.</summary>
    private async Task<ReplayState> CaptureAsync()
    {
        var metadata = new LogMetadata(_meta.For(new Actor(_director, new StepGate())), Options, _director.Time, "observer");
        var segments = (await metadata.ListSegmentsAsync(Name, Never)).ToDictionary(s => s.Record.Number, s => s.Record);
        var cells = new SortedDictionary<LogPosition, LogCell>();
        var nodes = new List<NodeState>();
        foreach (var machine in _stores.Machines)
        {
            var entries = GoldenReplicas.Entries(await GoldenReplicas.ReadAsync(machine, Name)).ToList();
            entries.ForEach(e => cells[e.Position] = new LogCell($"{e.Position}", e.Letter, CellKind.Insert, StateOf(e.Position)));
            var ids = entries.Select(e => $"{e.Position}").ToList();
            var isCutOff = _writers.Values.Any(w => _stores.IsCutOff(w.Process.Name, machine.Id));
            var status = machine.Process is null ? "down" : isCutOff ? "cut off" : "up";
            nodes.Add(new NodeState(machine.Id, status, ids.LastOrDefault(), machine.Process is null) { Has = ids });
        }

        foreach (var (term, (process, _, writer)) in _writers)
        {
            var status = process.IsDead ? "down" : (writer.Failure as MiniMilvusException)?.Kind.ToString() ?? $"term {term}";
            var confirmed = cells.LastOrDefault(c => c.Key < writer.Confirmed && c.Value.State == CellState.Durable).Value?.Id;
            nodes.Add(new NodeState(process.Name, status, confirmed, process.IsDead));
        }

        return new ReplayState([.. cells.Values], nodes, []);

        CellState StateOf(LogPosition position) =>
            segments.GetValueOrDefault(position.Segment) is { State: not LogSegmentState.Active } ended
                ? (position < ended.End ? CellState.Durable : CellState.Lost)
                : (_writers.Values.Any(w => position < w.Writer.Confirmed) ? CellState.Durable : CellState.Pending);
    }

    private async Task<IReadOnlyList<string>> StepAsync(string step, string[] words)
    {
        switch (words[0])
        {
            case "stores":
                await using (var log = Start(_director, "creator"))
                {
                    await log.CreateAsync(Name, Never);
                }

                return [];
            case "open":
                return [await OpenAsync(int.Parse(words[^1], CultureInfo.InvariantCulture))];
            case "append":
                var term = words.Length > 2 ? int.Parse(words[^1], CultureInfo.InvariantCulture) : _writers.Keys.Last();
                return [await AppendAsync(words[1], term)];
            case "kill" when words[1] == "writer":
                _writers.Values.Last().Process.Kill();
                return [];
            case "kill":
                _stores.Kill(Find(words[1]), cutsPower: false);
                return [];
            case "start":
                _stores.Start(Find(words[1]));
                return [];
            case "cut":
                _stores.CutOff(_writers.Values.Last().Process.Name, Find(words[1]));
                return [];
            case "heal":
                _stores.HealCuts();
                return [];
            case "read":
                return [await ReadAsync()];
            case "show":
                return await Task.WhenAll(_stores.Machines.Select(ShowAsync));
            default:
                throw new FormatException($"no such step about log stores: '{step}'");
        }
    }

    private async Task<string> OpenAsync(int term)
    {
        var process = new SimProcess(_scheduler, $"writer-{term}", TimeSpan.Zero);
        return await process.CallAsync(async () =>
        {
            try
            {
                var log = Start(process, process.Name);
                var writer = await log.OpenWriterAsync(Name, new Term(term), Never);
                _writers[term] = (process, log, writer);
                return $"the log ends at {writer.Confirmed}";
            }
            catch (MiniMilvusException e)
            {
                return $"{e.Kind}";
            }
        });
    }

    private Task<string> AppendAsync(string letter, int term) => _writers[term].Process.CallAsync(async () =>
    {
        try
        {
            var pending = await _writers[term].Writer.EnqueueAsync(Encoding.ASCII.GetBytes(letter), Never);
            await pending.Durable;
            return $"acked at {pending.Position}";
        }
        catch (MiniMilvusException e)
        {
            return $"not acked: {e.Kind}";
        }
    });

    /// <summary>In the process of the newest writer, which knows what is acked.</summary>
    private Task<string> ReadAsync()
    {
        var (process, log, writer) = _writers.Values.Last();
        return process.CallAsync(async () =>
        {
            var found = new List<string>();
            await foreach (var entry in log.ReadAsync(Name, LogPosition.Beginning, writer.Confirmed, Never))
            {
                found.Add(Encoding.ASCII.GetString(entry.Bytes.Span));
            }

            return $"reads {string.Join(' ', found)}";
        });
    }

    /// <summary>What a store has on its disk, segment by segment.</summary>
    private static async Task<string> ShowAsync(SimStores.Machine machine)
    {
        var segments = await GoldenReplicas.ReadAsync(machine, Name);
        var shown = segments.Select(s => $"{s.Key}: {string.Join(' ', s.Value.DefaultIfEmpty("nothing"))}");
        return $"{machine.Id}  {(machine.Process is null ? "down" : string.Join(" | ", shown))}";
    }

    private SimStores.Machine Find(string id) => _stores.Machines.Single(m => m.Id == id);

    private QuorumWoodpecker Start(SimProcess process, string writer)
    {
        var actor = new Actor(process, new StepGate());
        return new(_stores.For(process), _objects.For(actor), null, _meta.For(actor), Options, process.Time, NoStations.Instance, writer);
    }
}
