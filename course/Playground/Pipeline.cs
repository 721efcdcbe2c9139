using System.Globalization;
using System.Numerics;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Playground;

/// <summary>The front page's endless run: a client that inserts rows, deletes the oldest and repeats one query.</summary>
internal sealed class Pipeline
{
    public const int RowsMax = 130;
    private const int InsertMs = 450, OutageMs = 2_000, WarmUpMs = 89_600;
    private const int RowsPerSlice = 8, RowsPerSeal = 40, AimedMax = 2, CellsMax = 48, Margin = 16;
    private static readonly Vector2 s_margin = new(Margin), s_corner = new(800, 600);
    private readonly Random _random = new(4);
    private readonly List<PipelineCell> _cells = [];
    private readonly Queue<int> _aimed = [];

    /// <summary>The rows whose insert was acknowledged, and whose delete has not been sent.</summary>
    private SortedSet<int> _acknowledged = [];
    private PipelineServer? _server;
    private Task _running, _sealing = Task.CompletedTask;
    private Outage? _outage;
    private Vector2 _query;
    private int _lastRow, _epoch;

    /// <summary>The visitor arrives when there are already sealed segments.</summary>
    public Pipeline(Vector2 query)
    {
        _query = query;
        _running = RunAsync();
        Machine.Advance(WarmUpMs);
    }

    public PipelineMachine Machine { get; } = new();

    public Frame Advance(int milliseconds, Vector2 query, bool scansTail)
    {
        _query = Vector2.Round(Vector2.Clamp(query, Vector2.Zero, s_corner));
        Machine.Advance(milliseconds);
        if ((_running.Exception ?? _sealing.Exception) is { } error)
        {
            throw error;
        }

        var (hits, segments) = _server?.Search(_query, scansTail) ?? ([], []);
        var missed = LiveRows(segments).OrderBy(Away).Take(PipelineServer.Limit)
            .Where(row => Array.TrueForAll(hits, hit => hit.Key != row.Label) && Away(row) < hits.LastOrDefault()?.Distance);
        return new(
            [.. _cells], Machine.Checkpoint, segments, [.. hits.Select(hit => hit.Key)], [.. missed.Select(row => row.Label)],
            _server?.Job, _outage);

        float Away(GraphPoint row) => Vector2.Distance(_query, new(row.X, row.Y));
    }

    /// <summary>The power returns automatically. Until the server has recovered, another cut is ignored.</summary>
    public void CutPower()
    {
        if (_server is null)
        {
            return;
        }

        Machine.CutPower();
        var pending = _cells.FindAll(cell => cell.State == CellState.Pending);
        pending.ForEach(cell => Update(cell, CellState.Lost));
        (_server, _sealing) = (null, Task.CompletedTask);
        _outage = new([.. pending.Where(cell => !cell.IsDelete).Select(cell => cell.Row)], _acknowledged.Count, Recovered: null);
        _running = RunAsync();
    }

    private static IEnumerable<GraphPoint> LiveRows(GraphDrawing[] segments) =>
        segments.SelectMany(segment => segment.Points).Where(row => !row.IsDeleted);

    private async Task RunAsync()
    {
        await Machine.DelayAsync(OutageMs);
        var server = new PipelineServer(Machine, ++_epoch);
        await server.OpenAsync();

        // The page reports what the new server really has.
        var segments = server.Search(_query, scansTail: true).Segments;
        var found = LiveRows(segments).Select(row => int.Parse(row.Label, CultureInfo.InvariantCulture)).ToList();
        _outage = _outage is null ? null : _outage with { Recovered = found.Count(_acknowledged.Contains) };
        (_server, _acknowledged) = (server, [.. found]);
        for (var (turn, isBehind) = (1, true); ; turn++)
        {
            var isSlice = turn % RowsPerSlice == 0;
            isBehind = (isSlice || isBehind) && server.IndexSome();
            _sealing = server.UnsealedRows >= RowsPerSeal && _sealing.IsCompletedSuccessfully ? server.SealAsync() : _sealing;

            // The first row after a slice stays in the tail longest. It is aimed at the query, so that the tail always matters.
            var row = ++_lastRow;
            Insert(row, isSlice ? Aim(row) : Scatter(row));
            while (_acknowledged.Count > RowsMax)
            {
                Delete(_acknowledged.Min);
            }

            await Machine.DelayAsync(InsertMs);
        }
    }

    /// <summary>These irrational steps spread any run of rows evenly over the plane.</summary>
    private Vector2 Scatter(int row) =>
        (new Vector2((float)(row * 0.7548776662 % 1), (float)(row * 0.5698402910 % 1)) * (s_corner - (4 * s_margin)))
        + new Vector2(_random.Next(Margin, 3 * Margin), _random.Next(Margin, 3 * Margin));

    /// <summary>A point that is nearer than the last hit. Earlier aimed rows are deleted, or they would pile up around the query.</summary>
    private Vector2 Aim(int row)
    {
        _aimed.Enqueue(row);
        Delete(_aimed.Count > AimedMax ? _aimed.Dequeue() : 0);
        var (sin, cos) = float.SinCos(row % 1_000 * 2.4f / RowsPerSlice);
        return _query + (new Vector2(cos, sin) * 0.7f * (_server!.Search(_query, scansTail: true).Hits.LastOrDefault()?.Distance ?? 0));
    }

    private void Insert(int row, Vector2 point) =>
        _ = WriteAsync(row, new(Operation.Insert, $"{row}", Vector2.Round(Vector2.Clamp(point, s_margin, s_corner - s_margin))));

    private void Delete(int row)
    {
        if (_acknowledged.Remove(row))
        {
            _ = WriteAsync(row, new(Operation.Delete, $"{row}"));
        }
    }

    private async Task WriteAsync(int row, Message message)
    {
        var acknowledgment = _server!.WriteAsync(message);
        var cell = new PipelineCell(Machine.LastTimestamp, row, message.Operation == Operation.Delete, CellState.Pending);
        _cells.Add(cell);
        _cells.RemoveRange(0, Math.Max(0, _cells.Count - CellsMax));
        await acknowledgment;
        Update(cell, CellState.Durable);
        _acknowledged.UnionWith(cell.IsDelete ? [] : [row]);
    }

    private void Update(PipelineCell cell, CellState state) => _cells[_cells.IndexOf(cell)] = cell with { State = state };
}

/// <summary>What front.js draws. Rows are named by their labels.</summary>
/// <param name="Log">The latest writes.</param>
/// <param name="Segments">The sealed segments and then the growing one. Empty while the server is down.</param>
/// <param name="Missed">The nearest rows that the search did not return.</param>
/// <param name="Outage">The latest power cut.</param>
internal sealed record Frame(
    PipelineCell[] Log, long Checkpoint, GraphDrawing[] Segments, string[] Hits, string[] Missed, string? Job, Outage? Outage);

internal sealed record PipelineCell(long Timestamp, int Row, bool IsDelete, CellState State);

/// <param name="Lost">The rows that were waiting for a sync.</param>
/// <param name="Recovered">How many of the acknowledged rows the next server has. Null until it has started.</param>
internal sealed record Outage(int[] Lost, int Acknowledged, int? Recovered);
