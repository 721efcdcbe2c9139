using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Builds a graph of fixed capacity directly in its file layout. <see cref="LinkingSteps"/> runs these steps for each batch:
/// <code>
/// FindNeighbors  parallel  each new row searches the graph and the batch's earlier rows, and writes its list
/// Gather         serial    reverse links are grouped by target
/// LinkBack       parallel  each target adds its reverse links in order
/// End            serial    rows without a parent get one
/// </code>
/// Within a step, no worker depends on another's writes, so the result is independent of the number of workers.
/// </summary>
internal sealed unsafe class GraphAssembly<TKernels>
    where TKernels : struct, IGraphKernels
{
    private const int BatchRowsMax = 256;
    private const int LinkedPerBatchRow = 8;
    private const int RowsPerTake = 64;
    private const int ListsPerYield = 64;
    private const int LinkedPerYield = 1024;
    private readonly VectorSource _source;
    private readonly QuantizedLayout _layout;
    private readonly Memory<byte> _content; // Empty for a growing graph, which is never sealed.
    private readonly GraphMemory? _memory;
    private readonly byte* _start;
    private readonly QuantizedRecords _records;
    private readonly int* _twins; // Each row's next duplicate, or −1. Null if the layout has no duplicate section.
    private readonly EqualRows _equal;
    private readonly RowStatistics _statistics;
    private readonly Int8Encoder _encoder;
    private readonly ulong[] _selected;
    private readonly ulong[] _permanent;
    private readonly int[][] _chosen = new int[BatchRowsMax][];
    private readonly bool[] _hasParent = new bool[BatchRowsMax];
    private readonly List<ulong> _links = [];
    private readonly List<int> _targets = [];
    private readonly NeighborSearch<TKernels> _search;
    private readonly bool _isGrowing;
    private readonly MergedLinks? _merged;
    private readonly LinkOrder _order;
    private readonly CoveringRows<TKernels> _covering;
    private NodeLinker<TKernels>[] _linkers = [];
    private LinkedRows? _savedLinks;
    private EntryPoints _entries;
    private byte[] _entryMemory = [];
    private int _entryRows;
    private int _coveredRows;
    private float _growth;
    private int _next;

    /// <param name="layout">Its row count sets the capacity.</param>
    /// <param name="equal">The duplicate detector. Each row must be added to it before the row is inserted.</param>
    /// <param name="begun">Saved links to resume from.</param>
    /// <param name="isGrowing">Whether searches run concurrently.</param>
    /// <param name="merged">An alternative to <paramref name="begun"/>, only without concurrent searches.</param>
    /// <param name="previous">A smaller growing graph with the same statistics, whose records are reused.</param>
    public GraphAssembly(
        VectorSource source, QuantizedLayout layout, RowStatistics statistics, EqualRows equal, LinkedRows? begun, bool isGrowing,
        MergedLinks? merged = null, GraphAssembly<TKernels>? previous = null)
    {
        (_source, _statistics, _equal, _savedLinks, _isGrowing, _merged) = (source, statistics, equal, begun, isGrowing, merged);
        _order = merged is null ? default : new LinkOrder(merged.ChooseReusedLists());
        RowsToImport = begun?.Rows ?? _order.FirstRows;
        Capacity = layout.Rows;
        _layout = layout with { HasDuplicates = isGrowing || equal.HasAny, QueryLength = statistics.Length };
        if (isGrowing)
        {
            _memory = previous?._memory is { } reserved && reserved.Layout.Rows >= Capacity ? reserved : new GraphMemory(_layout);
            _memory.Charge(Capacity);
            _layout = _memory.Layout;
            _start = _memory.Start;
        }
        else
        {
            byte[] buffer = GC.AllocateArray<byte>((int)_layout.TotalBytes + Layouts.Alignment, pinned: true);
            // An unaligned 64-byte SIMD load would touch two cache lines.
            int from = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(buffer, 0) & (Layouts.Alignment - 1));
            _content = buffer.AsMemory(from, (int)_layout.TotalBytes);
            _start = (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(buffer, from);
        }

        _records = new QuantizedRecords(_layout, _start, Capacity, isGrowing: false);
        _twins = _layout.HasDuplicates ? (int*)(_start + _layout.DuplicatesOffset) : null;
        _encoder = new Int8Encoder(_layout.Metric, statistics.Centroid, _layout.Padded, _layout.Seed, _layout.QueryLength);
        (_selected, _permanent) = (new ulong[Capacity], new ulong[Capacity]);
        _search = new NeighborSearch<TKernels>(_records, _order, equal, merged, _layout.EfConstruction);
        (_covering, _coveredRows) = (previous?._covering ?? new(), previous?._coveredRows ?? 0);
        if (previous is not null) CopyFrom(previous);
    }

    public int Capacity { get; }

    public RowStatistics Statistics => _statistics;

    /// <summary>Rows whose links have yet to be imported from another graph.</summary>
    public int RowsToImport { get; private set; }

    /// <summary>The position of the batch's first row in the <see cref="LinkOrder"/>.</summary>
    public int From { get; private set; }

    public int To { get; private set; }

    /// <summary>The number of inserted rows.</summary>
    public int Linked { get; private set; }

    /// <summary>The number of rows between CPU yields. Without yielding, other threads wait for the next scheduler tick.</summary>
    public int RowsPerYield { get; set; } = 1;

    /// <summary>Whether to also yield while encoding. False when searches must scan the rows in the meantime.</summary>
    public bool YieldsWhileEncoding { get; set; }

    /// <summary>False while a batch is partly applied.</summary>
    public bool IsConsistent { get; private set; } = true;

    /// <summary>Allocates a linker per worker.</summary>
    public void EnsureWorkers(int workers)
    {
        int more = Math.Max(0, workers - _linkers.Length);
        _linkers = [.. _linkers, .. Enumerable.Range(0, more).Select(_ => NewLinker())];
        NodeLinker<TKernels> NewLinker() => new(_records, _selected, _permanent, _layout.M, _order);
    }

    /// <summary>Chains the duplicates among the new rows and prepares for encoding.</summary>
    public void BeginEncoding(int end)
    {
        _next = Linked;
        for (int row = Linked; row < end && _twins != null; row++)
        {
            _twins[row] = -1;
            if (_equal.Before[row] >= 0) _twins[_equal.Before[row]] = row;
        }
    }

    /// <summary>Writes int8 vectors and empty lists. Runs in parallel, like every step with a worker parameter.</summary>
    public void Encode(int worker, int end, CancellationToken ct)
    {
        QuantizedScratch scratch = _linkers[worker].Scratch;
        scratch.Prepare(_records, 0, 0);
        for (int first = Take(RowsPerTake); first < end; first = Take(RowsPerTake))
        {
            ct.ThrowIfCancellationRequested();
            for (int row = first; row < Math.Min(first + RowsPerTake, end); row++) Encode(row, scratch);
            if (YieldsWhileEncoding) Thread.Yield();
        }
    }

    private void CopyFrom(GraphAssembly<TKernels> other)
    {
        Linked = other.Linked;
        other._selected.AsSpan(0, Linked).CopyTo(_selected);
        other._permanent.AsSpan(0, Linked).CopyTo(_permanent);
        if (other._memory == _memory) return;
        long codes = (long)Linked * _layout.CodeBytes, lists = (long)Linked * _layout.ListBytes;
        Copy(other._records.Code(0), _records.Code(0), codes);
        Copy((byte*)other._records.Links(0), (byte*)_records.Links(0), lists);
        new ReadOnlySpan<int>(other._twins, Linked).CopyTo(new Span<int>(_twins, Linked));
        GC.KeepAlive(other);
    }

    // The size may exceed a span's maximum length.
    private static void Copy(byte* from, byte* to, long bytes)
    {
        for (long at = 0; at < bytes; at += 1 << 30)
        {
            int step = (int)Math.Min(bytes - at, 1 << 30);
            LongCopy.Copy(new ReadOnlySpan<byte>(from + at, step), new Span<byte>(to + at, step));
        }
    }

    public void BeginImport() => _next = 0;

    /// <summary>Imports and re-encodes another graph's links.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void ImportLinks(int worker, CancellationToken ct)
    {
        for (int first = Take(RowsPerTake); first < RowsToImport; first = Take(RowsPerTake))
        {
            ct.ThrowIfCancellationRequested();
            for (int place = first; place < Math.Min(first + RowsPerTake, RowsToImport); place++)
            {
                int row = _order.RowAt(place);
                ReadOnlySpan<int> links = _savedLinks is null ? _merged!.Of(row) : _savedLinks.Of(row);
                foreach (int neighbor in links)
                {
                    if (neighbor >= 0) _records.PrefetchCode(neighbor);
                }

                ulong mutual = 0;
                for (int slot = 0; slot < links.Length; slot++)
                {
                    int neighbor = links[slot];
                    if (neighbor < 0 || _equal.First[neighbor] != neighbor || _order.PlaceOf(neighbor) >= RowsToImport) continue;
                    _linkers[worker].Write(row, slot, neighbor);
                    if (_merged is not null && _merged.Of(neighbor).Contains(row)) mutual |= 1UL << slot;
                }

                // Graph files do not record which neighbors were selected for diversity and which only fill spare slots. In a merge, treat
                // bidirectional links as selected.
                (_selected[row], _permanent[row]) =
                    _savedLinks is null ? (mutual, 0) : (_savedLinks.Selected[row], _savedLinks.Permanent[row]);
            }

            if (YieldsWhileEncoding) Thread.Yield();
        }
    }

    /// <summary>Completes the import. Graph files do not store parents, so a merge reassigns them.</summary>
    public void EndImport()
    {
        if (_savedLinks is { EntryRows: > 0 }) ChooseEntries(_savedLinks.EntryRows);
        for (int place = 1; _savedLinks is null && place < RowsToImport; place++)
        {
            int row = _order.RowAt(place);
            if (!_linkers[0].TryNeighbors(row, mayLink: false)) _linkers[0].FindParent(row, _equal.First);
            if (place % LinkedPerYield == 0) Thread.Yield();
        }

        (Linked, RowsToImport, _savedLinks) = (RowsToImport, 0, null);
        if (UpdateCoveringRows(Linked) && _entryRows > 0) WriteEntries();
    }

    /// <summary>Begins the next batch; false if no rows remain.</summary>
    public bool Begin(int end)
    {
        From = Math.Max(1, Linked); // The first row has nothing to link to.
        Linked = Math.Min(From, end);
        if (From >= end) return false;
        To = Math.Min(end, From + Math.Clamp(From / LinkedPerBatchRow, 1, BatchRowsMax));
        _next = 0;
        if (From >= _entryRows + Math.Max(1, _entryRows / 8)) ChooseEntries(From);
        return true;
    }

    public void FindNeighbors(int worker, CancellationToken ct)
    {
        NodeLinker<TKernels> linker = _linkers[worker];
        for (int i = Take(1); i < To - From; i = Take(1))
        {
            ct.ThrowIfCancellationRequested();
            int row = _order.RowAt(From + i);
            _hasParent[i] = _equal.First[row] != row;
            _chosen[i] = _hasParent[i] ? [] : FindNeighbors(row, linker);
            if (i % RowsPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Groups the reverse links by target, so that each list has one writer.</summary>
    public void Gather()
    {
        _next = 0;
        _links.Clear();
        _targets.Clear();
        for (int i = 0; i < To - From; i++)
        {
            foreach (int target in _chosen[i]) _links.Add(((ulong)target << 32) | (uint)(From + i));
        }

        _links.Sort();
        for (int i = 0; i < _links.Count; i++)
        {
            if (i == 0 || _links[i] >> 32 != _links[i - 1] >> 32) _targets.Add(i);
        }

        _targets.Add(_links.Count);
        IsConsistent = false;
    }

    public void LinkBack(int worker)
    {
        for (int group = Take(1); group < _targets.Count - 1; group = Take(1))
        {
            for (int i = _targets[group]; i < _targets[group + 1]; i++)
            {
                int target = (int)(_links[i] >> 32), place = (int)(uint)_links[i];
                bool asParent = _chosen[place - From][0] == target;
                if (_linkers[worker].LinkTo(target, _order.RowAt(place), asParent)) _hasParent[place - From] = true;
            }

            if (group % ListsPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Ends a batch by making all its rows reachable from the root.</summary>
    public void End()
    {
        for (int i = 0; i < To - From; i++)
        {
            if (!_hasParent[i]) _linkers[0].FindParent(_order.RowAt(From + i), _equal.First);
        }

        Linked = To;
        IsConsistent = true;
        if (UpdateCoveringRows(Linked)) WriteEntries();
    }

    /// <summary>Creates a searchable snapshot of the first rows.</summary>
    public QuantizedSnapshot Show(int rows)
    {
        if (_entryRows == 0) ChooseEntries(rows);
        var records = new QuantizedRecords(_layout, _start, rows, isGrowing: true);
        long perRow = (long)_layout.CodeBytes + _layout.ListBytes + sizeof(int) + EqualRows.BytesPerRow;
        long bytes = (rows * perRow) + ((long)Capacity * 2 * sizeof(ulong));
        return new QuantizedSnapshot(_source, records, _entries, _encoder, _twins, rows, (this, _entryMemory))
        {
            MemoryBytes = bytes,
            Growth = _growth,
        };
    }

    public LinkedRows Links()
    {
        if (_savedLinks is not null) return _savedLinks;
        var links = new LinkedRows(Linked, _layout.Slots, _entryRows, _statistics);
        for (int row = 0; row < Linked; row++) new ReadOnlySpan<int>(_records.Links(row), _layout.Slots).CopyTo(links.Of(row));
        _selected.AsSpan(0, Linked).CopyTo(links.Selected);
        _permanent.AsSpan(0, Linked).CopyTo(links.Permanent);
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

        LinkedRows.Begin(writer, _layout.Slots, _entryRows, _statistics, _selected.AsSpan(0, Linked), _permanent.AsSpan(0, Linked));
        for (int row = 0; row < Linked; row++)
        {
            writer.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<int>(_records.Links(row), _layout.Slots)));
            if (row % LinkedPerYield == 0) Thread.Yield();
        }
    }

    /// <summary>Returns the file's content. All rows must be inserted.</summary>
    public ReadOnlyMemory<byte> Seal()
    {
        // Searches assume that every node is reachable from row 0.
        if (_order.RowAt(0) is > 0 and var root && _linkers[0].SlotOf(0, root) < 0) _linkers[0].LinkTo(0, root, asParent: false);
        _layout.Encode(_content.Span);
        _statistics.Centroid.CopyTo(new Span<float>(_start + _layout.CentroidOffset, _layout.Dimension));
        EntriesAt((int*)(_start + _layout.EntriesAt), _start + _layout.EntryBlocksAt, _layout.Entries, _layout.Rows);
        return _content;
    }

    /// <summary>
    /// Checks int8 accuracy with sample searches: the ten truly nearest candidates should rank in the first half of the beam. In clusters
    /// tighter than the quantization step, their ranks are random.
    /// </summary>
    public bool IsQuantizationAccurate(int from, int end, int sampled)
    {
        const int width = 64, nearest = 10;
        if (_entryRows == 0) ChooseEntries(end);
        int counted = 0, correct = 0;
        for (int i = 0; i < sampled; i++)
        {
            int row = from + (int)((long)i * (end - from) / sampled);
            ReadOnlySpan<ulong> beam = _search.Walk(row, width, _entries, _linkers[0].Scratch, out _);
            if (beam[^1] == ulong.MaxValue) continue;
            float[] distances = [.. beam.ToArray().Select(key => _source.Space.Distance(_source.Row(row), _source.Row(BeamKey.Node(key))))];
            // Near-ties count as correct. Around a zero vector, all rows may tie.
            float tenth = distances.Order().ElementAt(nearest - 1), limit = tenth + (1e-5f * Math.Abs(tenth));
            counted += nearest;
            correct += Math.Min(nearest, distances.Take(width / 2).Count(distance => distance <= limit));
        }

        return correct >= 0.9 * counted;
    }

    private int Take(int count) => Interlocked.Add(ref _next, count) - count;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Encode(int row, QuantizedScratch scratch)
    {
        ReadOnlySpan<float> vector = _source.Row(row);
        float factor = _encoder.RowFactor(vector);
        _encoder.Project(vector, factor, scratch.Query);
        (float scale, int sum, float norm) = Int8Encoder.Round(scratch.Query, _layout.Padded, scratch.Codes);
        byte* code = _records.Code(row);
        sbyte* codes = scratch.Codes;
        for (int i = 0; i < _records.Padded; i += sizeof(ulong)) *(ulong*)(code + i) = *(ulong*)(codes + i) ^ 0x8080_8080_8080_8080;
        float weight = _encoder.WeightOf(vector, factor, _statistics.SquaredLengthMax);
        *_records.Numbers(row) = new NodeNumbers { Norm = norm + weight, Scale = scale, Sum = sum, Weight = weight };
        new Span<int>(_records.Links(row), _layout.Slots).Fill(-1);
        for (int block = 0; block < _layout.Slots / QuantizedRecords.BlockSlots; block++)
            new Span<float>(_records.Block(row, block), QuantizedRecords.BlockSlots).Fill(float.PositiveInfinity);
    }

    private int[] FindNeighbors(int row, NodeLinker<TKernels> linker)
    {
        linker.LinkFrom(row, _search.Of(row, From, _entries, linker.Scratch));
        return linker.Chosen.ToArray();
    }

    private void ChooseEntries(int rows)
    {
        _entryRows = rows;
        UpdateCoveringRows(rows);
        WriteEntries();
        var records = new QuantizedRecords(_layout, _start, rows, isGrowing: false);
        if (_isGrowing) _growth = WalkReach.GrowthOf<TKernels>(_source, _encoder, records, _entries);
    }

    /// <summary>Returns whether the newly linked rows changed the covering rows.</summary>
    private bool UpdateCoveringRows(int rows)
    {
        bool hasChanged = false;
        for (; _coveredRows < rows; _coveredRows++)
        {
            int row = _order.RowAt(_coveredRows);
            if (_equal.First[row] == row) hasChanged |= _covering.Offer(row, _records);
            if (_coveredRows % LinkedPerYield == 0) Thread.Yield();
        }

        return hasChanged;
    }

    // Allocates new memory, because running searches still read the previous entry points.
    private void WriteEntries()
    {
        int count = QuantizedLayout.EntriesOf(_entryRows);
        _entryMemory = GC.AllocateArray<byte>(count * (sizeof(int) + (_layout.BlockBytes / QuantizedRecords.BlockSlots)), pinned: true);
        byte* start = (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(_entryMemory, 0);
        _entries = EntriesAt((int*)start, start + (count * sizeof(int)), count, _entryRows);
    }

    private EntryPoints EntriesAt(int* nodes, byte* blocks, int count, int rows)
    {
        var entries = new EntryPoints(nodes, blocks, _layout.BlockBytes, count);
        byte* centroid = stackalloc byte[_layout.Padded + NodeNumbers.Bytes];
        new Span<byte>(centroid, _layout.Padded).Fill(128);
        *(NodeNumbers*)(centroid + _layout.Padded) = default;
        entries.Choose<TKernels>(_records, rows, _covering.Rows, centroid, place => _equal.First[_order.RowAt(place)]);
        return entries;
    }
}
