using MiniMilvus.Client;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Recovery;

/// <summary>One restart. Moments are in milliseconds since the new process was launched.</summary>
/// <param name="Stages">The stages of the start, as the server has timed them.</param>
/// <param name="Ready">The server has reported that it is ready.</param>
/// <param name="LastInsert">The query node has applied the last insert in the log; 0 if there was none.</param>
internal sealed record Restart(IReadOnlyList<StartStage> Stages, double Ready, double LastInsert)
{
    private const string WaitingRowsGauge = "minimilvus_querynode_rows_waiting_for_graph";
    private static readonly TimeSpan s_timeMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The roles recover from the moment they start. A server stops waiting for a very long replay, whose remainder is added.
    /// </summary>
    public double ReplayMs =>
        Stages.Where(stage => stage.Name is "start" or "recover").Sum(stage => stage.Milliseconds) + Math.Max(0, LastInsert - Ready);

    /// <summary>The inserts that the query node applied from the log.</summary>
    public int Entries { get; init; }

    /// <summary>The size of those entries.</summary>
    public long Bytes { get; init; }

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
        await server.RestartAsync([Station.GrowingVisible], ct);
        var ready = Elapsed();
        server.Reconnect();
        var indexing = IndexedAsync();
        var eventually = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Eventually };
        var firstAnswer = await AnsweredAsync(() => collection.SearchAsync(collection.Vectors.Of(0), 1, eventually, ct));
        var allVisible = await AnsweredAsync(
            () => collection.Reader.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct));
        var indexed = await indexing;
        var inserts = await server.TraceAsync([], ct);
        var lastInsert = inserts.Length == 0 ? 0 : (inserts[^1].Time - launched) * 1000;
        if (indexed < lastInsert)
        {
            indexed = await IndexedAsync(); // The backlog can be briefly empty during a replay that outlasts the start.
        }

        return new(await server.StagesAsync(ct), ready, lastInsert)
        {
            Entries = inserts.Length,
            Bytes = inserts.Sum(insert => insert.Bytes),
            FirstAnswer = firstAnswer,
            AllVisible = allVisible,
            Indexed = indexed,
        };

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
}
