using MiniMilvus.Client;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Recovery;

/// <summary>The milestones of one restart, in milliseconds since the new process was launched.</summary>
/// <param name="Started">The streaming node has been assigned the log. The runtime, the metadata and the coordinator are up.</param>
/// <param name="LogOpen">The old writer is fenced and the end of the log is decided.</param>
/// <param name="Replayed">The streaming node and the query node have both applied the last entry.</param>
/// <param name="Entries">The inserts that the query node applied from the log.</param>
/// <param name="Bytes">The size of those entries.</param>
internal sealed record Restart(double Started, double LogOpen, double Replayed, int Entries, long Bytes)
{
    private const string WaitingRowsGauge = "minimilvus_querynode_rows_waiting_for_graph";
    private static readonly TimeSpan s_timeMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly Station[] s_stations = [Station.TermGranted, Station.LogFenced, Station.LogReplayed, Station.GrowingVisible];

    public double Ready { get; init; }

    /// <summary>An Eventually search has been answered.</summary>
    public double FirstAnswer { get; init; }

    /// <summary>A Strong count has been answered.</summary>
    public double AllVisible { get; init; }

    /// <summary>The query node's graph has caught up. NaN if the restart did not wait for it.</summary>
    public double Indexed { get; init; }

    /// <summary>Restarts a server that has been killed.</summary>
    public static async Task<Restart> MeasureAsync(
        OwnServer server, TestCollection collection, Clock clock, bool waitsForIndex, CancellationToken ct)
    {
        var stepRows = server.Options.QueryNode.GraphStepRows;
        var launched = clock.Now;
        await server.RestartAsync(s_stations, ct);
        var ready = Elapsed();
        server.Reconnect();
        var indexing = IndexedAsync();
        var eventually = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Eventually };
        var firstAnswer = await AnsweredAsync(() => collection.SearchAsync(collection.Vectors.Of(0), 1, eventually, ct));
        var allVisible = await AnsweredAsync(
            () => collection.Reader.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct));
        var indexed = await indexing;
        var restart = FromTrace(await server.TraceAsync([], ct), launched);

        // A server reports ready without waiting for a very long replay, during which the backlog can be briefly empty.
        indexed = indexed < restart.Replayed ? await IndexedAsync() : indexed;
        return restart with { Ready = ready, FirstAnswer = firstAnswer, AllVisible = allVisible, Indexed = indexed };

        double Elapsed() => (clock.Now - launched) * 1000;

        async Task<double> IndexedAsync()
        {
            // The graph is extended in steps, so a remainder smaller than one step is never indexed.
            while (waitsForIndex && await server.GaugeAsync(WaitingRowsGauge, ct) is var rows && rows >= stepRows)
            {
                if (Elapsed() > s_timeMax.TotalMilliseconds)
                {
                    throw new TimeoutException($"expected the index to catch up within {s_timeMax}, found {rows} rows waiting");
                }

                await Task.Delay(s_pollInterval, ct);
            }

            return waitsForIndex ? Elapsed() : double.NaN;
        }

        async Task<double> AnsweredAsync(Func<Task> read)
        {
            await UntilAnsweredAsync(read, clock, ct);
            return Elapsed();
        }
    }

    public static async Task UntilAnsweredAsync(Func<Task> read, Clock clock, CancellationToken ct)
    {
        var deadline = clock.Now + s_timeMax.TotalSeconds;
        while (true)
        {
            try
            {
                await read();
                return;
            }
            catch (MilvusException e) when (e.IsRetriable && clock.Now < deadline)
            {
                await Task.Delay(s_pollInterval, ct);
            }
        }
    }

    /// <summary>Uses the events of the collection's log. The server also opens other logs, which are empty.</summary>
    public static Restart FromTrace(IReadOnlyList<TraceEvent> trace, double launched)
    {
        var inserts = trace.Where(e => e.Station == Station.GrowingVisible).ToList();
        var log = inserts.Count == 0 ? null : new VChannel(inserts[0].Channel).PChannel.Name;
        var replayed = inserts.Select(Elapsed).Append(Reached(Station.LogReplayed)).Max();
        return new(Reached(Station.TermGranted), Reached(Station.LogFenced), replayed, inserts.Count, inserts.Sum(e => e.Bytes));

        double Elapsed(TraceEvent e) => (e.Time - launched) * 1000;

        double Reached(Station station) => trace.Where(e => e.Station == station && (log is null || e.Channel == log)).Max(Elapsed);
    }
}
