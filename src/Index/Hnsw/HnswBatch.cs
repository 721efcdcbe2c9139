using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>The parallel steps of a batch, with a barrier after each.</summary>
internal enum HnswBatchStep
{
    /// <summary>Each new row searches the graph as of the start of the batch. Read-only.</summary>
    Explore,
    /// <summary>Each new row selects its neighbors from its search results and from the earlier rows of the batch.</summary>
    LinkFrom,
    /// <summary>Each selected neighbor adds reverse links, and prunes lists that overflow.</summary>
    LinkTo,
}

/// <summary>Inserts a batch of rows in parallel. The result is independent of how the work is divided.</summary>
internal sealed class HnswBatch
{
    // A reverse link is packed as: level | target row (TargetBits) | index of the new row in the batch (SourceBits). Sorting therefore
    // groups the links by neighbor list. HnswGraph.BatchRowsMax must not exceed 2^SourceBits.
    private const int SourceBits = 10;
    private const int TargetBits = 31;

    private readonly HnswLinker[] _linkers;
    private readonly GraphLinks _links;
    private readonly WriterState _writerState;
    private readonly Dictionary<int, int> _firstByHash = [];
    private readonly List<ulong> _reverseLinks = [];
    private readonly List<int> _groupStarts = []; // Where each (level, target row) group starts in the sorted _reverseLinks.
    private readonly int _efConstruction;
    private ulong[][][] _beams = []; // For each new row and level, the candidates that Explore found.
    private int[] _duplicateOf = []; // For each new row, an earlier row with the same vector, or −1.
    private int _from;
    private int _entry;
    private int _nextItem;

    /// <param name="writerState">
    /// Shared by the workers without locks. They write only <see cref="WriterState.DiversePrefix"/>, and each worker writes it only for
    /// the rows whose neighbor lists it updates.
    /// </param>
    public HnswBatch(GraphLinks links, int efConstruction, WriterState writerState, int workers)
    {
        (_links, _efConstruction, _writerState) = (links, efConstruction, writerState);
        _linkers = [.. Enumerable.Range(0, workers).Select(_ => new HnswLinker(links, efConstruction, writerState))];
    }

    public int Workers => _linkers.Length;

    /// <summary>The exclusive end of the batch's rows.</summary>
    public int To { get; private set; }

    public void Begin(int from, int to, int entry)
    {
        (_from, To, _entry, _nextItem) = (from, to, entry, 0);
        _beams = new ulong[to - from][][];
        _duplicateOf = new int[to - from];
    }

    public int WorkersFor(HnswBatchStep step) =>
        Math.Clamp(step == HnswBatchStep.LinkTo ? _groupStarts.Count - 1 : To - _from, 1, _linkers.Length);

    /// <summary>
    /// Claims and processes the step's work items until none remain, and returns how many this worker processed. An item is a new row or,
    /// in the LinkTo step, the reverse links to add to one neighbor list.
    /// </summary>
    public int Run(HnswGraph graph, HnswBatchStep step, int worker, CancellationToken ct) => graph.Source.Space.Metric switch
    {
        MetricType.L2 => Run<L2Metric>(graph, step, worker, ct),
        MetricType.IP => Run<InnerProductMetric>(graph, step, worker, ct),
        _ => Run<CosineMetric>(graph, step, worker, ct),
    };

    /// <summary>Finds duplicate vectors within the batch. Explore has already found duplicates of existing nodes.</summary>
    public void FindDuplicates(VectorSource source)
    {
        _nextItem = 0;
        _firstByHash.Clear();
        for (int i = 0; i < _duplicateOf.Length; i++)
        {
            if (_duplicateOf[i] >= 0) continue;
            ReadOnlySpan<float> row = source.Row(_from + i);
            int hash = HashOf(row);
            // If different vectors have the same hash, only duplicates of the first are detected. An undetected duplicate becomes an
            // ordinary node, which wastes links but loses no results.
            if (!_firstByHash.TryAdd(hash, i) && source.Row(_from + _firstByHash[hash]).SequenceEqual(row))
                _duplicateOf[i] = _from + _firstByHash[hash];
        }
    }

    /// <summary>
    /// Attaches each new node to the spanning tree that keeps the graph connected. Then groups the reverse links by the neighbor list that
    /// receives them, so that only one worker writes each list.
    /// </summary>
    public void GroupReverseLinks()
    {
        _nextItem = 0;
        _reverseLinks.Clear();
        _groupStarts.Clear();
        for (int i = 0; i < _duplicateOf.Length; i++)
        {
            if (_duplicateOf[i] < 0) _writerState.Tree.AssignParent(_from + i);
            for (int level = _duplicateOf[i] < 0 ? _links.Levels[_from + i] : -1; level >= 0; level--)
            {
                foreach (int target in _links.List(_from + i, level))
                {
                    if (target < 0) break;
                    _reverseLinks.Add((ulong)level << (TargetBits + SourceBits) | (ulong)target << SourceBits | (uint)i);
                }
            }
        }

        _reverseLinks.Sort();
        for (int i = 0; i < _reverseLinks.Count; i++)
        {
            if (i == 0 || _reverseLinks[i] >> SourceBits != _reverseLinks[i - 1] >> SourceBits) _groupStarts.Add(i);
        }

        _groupStarts.Add(_reverseLinks.Count);
    }

    /// <summary>Appends each duplicate row to the chain of rows with the same vector, and returns the graph's new entry point.</summary>
    public int End()
    {
        for (int i = 0; i < _duplicateOf.Length; i++)
        {
            if (_duplicateOf[i] >= 0) _writerState.Duplicates.Append(_from + i, _duplicateOf[i]);
            else if (_links.Levels[_from + i] > _links.Levels[_entry]) _entry = _from + i;
        }

        return _entry;
    }

    /// <summary>FNV-1a, applied to whole 32-bit elements.</summary>
    private static int HashOf(ReadOnlySpan<float> row)
    {
        uint hash = 2166136261;
        foreach (float value in row) hash = (hash ^ BitConverter.SingleToUInt32Bits(value + 0f)) * 16777619; // Adding 0 turns −0 into +0.
        return (int)hash;
    }

    private int Run<TMetric>(HnswGraph graph, HnswBatchStep step, int worker, CancellationToken ct)
        where TMetric : struct, IMetric
    {
        VectorSource source = graph.Source;
        int dimension = source.Space.Dimension;
        float[] query = _linkers[worker].Prepare(dimension);
        using BatchedRows rows = source.View();
        return graph.TryGetContiguous(out ReadOnlySpan<float> values)
            ? Run(
                new Scorer<ContiguousRows, TMetric>(new ContiguousRows(values, dimension), source.InverseNorms, in query[0], dimension),
                source, query, step, _linkers[worker], ct)
            : Run(
                new Scorer<BatchedRows, TMetric>(rows, source.InverseNorms, in query[0], dimension),
                source, query, step, _linkers[worker], ct);
    }

    private int Run<TRows, TMetric>(
        in Scorer<TRows, TMetric> scorer, VectorSource source, float[] query, HnswBatchStep step, HnswLinker linker, CancellationToken ct)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int items = step == HnswBatchStep.LinkTo ? _groupStarts.Count - 1 : _duplicateOf.Length, done = 0;
        for (int i = Interlocked.Increment(ref _nextItem) - 1; i < items; i = Interlocked.Increment(ref _nextItem) - 1, done++)
        {
            ct.ThrowIfCancellationRequested();
            if (step == HnswBatchStep.LinkTo)
            {
                LinkTo(scorer, i, linker);
                continue;
            }

            source.Space.Prepare(source.Row(_from + i), query);
            if (step == HnswBatchStep.Explore)
            {
                Explore(scorer, i, linker);
                Thread.Yield(); // Let waiting threads run now, rather than at the end of this thread's time slice.
            }
            else if (_duplicateOf[i] < 0) LinkFrom(scorer, i, linker);
        }

        return done;
    }

    private void Explore<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int i, HnswLinker linker)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        var unused = default(SearchStats);
        int row = _from + i, level = _links.Levels[row], top = _links.Levels[_entry];
        ulong best = OrderedKey.Pack(scorer.ToRow(_entry), _entry);
        for (int l = top; l > level; l--) best = GraphWalk.Descend(scorer, _links, l, int.MaxValue, best, ref unused);
        var beams = new ulong[Math.Min(level, top) + 1][];
        for (int l = beams.Length - 1; l >= 0; l--)
        {
            beams[l] = linker.Explore(scorer, row, l, best).ToArray();
            best = beams[l][0];
        }

        _beams[i] = beams;
        _duplicateOf[i] = DuplicateChains.Find(scorer, row, beams[0]);
    }

    private void LinkFrom<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int i, HnswLinker linker)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        ulong[][] beams = _beams[i];
        for (int level = _links.Levels[_from + i]; level >= 0; level--)
        {
            ReadOnlySpan<ulong> beam = level < beams.Length ? beams[level] : [];
            ulong limit = beam.Length == _efConstruction ? beam[^1] : ulong.MaxValue;
            var candidates = linker.CopyCandidates(beam);
            for (int j = 0; j < i; j++)
            {
                if (_duplicateOf[j] >= 0 || _links.Levels[_from + j] < level) continue;
                ulong key = OrderedKey.Pack(scorer.ToRow(_from + j), _from + j);
                if (key < limit) candidates.Add(key);
            }

            candidates.Sort();
            linker.LinkFrom(scorer, _from + i, level, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(candidates));
        }
    }

    private void LinkTo<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int group, HnswLinker linker)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int first = _groupStarts[group], count = _groupStarts[group + 1] - first;
        Span<int> rows = stackalloc int[count];
        for (int k = 0; k < count; k++) rows[k] = _from + (int)(_reverseLinks[first + k] & ((1 << SourceBits) - 1));
        ulong target = _reverseLinks[first] >> SourceBits;
        linker.LinkTo(scorer, (int)(target & ((1UL << TargetBits) - 1)), (int)(target >> TargetBits), rows);
    }
}
