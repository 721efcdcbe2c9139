using System.Diagnostics.Metrics;
using MiniMilvus.Core.Messages;
using MiniMilvus.Host;
using MiniMilvus.QueryNode;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.World;

/// <summary>What a node holds, by its own gauges, looked at whenever an append is acked (Q8).</summary>
internal sealed class Levels : IDisposable
{
    private const string Backlog = "milvus_streamingnode_wal_backlog_bytes";
    private readonly Dictionary<string, long> _bounds;

    /// <summary>Each log's bytes of exempt messages, such as flushes and drops, since its last write below the backlog limit.</summary>
    private readonly Dictionary<string, long> _neverRefused = [];
    private readonly Dictionary<string, bool> _isOverloaded = [];
    private readonly Violations _violations;
    private readonly MeterListener _listener = new();

    public Levels(HostOptions options, Violations violations)
    {
        _violations = violations;
        var group = (long)options.StreamingNode.GroupMessagesMax * options.Proxy.MessageBytesMax;
        _bounds = new Dictionary<string, long>(StringComparer.Ordinal)
        {
            // Graphs are built after their rows are admitted. A row has about 70 bytes here and its links 140, at up to twice the capacity.
            ["minimilvus_querynode_growing_bytes"] = 5 * options.QueryNode.GrowingBytesMax,
            ["milvus_datanode_buffer_bytes"] = options.DataNode.BufferBytesMax + group,
            ["milvus_streamingnode_wal_tail_buffer_bytes"] = options.StreamingNode.TailBufferBytes,

            // what was let in and is on its way comes on top
            [Backlog] = options.StreamingNode.BacklogBytesMax + (2 * group),
        };
        var isNew = false; // what worlds before this one left is not of this one
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (isNew && _bounds.ContainsKey(instrument.Name))
            {
                listener.EnableMeasurementEvents(instrument, SimProcess.Running);
            }
        };
        _listener.SetMeasurementEventCallback<long>((instrument, bytes, tags, process) =>
        {
            if (process is not SimProcess { IsDead: false })
            {
                return;
            }

            if (instrument.Name == Backlog && tags[0].Value is string log)
            {
                _isOverloaded[log] = bytes > options.StreamingNode.BacklogBytesMax;
                bytes -= _neverRefused.GetValueOrDefault(log);
            }

            Check(instrument.Name, bytes);
        });
        _listener.Start();
        isNew = true;
    }

    public required Func<QueryNodeRole?> RunningQueryNode { get; init; }

    public void Stamped(string log, MessageBody body, long bytes)
    {
        if (body is not (InsertBody or DeleteBody))
        {
            _neverRefused[log] = _neverRefused.GetValueOrDefault(log) + bytes;
        }
        else if (!_isOverloaded.GetValueOrDefault(log)) // An overloaded log still accepts a few writes of other collections (Q17).
        {
            _neverRefused[log] = 0;
        }
    }

    /// <summary>The bound on growing bytes must allow for graphs, so rows are also checked alone. A sixteenth is reserved (Q17).</summary>
    public void RowsAdmitted()
    {
        if (RunningQueryNode()?.GrowingRowShare is > 17.0 / 16 and var share)
        {
            _violations.Add("Q8 what a node holds is bounded", $"growing rows take {share:0.00} times their quota");
        }
    }

    public void Look() => _listener.RecordObservableInstruments();

    public void Dispose() => _listener.Dispose();

    private void Check(string name, long bytes)
    {
        if (bytes > _bounds[name])
        {
            _violations.Add("Q8 what a node holds is bounded", $"{name} is {bytes}; expected at most {_bounds[name]}");
        }
    }
}
