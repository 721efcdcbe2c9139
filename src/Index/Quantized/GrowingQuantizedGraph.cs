using System.Buffers;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// A quantized graph over a growing source. Each inserted batch publishes a new snapshot; running searches keep the old one. When full, the
/// graph expands in place, into reserved address space. If the data has drifted, or the reservation is used up, all rows are requantized
/// into new memory. Each search pins its memory, so the old memory is freed when its last search ends.
/// </summary>
/// <param name="savedLinks">Saved links to resume from. The first insert must cover their rows.</param>
internal sealed class GrowingQuantizedGraph<TKernels>(VectorSource source, HnswOptions options, LinkedRows? savedLinks)
    : GrowingIndex(source)
    where TKernels : struct, IGraphKernels
{
    private const int CapacityMin = 1024;

    /// <summary>The address space that a graph reserves. It costs no memory, but some ARM kernels give a process only 512 GiB.</summary>
    private const int ReservedBytesMin = 512 << 20;

    /// <summary>Rows between checks of quantization accuracy.</summary>
    private const int RowsPerCheck = 1024;

    private const int SampledPerCheck = 32;

    /// <summary>
    /// The encoding for inner product needs an upper bound on the rows' squared norms. The bound is set to this multiple of the largest one
    /// seen, so that a slightly longer vector does not force all rows to be requantized.
    /// </summary>
    private const float NormHeadroom = 1.5f;

    private readonly EqualRows _equal = new();
    private LinkedRows? _savedLinks = savedLinks;
    private QuantizedSnapshot? _published;
    private GraphAssembly<TKernels>? _assembly;
    private int _checkedRows;
    private int _writing; // 1 during an insert, and permanently after Free or a partly applied batch.
    private bool _servesRows = true;

    public override int Count => Volatile.Read(ref _published)?.Count ?? 0;

    public override long MemoryBytes => Volatile.Read(ref _published)?.MemoryBytes ?? 0;

    public override int FloatsPerEf => QuantizedLayout.FloatsPerEf;

    public override bool ServesRows => Volatile.Read(ref _servesRows);

    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        QuantizedSnapshot? published = Volatile.Read(ref _published);
        using MemoryHandle? pin = published?.Memory!.TryPin();
        if (pin is null && published != Volatile.Read(ref _published)) return Search(query, search, pool, results, ref stats);
        if (CheckSearch(query, search, published?.Count ?? 0, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        int found = pin is null ? 0 : published!.Search<TKernels>(query, search, k, limit, allowed, pool, results, ref stats);
        return found > 0 ? found : Scan(query, search, k, limit, allowed, results, ref stats);
    }

    public override void AddUpTo(int end, int rowsPerYield, CancellationToken cancellationToken)
    {
        BeginWrite(end);
        try
        {
            if (EnsureCapacity(end, CooperativeYield.Of(Source.Space.Dimension)) is not { } assembly) return;
            (assembly.RowsPerYield, assembly.YieldsWhileEncoding) = (rowsPerYield, true);
            LinkingSteps.Run(assembly, end, Publish, cancellationToken);
            CheckAccuracy();
        }
        finally
        {
            EndWrite();
        }
    }

    public override async Task AddUpToAsync(int end, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(workers, 1);
        BeginWrite(end);
        try
        {
            if (await pool.RunAsync(() => EnsureCapacity(end, yielder: default), cancellationToken) is not { } assembly) return;
            assembly.YieldsWhileEncoding = false;
            await LinkingSteps.RunAsync(assembly, end, pool, workers, Publish, cancellationToken);
            await SharedWork.RunAsync(pool, 1, _ => CheckAccuracy(), cancellationToken);
        }
        finally
        {
            EndWrite();
        }
    }

    public override void Finish() => _equal.Finish();

    internal override void Free()
    {
        Volatile.Write(ref _writing, 1);
        _published?.Memory!.Dispose();
        _assembly?.Memory.Dispose();
    }

    public override void WriteTo(IBufferWriter<byte> writer)
    {
        if (Volatile.Read(ref _writing) != 0) throw new InvalidOperationException("cannot save the graph: an insert is unfinished");
        if (_assembly is { } assembly) assembly.WriteLinks(writer);
        else (_savedLinks ?? EmptyLinks).WriteTo(writer);
    }

    private LinkedRows EmptyLinks =>
        new(rows: 0, QuantizedLayout.Of(Source.Space, options, rows: 1).Slots, entryRows: 0,
            new RowStatistics(new float[Source.Space.Dimension], 0, 0, 0));

    private void BeginWrite(int end)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(end, Source.Count);
        ArgumentOutOfRangeException.ThrowIfLessThan(end, _savedLinks?.Rows ?? 0);
        if (Interlocked.Exchange(ref _writing, 1) != 0)
            throw new InvalidOperationException("cannot insert into the graph: another insert is running, or an earlier one failed");
    }

    // After a partly applied batch, the graph stays searchable but rejects writes.
    private void EndWrite() => Volatile.Write(ref _writing, _assembly is { IsConsistent: false } ? 1 : 0);

    private void Publish(int rows) => FreeIfOutgrown(Interlocked.Exchange(ref _published, _assembly!.CreateSnapshot(rows))?.Memory);

    private GraphAssembly<TKernels> Requantize(int capacity, RowStatistics statistics, LinkedRows? links)
    {
        QuantizedLayout layout = QuantizedLayout.Of(Source.Space, options, capacity);
        layout = layout with { Rows = FitSizeLimit(capacity, Math.Max(4 * capacity, ReservedBytesMin / layout.RowBytes)) };
        var next = new GraphAssembly<TKernels>(Source, layout, statistics, _equal, links, isGrowing: true, capacity: capacity);
        FreeIfOutgrown(Interlocked.Exchange(ref _assembly, next)?.Memory);
        return next;
    }

    private void FreeIfOutgrown(NativeChunk<byte>? memory)
    {
        if (memory != _assembly!.Memory && memory != _published?.Memory) memory?.Dispose();
    }

    /// <summary>Halves the spare rows until the graph is within its size limit.</summary>
    private int FitSizeLimit(int needed, int wanted)
    {
        while (wanted > needed && !QuantizedLayout.Serves(Source.Space, options, wanted)) wanted = needed + ((wanted - needed) / 2);
        return wanted;
    }

    /// <summary>Ensures capacity. Returns null if there are no new rows or they cannot be quantized.</summary>
    private GraphAssembly<TKernels>? EnsureCapacity(int end, CooperativeYield yielder)
    {
        if (end <= Count || !ServesRows) return null;
        RowStatistics? current = _savedLinks?.Statistics ?? _assembly?.Statistics;
        float squaredNormMax = RowStatistics.SquaredLengthMaxOf(Source, Count, end, current, yielder);
        int capacity = FitSizeLimit(end, Math.Max(CapacityMin, end + (end / 2)));
        if (!float.IsFinite(squaredNormMax) || !QuantizedLayout.Serves(Source.Space, options, capacity))
        {
            Volatile.Write(ref _servesRows, false);
            return null;
        }

        _equal.Add(Source, end, yielder);
        GraphAssembly<TKernels>? old = _assembly;
        bool hasNormBound = Source.Space.Metric == MetricType.IP;
        bool exceedsBound = hasNormBound && old != null && squaredNormMax > old.Statistics.SquaredLengthMax;
        if (old != null && end <= old.Capacity && !exceedsBound) return old;
        if (Interlocked.Exchange(ref _savedLinks, null) is { } saved
            && (!hasNormBound || squaredNormMax <= saved.Statistics.SquaredLengthMax))
            return Requantize(capacity, saved.Statistics, saved);
        RowStatistics statistics = RowStatistics.Of(Source, end, yielder);
        if (old is { RowsToImport: 0 } && end <= old.CapacityMax && !exceedsBound && old.Statistics.IsValidFor(statistics))
        {
            old.Grow(Math.Min(capacity, old.CapacityMax));
            return old;
        }

        // There are no quantized vectors to reuse. Quantize all rows with the new statistics, but keep the old graph's links, if any.
        float headroom = hasNormBound ? NormHeadroom : 1;
        statistics = statistics with { SquaredLengthMax = statistics.SquaredLengthMax * headroom };
        return Requantize(capacity, statistics, old?.ExportLinks());
    }

    /// <summary>
    /// Periodically checks quantization accuracy on the new rows, and clears <see cref="ServesRows"/> if it is too low. That happens when
    /// rows drift away from the centroid or differ by less than the quantization step.
    /// </summary>
    private void CheckAccuracy()
    {
        if (Count - _checkedRows < RowsPerCheck) return;
        if (!_assembly!.IsQuantizationAccurate(_checkedRows, Count, SampledPerCheck)) Volatile.Write(ref _servesRows, false);
        _checkedRows = Count;
    }
}
