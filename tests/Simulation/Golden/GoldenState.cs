using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Course.Replays;
using MiniMilvus.Simulation.World;
using static MiniMilvus.Simulation.Golden.GoldenProbes;

namespace MiniMilvus.Simulation.Golden;

/// <summary>
/// The current state of a script's world, for replays and for "show". It makes no calls into the world, so it works at any instant.
/// </summary>
internal sealed class GoldenState(SimWorld world, GoldenLog log, GoldenProbes probes, GoldenHolds holds, GoldenNames names)
{
    private const string Checkpoint = "checkpoint";
    private const string Disk = "disk";
    private const string Files = "segment files";

    public IReadOnlyList<string> Nodes =>
        [ClientName, ProxyName, .. probes.Owners.Keys.Select(OwnerOf), Disk, QueryNodeName, DataNodeName, Files, Checkpoint];

    public string NewestOwner => OwnerOf(probes.Owners.Keys.LastOrDefault(1));

    /// <summary>The position of the oldest entry that is not durable yet.</summary>
    public string? FirstPending => Entries().Where(e => e.State == CellState.Pending).Select(e => e.Id).FirstOrDefault();

    /// <summary>The node on which a step or a hold acts, by the step's words.</summary>
    public string NodeOf(string[] words) => words switch
    {
        ["hold" or "go", "disk", ..] => Disk,
        ["hold" or "go", "upload"] or ["flushed" or "compacted"] => DataNodeName,
        ["hold" or "go" or "handoff", ..] => QueryNodeName,
        ["pause" or "take", ..] => NewestOwner,
        ["wake", ..] => probes.Owners.Where(o => o.Value.IsPaused).Select(o => OwnerOf(o.Key)).LastOrDefault(NewestOwner),
        ["kill" or "crash" or "power", ..] => "server",
        ["wait" or "show", ..] => "script",
        _ => ClientName,
    };

    public ReplayState Capture()
    {
        var entries = Entries();
        var isDown = world.Current?.Process.IsDead != false;
        List<NodeState> states =
        [
            new(ClientName, "", null, IsDown: false),
            new(ProxyName, isDown ? "down" : "", null, isDown),
            .. probes.Owners.Keys.Select(term => OwnerState(term, entries)),
            new(Disk, holds["disk"].IsClosed ? "slow" : "", null, IsDown: false),
            ReaderState(QueryNodeName, entries, isDown),
            ReaderState(DataNodeName, entries, isDown),
            new(Files, "", null, IsDown: false),
            CheckpointState(entries),
        ];
        var cells = entries.Select(e => new LogCell(e.Id, $"{e.Tick}\n{log.Text(e.Message)}".Trim(), KindOf(e.Message), e.State)
        {
            Log = log.Channels.Count > 1 ? GoldenNames.Short(e.Channel) : null,
        });
        return new ReplayState([.. cells], states, isDown ? [] : [.. InFlight()]);
    }

    /// <summary>The output of "show log": the entries that readers cannot see.</summary>
    public IReadOnlyList<string> Unconfirmed() =>
    [
        .. Entries().Where(e => e.State != CellState.Durable)
            .Select(e => $"{(e.State == CellState.Lost ? "not in the log" : "not flushed")}: {e.Id} {log.Text(e.Message)}")
            .DefaultIfEmpty("every entry is durable"),
    ];

    /// <summary>The output of "show calls".</summary>
    public IReadOnlyList<string> Calls() =>
        [.. InFlight().Where(c => c.From != ClientName).Select(c => $"{c.From} -> {c.To}: {c.Text}").DefaultIfEmpty("no calls in flight")];

    /// <summary>The output of "show readers".</summary>
    public IReadOnlyList<string> Readers() =>
    [
        .. from role in new[] { QueryNodeName, DataNodeName }
           from channel in log.Channels
           let progress = Progress(role, channel)
           let last = log.Stored.LastOrDefault(e => e.Channel == channel && e.Message.TimeTick <= progress?.Last)
           let read = last is null || last.Message.Position < progress!.From ? "nothing" : $"up to {last.Message.Position} ({last.Tick})"
           select progress is null
               ? $"{role}: not reading"
               : $"{role}: started at {log.Place(channel, progress.From)}, has read {read}",
    ];

    private static CellKind KindOf(LogMessage message) => message.Body switch
    {
        InsertBody => CellKind.Insert,
        DeleteBody => CellKind.Delete,
        TimeTickBody => CellKind.Tick,
        _ => CellKind.Other,
    };

    private static NodeState StateOf(string node, string status, bool isDown, IEnumerable<Entry> entries)
    {
        var ids = entries.Select(e => e.Id).ToList();
        return new NodeState(node, status, ids.LastOrDefault(), isDown) { Has = ids };
    }

    private List<Entry> Entries()
    {
        var stored = log.Stored.Select(
            e => new Entry(log.Place(e.Channel, e.Message.Position), e.Channel, e.Message, e.Tick, CellState.Durable));
        var stamped = probes.Stamped.Select(
            e => new Entry(log.Place(e.Channel, e.Message.Position), e.Channel, e.Message, "", StateOf(e.Channel, e.Message.Position)));
        return [.. stored.Concat(stamped).DistinctBy(e => e.Id)
            .OrderBy(e => e.Channel.Name, StringComparer.Ordinal).ThenBy(e => e.Message.Position)];
    }

    /// <summary>The state of an entry that the script has not read from the log.</summary>
    private CellState StateOf(PChannel channel, LogPosition position) =>
        log.Stored.Any(e => e.Channel == channel && e.Message.Position > position) ? CellState.Lost
        : position < probes.DurableEnds.GetValueOrDefault((channel.Name, position.Segment)) ? CellState.Durable
        : CellState.Pending;

    private NodeState OwnerState(long term, List<Entry> entries)
    {
        var (process, isNewest) = (probes.Owners[term], term == probes.Owners.Keys.Last());
        var status = process.IsDead ? "down"
            : process.IsPaused ? (isNewest ? "paused" : "paused, deposed")
            : isNewest ? $"term {term}" : "deposed";
        var known = entries.Where(e => e.Message.Term.Value == term || (e.Message.Term.Value < term && e.State == CellState.Durable));
        return StateOf(OwnerOf(term), status, process.IsDead, known) with { IsPaused = process.IsPaused && !process.IsDead };
    }

    private ReaderProgress? Progress(string role, PChannel channel) =>
        probes.Readers.GetValueOrDefault((role, channel)) is { Process.IsDead: false } progress ? progress : null;

    private NodeState ReaderState(string role, List<Entry> entries, bool isDown)
    {
        var read = entries.Where(e => e.State == CellState.Durable && Progress(role, e.Channel) is { } progress
            && (e.Message.Position < progress.From || e.Message.TimeTick <= progress.Last));
        var parts = from channel in log.Channels
                    let progress = Progress(role, channel)
                    where progress is not null && log.Stored.Any(e => e.Channel == channel)
                    select role == QueryNodeName && progress.Safe > Timestamp.Zero
                        ? $"tSafe {names.At(channel, progress.Safe)}"
                        : $"started at {log.Place(channel, progress.From)}";
        return StateOf(role, isDown ? "down" : string.Join(", ", parts), isDown, read);
    }

    private NodeState CheckpointState(List<Entry> entries)
    {
        var catalog = world.Current?.Catalog.Current;
        var points = (from collection in catalog?.Collections.Values ?? []
                      from shard in collection.Channels.OrderBy(c => c.Name, StringComparer.Ordinal)
                      let point = catalog!.CheckpointOf(shard)
                      where point is not null
                      select (Channel: shard.PChannel, point.Position)).ToList();
        var below = entries.Where(
            e => e.State == CellState.Durable && points.Any(p => p.Channel == e.Channel && e.Message.Position < p.Position));
        return StateOf(Checkpoint, string.Join(", ", points.Select(p => log.Place(p.Channel, p.Position))), isDown: false, below);
    }

    private IEnumerable<InFlight> InFlight() => probes.Calls.Concat(holds.Blocking.Select(Held).OfType<InFlight>()).Distinct();

    private InFlight? Held(string hold) => hold.Split(' ')[0] switch
    {
        "disk" => new InFlight(NewestOwner, Disk, "flush (held)"),
        "tail" => new InFlight(NewestOwner, QueryNodeName, $"{hold} (held)"),
        "load" => new InFlight(QueryNodeName, Files, "load (held)"),
        "upload" => new InFlight(DataNodeName, Files, "upload (held)"),
        _ => null,
    };

    private sealed record Entry(string Id, PChannel Channel, LogMessage Message, string Tick, CellState State);
}
