using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Course.Replays;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Golden;

/// <summary>How far a role has read one log.</summary>
/// <param name="Last">The tick of the last message that it received.</param>
/// <param name="Safe">No message at or below this tick is still to come. For a query node, this is its tSafe.</param>
internal sealed record ReaderProgress(SimProcess Process, LogPosition From, Timestamp Last, Timestamp Safe);

/// <summary>Observes the roles of a script's world: their calls, their positions and the entries that the owners create.</summary>
internal sealed class GoldenProbes(GoldenHolds holds, GoldenNames names) : SimSeams
{
    public const string ClientName = "client";
    public const string ProxyName = "proxy";
    public const string QueryNodeName = "query node";
    public const string DataNodeName = "data node";
    private readonly List<(SimProcess Caller, InFlight Call)> _calls = [];
    private readonly List<Func<string>> _replies = [];

    /// <summary>The process of each owner, by term.</summary>
    public SortedDictionary<long, SimProcess> Owners { get; } = [];

    /// <summary>Every entry that an owner has given a position, whether or not it became durable.</summary>
    public List<(PChannel Channel, LogMessage Message)> Stamped { get; } = [];

    /// <summary>The exclusive end of the durable entries of each log segment.</summary>
    public Dictionary<(string Log, long Segment), LogPosition> DurableEnds { get; } = [];

    public Dictionary<(string Role, PChannel Channel), ReaderProgress> Readers { get; } = [];

    public IEnumerable<InFlight> Calls => _calls.Where(c => !c.Caller.IsDead).Select(c => c.Call);

    public static string OwnerOf(long term) => $"owner {term}";

    /// <summary>The owners' replies to failed and retried writes since the last call. Clients never see these.</summary>
    public IReadOnlyList<string> TakeReplies()
    {
        var replies = _replies.Select(reply => reply()).ToList();
        _replies.Clear();
        return replies;
    }

    public async ValueTask<T> TrackAsync<T>(InFlight call, Func<ValueTask<T>> run)
    {
        var open = (SimProcess.Running, call);
        _calls.Add(open);
        try
        {
            return await run();
        }
        finally
        {
            _calls.Remove(open);
        }
    }

    public void OnStation(StationEvent value)
    {
        switch (value.Station)
        {
            case Station.LogFenced or Station.ChannelServed:
                Owners[value.Count] = SimProcess.Running;
                break;
            case Station.TimeTickStage when value.Message is { } message:
                Stamped.Add((new PChannel(value.Channel), message with { Position = value.Position }));
                break;
            case Station.Durable:
                DurableEnds[(value.Channel, value.Position.Segment)] = value.Position;
                break;
        }
    }

    public override ILogReader QueryNodeLog(ILogReader log) => new ObservedLog(holds.QueryNodeLog(log), QueryNodeName, this);

    public override ILogReader DataNodeLog(ILogReader log) => new ObservedLog(log, DataNodeName, this);

    public override IStreamingHandler Owner(IStreamingHandler handler) => new ObservedOwner(handler, this, names);

    public override IQueryNode Queries(IQueryNode node) => new ObservedQueries(node, this);

    public override IObjectStore QueryNodeObjects(IObjectStore objects) => holds.QueryNodeObjects(objects);

    public override IObjectStore DataNodeObjects(IObjectStore objects) => holds.DataNodeObjects(objects);

    public override IComputePool Searches(IComputePool pool) => holds.Searches(pool);

    private sealed class ObservedLog(ILogReader inner, string role, GoldenProbes probes) : ILogReader
    {
        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            var progress = probes.Readers[(role, channel)] = new ReaderProgress(SimProcess.Running, from, Timestamp.Zero, Timestamp.Zero);
            await foreach (var next in inner.ReadAsync(channel, from, ct))
            {
                progress = progress with { Last = next.Message?.CommitTick ?? next.Reached, Safe = next.Reached };
                probes.Readers[(role, channel)] = progress;
                yield return next;
            }
        }
    }

    /// <summary>Not disposable, so that the proxy keeps its connection to a deposed owner and a script can show the reply.</summary>
    private sealed class ObservedOwner(IStreamingHandler inner, GoldenProbes probes, GoldenNames names) : IStreamingHandler
    {
        public async ValueTask<AppendOutcome> AppendAsync(
            PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt,
            CancellationToken ct)
        {
            var requested = messages.Where(message => message is not DeleteBody { IsImplied: true });
            var (owner, write) = (OwnerOf(term.Value), string.Join(", ", requested.Select(GoldenLog.Request)));
            try
            {
                var result = await probes.TrackAsync(
                    new InFlight(ProxyName, owner, write), () => inner.AppendAsync(pchannel, term, channel, messages, attempt, ct));
                if (attempt.RepeatedSince is not null && result is Written written)
                {
                    probes._replies.Add(() => $"{owner} acks the retry of {write} {names.At(pchannel, written.Tick)}");
                }

                return result;
            }
            catch (MiniMilvusException e) when (messages.Any(m => m is InsertBody or DeleteBody))
            {
                probes._replies.Add(() => $"{owner} does not ack {write}: {Cause(e)}");
                throw;
            }
        }

        public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct) =>
            inner.FindReceiptAsync(shard, term, key, ct);

        public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
            VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct) =>
            inner.FindTombstonesAsync(shard, term, documents, ct);

        public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct) =>
            inner.CheckKeysAsync(shard, term, claim, ct);

        public ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct) =>
            inner.ReserveAsync(shard, term, turn, ct);

        public ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct) =>
            probes.TrackAsync(
                new InFlight(ProxyName, OwnerOf(term.Value), "tick request"), () => inner.SignalAsync(channel, term, atLeast, ct));

        public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct) =>
            probes.TrackAsync(
                new InFlight(ProxyName, OwnerOf(term.Value), "tick request"), () => inner.GetConfirmedTickAsync(channel, term, wanted, ct));

        public ValueTask<TailSubscription> SubscribeAsync(PChannel channel, LogPosition from, CancellationToken ct) =>
            inner.SubscribeAsync(channel, from, ct);

        private static ErrorKind Cause(MiniMilvusException e) => e.InnerException is MiniMilvusException cause ? Cause(cause) : e.Kind;
    }

    private sealed class ObservedQueries(IQueryNode inner, GoldenProbes probes) : IQueryNode
    {
        public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) =>
            probes.TrackAsync(new InFlight(ProxyName, QueryNodeName, "search"), () => inner.SearchAsync(request, ct));

        public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct) =>
            probes.TrackAsync(new InFlight(ProxyName, QueryNodeName, "query"), () => inner.RetrieveAsync(request, ct));

        public ValueTask<Timestamp> ReachAsync(
            CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
            inner.ReachAsync(collection, channels, guarantee, ct);

        public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) =>
            inner.GetLoadStatusAsync(collection, ct);
    }
}
