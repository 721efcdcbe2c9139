using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Builds a graph directly in its file layout. <see cref="LinkingSteps"/> inserts rows in batches:
/// <code>
/// FindNeighbors      parallel  link each new row to neighbors in the graph and among the batch's earlier rows
/// GroupReverseLinks  serial    group the reverse links (neighbor to new row) by neighbor
/// AddReverseLinks    parallel  add each group to its neighbor's list
/// EndBatch           serial    ensure that each new row has a parent: an earlier row whose link to it is never pruned
/// </code>
/// Within a step, no worker depends on another's writes, so the result is independent of the number of workers.
/// </summary>
internal sealed unsafe class GraphAssembly<TKernels>
    where TKernels : struct, IGraphKernels
{
    private const int BatchRowsMax = 256;
    private const int GraphToBatchRatio = 8;
    private const int RowsPerClaim = 64;
    private const int ListsPerYield = 64;
    private const int SerialRowsPerYield = 1024;
    private readonly VectorSource _source;
    private readonly QuantizedLayout _layout;
    private readonly byte* _start;
    private readonly int* _nextDuplicate; // Each row's next duplicate, or −1. Null if the layout has no duplicate section.
    private readonly EqualRows _equal;
    private readonly RowStatistics _statistics;
    private readonly Int8Encoder _encoder;
    private readonly int[][] _chosenNeighbors = new int[BatchRowsMax][];
    private readonly bool[] _hasParent = new bool[BatchRowsMax];
    private readonly List<ulong> _reverseLinks = []; // The neighbor in the high 32 bits, the new row's position in the low 32.
    private readonly List<int> _groupStarts = [];
    private readonly bool _isGrowing;
    private readonly MergedLinks? _merged;
    private readonly LinkOrder _order;
    private readonly CoveringRows<TKernels> _covering = new();
    private QuantizedRecords _records;
    private ulong[] _selected = []; // Per row, a mask of the slots whose neighbors were selected for diversity.
    private ulong[] _permanent = []; // Per row, a mask of the slots that are never pruned.
    private NeighborSearch<TKernels> _search;
    private NodeLinker<TKernels>[] _linkers = [];
    private LinkedRows? _savedLinks;
    private EntryPoints _entries;
    private int _entryRows; // The row count when the entry points were last sampled.
    private int _coveredRows; // The number of rows already considered for _covering.
    private float _growthExponent;
    private int _nextWorkItem;

    /// <param name="layout">Its row count sets <see cref="CapacityMax"/>.</param>
    /// <param name="equal">The duplicate detector. Each row must be added to it before the row is inserted.</param>
    /// <param name="savedLinks">Saved links to resume from.</param>
    /// <param name="isGrowing">Whether searches run concurrently.</param>
    /// <param name="merged">Links to reuse from the graphs being merged. Only for a non-growing graph without saved links.</param>
    /// <param name="capacity">The initial capacity of a growing graph; by default the maximum.</param>
    public GraphAssembly(
        VectorSource source, QuantizedLayout layout, RowStatistics statistics, EqualRows equal, LinkedRows? savedLinks, bool isGrowing,
        MergedLinks? merged = null, int? capacity = null)
    {
        if (equal.HasAny && savedLinks?.LinksToDuplicates(equal) == true) savedLinks = null;
        (_source, _statistics, _equal, _savedLinks, _isGrowing, _merged) = (source, statistics, equal, savedLinks, isGrowing, merged);
        _order = merged is null ? default : new LinkOrder(merged.ChooseReusedLists());
        RowsToImport = savedLinks?.Rows ?? _order.FirstRows;
        _layout = layout with { HasDuplicates = isGrowing || equal.HasAny, QueryLength = statistics.Length, Shift = statistics.Shift };
        Memory = new NativeChunk<byte>(checked((int)_layout.TotalBytes), reserveOnly: isGrowing);
        Memory.PreferHugePages(); // Otherwise, almost every node that an insert visits is a TLB miss.
        _start = Memory.Pointer;
        _nextDuplicate = _layout.HasDuplicates ? (int*)(_start + _layout.DuplicatesOffset) : null;
        _encoder = new Int8Encoder(_layout, statistics.Centroid);
        Grow(capacity ?? CapacityMax);
    }

    /// <summary>The codes and links. The caller disposes it after the last insert.</summary>
    public NativeChunk<byte> Memory { get; }

    public int Capacity => _records.Rows;

    public int CapacityMax => _layout.Rows;

    public RowStatistics Statistics => _statistics;

    /// <summary>The number of rows whose links have yet to be imported from another graph.</summary>
    public int RowsToImport { get; private set; }

    /// <summary>The position of the batch's first row in the <see cref="LinkOrder"/>.</summary>
    public int BatchStart { get; private set; }

    public int BatchEnd { get; private set; }

    /// <summary>The number of inserted rows.</summary>
    public int LinkedCount { get; private set; }

    /// <summary>The number of rows between CPU yields. Without yielding, other threads wait for the next scheduler tick.</summary>
    public int RowsPerYield { get; set; } = 1;

    /// <summary>Whether encoding also yields the CPU. False if indexing is urgent, because searches must scan unindexed rows.</summary>
    public bool YieldsWhileEncoding { get; set; }

    /// <summary>False while a batch is partly applied.</summary>
    public bool IsConsistent { get; private set; } = true;

    /// <summary>Raises the capacity between inserts. Each section extends into its reserved addresses, so snapshots stay valid.</summary>
    [MemberNotNull(nameof(_search))]
    public void Grow(int capacity)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(capacity, CapacityMax);
        if (_isGrowing)
        {
            Commit(QuantizedLayout.CodesOffset, _layout.CodeBytes);
            Commit(_layout.ListsOffset, _layout.ListBytes);
            Commit(_layout.SignsOffset, _layout.SignBytes);
            Commit(_layout.DuplicatesOffset, sizeof(int));
        }

        (_linkers, _entryRows) = ([], 0);
        Array.Resize(ref _selected, capacity);
        Array.Resize(ref _permanent, capacity);
        var records = new QuantizedRecords(_layout, _start, capacity);
        (_records, _search) = (records, new NeighborSearch<TKernels>(records, _order, _equal, _merged, _layout.EfConstruction));

        void Commit(long section, long rowBytes) => Memory.Commit(section + (Capacity * rowBytes), (capacity - Capacity) * rowBytes);
    }

    /// <summary>Allocates a linker per worker.</summary>
    public void EnsureWorkers(int workers)
    {
        int missing = Math.Max(0, workers - _linkers.Length);
        _linkers = [.. _linkers, .. Enumerable.Range(0, missing).Select(_ => NewLinker())];
        NodeLinker<TKernels> NewLinker() => new(_records, _selected, _permanent, _layout.M, _order);
    }

    /// <summary>Chains the duplicates among the new rows and prepares for encoding.</summary>
    public void BeginEncoding(int end)
    {
        _nextWorkItem = LinkedCount;
        for (int row = LinkedCount; row < end && _nextDuplicate != null; row++)
        {
            _nextDuplicate[row] = -1;
            if (_equal.Before[row] >= 0) _nextDuplicate[_equal.Before[row]] = row;
        }
    }

    /// <summary>Quantizes the new rows and initializes their neighbor lists. Workers call this in parallel.</summary>
    public void Encode(int worker, int end, CancellationToken ct)
    {
        QuantizedScratch scratch = _linkers[worker].Scratch;
        scratch.Prepare(_records, beam: 0, frontier: 0);
        for (int first = ClaimWork(RowsPerClaim); first < end; first = ClaimWork(RowsPerClaim))
        {
            ct.ThrowIfCancellationRequested();
            for (int row = first; row < Math.Min(first + RowsPerClaim, end); row++) Encode(row, scratch);
            if (YieldsWhileEncoding) Thread.Yield();
        }
    }

    public void BeginImport() => _nextWorkItem = 0;

    /// <summary>Copies another graph's links. Workers call this in parallel.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void ImportLinks(int worker, CancellationToken ct)
    {
        for (int first = ClaimWork(RowsPerClaim); first < RowsToImport; first = ClaimWork(RowsPerClaim))
        {
            ct.ThrowIfCancellationRequested();
            for (int position = first; position < Math.Min(first + RowsPerClaim, RowsToImport); position++)
            {
                int row = _order.RowAt(position);
                if (_savedLinks is null) _linkers[worker].Repair(row, _merged!);
                else
                {
                    _savedLinks.Of(row).CopyTo(new Span<int>(_records.Links(row), _layout.Slots));
                    (_selected[row], _permanent[row]) = (_savedLinks.Selected[row], _savedLinks.Permanent[row]);
                }
            }

            if (YieldsWhileEncoding) Thread.Yield();
        }
    }

    /// <summary>Completes the import. Graph files do not store parents, so a merge reassigns them.</summary>
    public void EndImport()
    {
        if (_savedLinks is { EntryRows: > 0 }) ChooseEntries(_savedLinks.EntryRows);
        for (int position = 1; _savedLinks is null && position < RowsToImport; position++)
        {
            int row = _order.RowAt(position);
            _linkers[0].RestoreReverseLinks(row);
            if (!_linkers[0].TryNeighborAsParent(row, mayLink: false)) _linkers[0].AssignParent(row, _equal.First);
            if (position % SerialRowsPerYield == 0) Thread.Yield();
        }

        (LinkedCount, RowsToImport, _savedLinks) = (RowsToImport, 0, null);
        if (UpdateCoveringRows(LinkedCount) && _entryRows > 0) _entries = new(SelectEntries(_entryRows), _records);
    }

    /// <summary>Begins the next batch; false if no rows remain.</summary>
    public bool BeginBatch(int end)
    {
        BatchStart = Math.Max(1, LinkedCount); // The first row has nothing to link to.
        LinkedCount = Math.Min(BatchStart, end);
        if (BatchStart >= end) return false;
        BatchEnd = Math.Min(end, BatchStart + Math.Clamp(BatchStart / GraphToBatchRatio, 1, BatchRowsMax));
        _nextWorkItem = 0;
        // Resample the entry points whenever the graph has grown by an eighth.
        if (BatchStart >= _entryRows + Math.Max(1, _entryRows / 8)) ChooseEntries(BatchStart);
        return true;
    }

    public void FindNeighbors(int worker, CancellationToken ct)
    {
        NodeLinker<TKernels> linker = _linkers[worker];
        for (int i = ClaimWork(1); i < BatchEnd - BatchStart; i = ClaimWork(1))
        {
            ct.ThrowIfCancellationRequested();
            int row = _order.RowAt(BatchStart + i);
            _hasParent[i] = _equal.First[row] != row; // A duplicate is not a graph node, so it needs neither a parent nor links.
            _chosenNeighbors[i] = _hasParent[i] ? [] : FindNeighbors(row, linker);
            if (i % RowsPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Groups the reverse links by the neighbor list that they modify, so that each list has only one writer.</summary>
    public void GroupReverseLinks()
    {
        _nextWorkItem = 0;
        _reverseLinks.Clear();
        _groupStarts.Clear();
        for (int i = 0; i < BatchEnd - BatchStart; i++)
        {
            foreach (int target in _chosenNeighbors[i]) _reverseLinks.Add(((ulong)target << 32) | (uint)(BatchStart + i));
        }

        _reverseLinks.Sort();
        for (int i = 0; i < _reverseLinks.Count; i++)
        {
            if (i == 0 || _reverseLinks[i] >> 32 != _reverseLinks[i - 1] >> 32) _groupStarts.Add(i);
        }

        _groupStarts.Add(_reverseLinks.Count);
        IsConsistent = false;
    }

    public void AddReverseLinks(int worker)
    {
        for (int group = ClaimWork(1); group < _groupStarts.Count - 1; group = ClaimWork(1))
        {
            for (int i = _groupStarts[group]; i < _groupStarts[group + 1]; i++)
            {
                int target = (int)(_reverseLinks[i] >> 32), position = (int)(uint)_reverseLinks[i];
                bool asParent = _chosenNeighbors[position - BatchStart][0] == target;
                if (_linkers[worker].LinkTo(target, _order.RowAt(position), asParent)) _hasParent[position - BatchStart] = true;
            }

            if (group % ListsPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Ends a batch by making all its rows reachable from the root, the first row inserted.</summary>
    public void EndBatch()
    {
        for (int i = 0; i < BatchEnd - BatchStart; i++)
        {
            if (!_hasParent[i]) _linkers[0].AssignParent(_order.RowAt(BatchStart + i), _equal.First);
        }

        LinkedCount = BatchEnd;
        IsConsistent = true;
        if (UpdateCoveringRows(LinkedCount)) _entries = new(SelectEntries(_entryRows), _records);
    }

    /// <summary>Creates a searchable snapshot of the first rows.</summary>
    public QuantizedSnapshot CreateSnapshot(int rows)
    {
        if (_entryRows == 0) ChooseEntries(rows);
        var records = new QuantizedRecords(_layout, _start, rows);
        long perRow = _layout.RowBytes + EqualRows.BytesPerRow;
        long bytes = (rows * perRow) + ((long)Capacity * 2 * sizeof(ulong));
        return new QuantizedSnapshot(_source, records, _entries, _encoder, _nextDuplicate, rows, Memory)
        {
            MemoryBytes = bytes,
            Growth = _growthExponent,
        };
    }

    public LinkedRows ExportLinks()
    {
        if (_savedLinks is not null) return _savedLinks;
        var links = new LinkedRows(LinkedCount, _layout.Slots, _entryRows, _statistics);
        for (int row = 0; row < LinkedCount; row++) new ReadOnlySpan<int>(_records.Links(row), _layout.Slots).CopyTo(links.Of(row));
        _selected.AsSpan(0, LinkedCount).CopyTo(links.Selected);
        _permanent.AsSpan(0, LinkedCount).CopyTo(links.Permanent);
        return links;
    }

    /// <summary>Streams the links in the format of <see cref="LinkedRows.WriteTo"/>, avoiding a full copy.</summary>
    public void WriteLinks(IBufferWriter<byte> writer)
    {
        if (_savedLinks is not null)
        {
            _savedLinks.WriteTo(writer);
            return;
        }

        LinkedRows.WritePreamble(
            writer, _layout.Slots, _entryRows, _statistics, _selected.AsSpan(0, LinkedCount), _permanent.AsSpan(0, LinkedCount));
        for (int row = 0; row < LinkedCount; row++)
        {
            writer.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<int>(_records.Links(row), _layout.Slots)));
            if (row % SerialRowsPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Completes <see cref="Memory"/> as the file's content. All rows must be inserted.</summary>
    public NativeChunk<byte> Seal()
    {
        // Searches assume that every node is reachable from row 0.
        if (_order.RowAt(0) is > 0 and var root && _linkers[0].SlotOf(0, root) < 0) _linkers[0].LinkTo(0, root, asParent: false);
        _layout.Encode(Memory.GetSpan());
        _statistics.Centroid.CopyTo(new Span<float>(_start + _layout.CentroidOffset, _layout.Dimension));
        SelectEntries(_layout.Rows).CopyTo(new Span<int>(_start + _layout.EntriesOffset, _layout.Entries));
        return Memory;
    }

    /// <summary>
    /// Runs sample searches to check that int8 distances rank rows well enough. The ten candidates with the smallest exact distances should
    /// be in the first half of the beam. This fails if rows differ by less than the quantization step.
    /// </summary>
    public bool IsQuantizationAccurate(int from, int end, int sampleCount)
    {
        const int width = 64, nearest = 10;
        if (_entryRows == 0) ChooseEntries(end);
        int expected = 0, correct = 0;
        for (int i = 0; i < sampleCount; i++)
        {
            int row = from + (int)((long)i * (end - from) / sampleCount);
            ReadOnlySpan<ulong> beam = _search.Walk(row, width, _entries, _linkers[0].Scratch, out _);
            if (beam[^1] == BeamKey.None) continue;
            float[] query = _encoder.QueryFor(_source.Row(row));
            float[] distances = [.. beam.ToArray().Select(key => _source.Space.Distance(query, _source.Row(BeamKey.Node(key))))];
            // Count near-ties with the tenth distance as correct: if the query is a zero vector, all rows may be equally distant.
            float tenth = distances.Order().ElementAt(nearest - 1), limit = tenth + (1e-5f * Math.Abs(tenth));
            expected += nearest;
            correct += Math.Min(nearest, distances.Take(width / 2).Count(distance => distance <= limit));
        }

        return correct >= 0.9 * expected;
    }

    private int ClaimWork(int count) => Interlocked.Add(ref _nextWorkItem, count) - count;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Encode(int row, QuantizedScratch scratch)
    {
        float weight = _encoder.ProjectRow(_source.Row(row), _statistics, scratch.Query);
        (float scale, int sum, float norm) = Int8Encoder.Round(scratch.Query, _layout.Padded, scratch.Codes);
        byte* code = _records.Code(row);
        sbyte* codes = scratch.Codes;
        // Stored values are unsigned. Flipping the top bit of each byte adds 128 to it.
        for (int i = 0; i < _records.Padded; i += sizeof(ulong)) *(ulong*)(code + i) = *(ulong*)(codes + i) ^ 0x8080_8080_8080_8080;
        *_records.Metadata(row) = new NodeMetadata { Norm = norm + weight, Scale = scale, Sum = sum, Weight = weight };
        new Span<int>(_records.Links(row), _layout.Slots).Fill(-1);
        _records.EncodeSigns(row);
    }

    private int[] FindNeighbors(int row, NodeLinker<TKernels> linker)
    {
        linker.LinkFrom(row, _search.FindCandidates(row, BatchStart, _entries, linker.Scratch));
        return linker.Chosen.ToArray();
    }

    private void ChooseEntries(int rows)
    {
        _entryRows = rows;
        UpdateCoveringRows(rows);
        _entries = new(SelectEntries(_entryRows), _records);
        var records = new QuantizedRecords(_layout, _start, rows);
        if (_isGrowing) _growthExponent = WalkReach.EstimateGrowth<TKernels>(_source, _encoder, records, _entries);
    }

    /// <summary>Offers the newly inserted rows as entry points for isolated clusters. Returns whether any was selected.</summary>
    private bool UpdateCoveringRows(int rows)
    {
        bool hasChanged = false;
        for (; _coveredRows < rows; _coveredRows++)
        {
            int row = _order.RowAt(_coveredRows);
            if (_equal.First[row] == row) hasChanged |= _covering.Offer(row, _records);
            if (_coveredRows % SerialRowsPerYield == 0) Thread.Yield();
        }

        return hasChanged;
    }

    /// <summary>
    /// Selects the nodes at which a search may start. At least half are a uniform sample of the rows, which favors dense regions. The rest
    /// are widely separated rows, which also represent isolated clusters.
    /// </summary>
    private int[] SelectEntries(int rows)
    {
        var entries = new int[QuantizedLayout.EntriesOf(rows)];
        int sampled = Math.Max(entries.Length / 2, entries.Length - _covering.Rows.Length);
        for (int i = 0; i < entries.Length; i++)
            entries[i] = i < sampled ? _equal.First[_order.RowAt((int)((i + 0.5) * rows / sampled))] : _covering.Rows[i - sampled];
        return entries;
    }
}
