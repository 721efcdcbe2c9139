using System.Numerics;
using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Playground;

/// <summary>The front page's database: the solution's log, graph and segment lifecycle in one process.</summary>
internal sealed class PipelineServer : Observer, IAppender
{
    public const int Limit = 5;
    private readonly PipelineMachine _machine;
    private readonly SegmentedLog _log;
    private readonly Solution.Sequencer _sequencer;
    private readonly Solution.LifecycleDataNode _dataNode;
    private readonly Solution.LifecycleQueryNode _queryNode;
    private readonly Random _levels = new(9);
    private readonly List<GraphDrawing> _searched = [];
    private bool _scansTail;
    private long _position;

    public PipelineServer(PipelineMachine machine, long epoch)
    {
        var (disk, metadata) = (new Disk(machine), new LogMetadata(machine));
        var store = new Solution.DiskSegments(disk, name => new Solution.RecordFile(disk, name));
        _machine = machine;
        _log = new(epoch, new Solution.Takeover(metadata, store), store, metadata, this);
        _sequencer = new(machine, new Solution.GroupCommit(this), _ => { });
        _dataNode = new(machine, graph => new DrawnSegment(this, graph), _log.TruncateAsync);
        _queryNode = new(machine, graph => new DrawnSegment(this, graph));
    }

    public int UnsealedRows { get; private set; }

    /// <summary>What the data node is doing, if anything.</summary>
    public string? Job { get; private set; }

    public async Task OpenAsync()
    {
        var recovered = await _log.OpenAsync();
        await _dataNode.IndexAsync();
        await _queryNode.HandOffAsync();
        _position = _machine.Checkpoint;
        Apply(recovered.Where(message => message.Timestamp > _machine.Checkpoint));
    }

    public Task WriteAsync(Message message) => _sequencer.WriteAsync(message);

    public bool IndexSome() => _queryNode.IndexSome();

    public async Task SealAsync()
    {
        (UnsealedRows, Job) = (0, "sealing");
        await _dataNode.SealAsync();
        await _dataNode.IndexAsync();
        Job = "compacting";
        await _dataNode.CompactAsync();
        Job = "handing off";
        await _queryNode.HandOffAsync();
        await _dataNode.CollectGarbageAsync();
        Job = null;
    }

    /// <summary>Also returns the segments that were searched. The growing one is the last.</summary>
    public (Hit[] Hits, GraphDrawing[] Segments) Search(Vector2 query, bool scansTail)
    {
        _scansTail = scansTail;
        _searched.Clear();
        return ([.. _queryNode.Search(HandleOf(query), Limit, _position).Where(hit => float.IsFinite(hit.Distance))], [.. _searched]);
    }

    public override void Failed(Exception error) => throw error;

    async Task IAppender.AppendAsync(IReadOnlyList<Message> group)
    {
        await _log.AppendAsync(group);
        Apply(group);
    }

    /// <summary>Coordinates are small whole numbers. A handle holds both, so there is no table of vectors that could grow.</summary>
    private static VectorHandle HandleOf(Vector2 vector) => new(((int)vector.X << 16) | (int)vector.Y);

    private static Vector2 VectorOf(VectorHandle handle) => new(handle.Id >> 16, handle.Id & 0xFFFF);

    private static float Distance(VectorHandle a, VectorHandle b) => Vector2.Distance(VectorOf(a), VectorOf(b));

    private void Apply(IEnumerable<Message> messages)
    {
        foreach (var (operation, key, vector, timestamp) in messages)
        {
            var change = new Change(operation, key, HandleOf(vector), _position = timestamp);
            _queryNode.Apply(change);
            _dataNode.Apply(change);
            UnsealedRows += operation == Operation.Insert ? 1 : 0;
        }
    }

    /// <summary>The solution's segment computes distances only for its tail. Infinite ones switch that scan off.</summary>
    private sealed class DrawnSegment(PipelineServer server, Graph graph) : IIndexedSegment
    {
        private readonly List<Change> _rows = [];
        private readonly HashSet<string> _deleted = [];
        private readonly Solution.IndexedSegment _segment = new(graph, new Solution.GraphIndex(graph, Distance, server._levels),
            (a, b) => server._scansTail ? Distance(a, b) : float.PositiveInfinity);

        private GraphDrawing? _drawing;

        public void Apply(Change change)
        {
            _drawing = null;
            _segment.Apply(change);
            if (change.Operation == Operation.Insert)
            {
                _rows.Add(change);
            }
            else
            {
                _deleted.Add(change.Key);
            }
        }

        public bool IndexSome()
        {
            _drawing = null;
            return _segment.IndexSome();
        }

        public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
        {
            _drawing ??= GraphPicture.Draw(graph, _rows.ConvertAll(row => (row.Key, VectorOf(row.Vector), _deleted.Contains(row.Key))));
            server._searched.Add(_drawing);
            return _segment.Search(query, limit, at);
        }
    }
}
