using System.Runtime.InteropServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>Builds a <see cref="QuantizedGraph"/> in parallel. The output does not depend on the number of workers.</summary>
public static class QuantizedGraphBuilder
{
    private const int SampledRows = 64;

    /// <summary>Whether the row count, dimension and M permit a quantized graph.</summary>
    public static bool Serves(VectorSource source, HnswOptions options) => QuantizedLayout.Serves(source.Space, options, source.Count);

    /// <summary>Builds a graph of all rows. Returns null if quantization is unsuitable; use <see cref="HnswGraph"/> then.</summary>
    /// <param name="source">Must not change during the build.</param>
    /// <param name="options">M and efConstruction as for <see cref="HnswGraph"/>.</param>
    /// <param name="begun">Saved links to resume from.</param>
    /// <param name="workers">The degree of parallelism; at least 1.</param>
    /// <param name="cancellationToken">Checked between rows. The source is not read after the task ends.</param>
    public static Task<ReadOnlyMemory<byte>?> BuildAsync(
        VectorSource source, HnswOptions options, LinkedRows? begun, IComputePool pool, int workers, CancellationToken cancellationToken) =>
        BuildAsync(InstructionSets.Chosen, source, options, begun, pool, workers, cancellationToken);

    /// <summary>Builds a graph by merging existing ones. Returns null if quantization is unsuitable.</summary>
    public static Task<ReadOnlyMemory<byte>?> MergeAsync(
        MergedLinks merged, IComputePool pool, int workers, CancellationToken cancellationToken) =>
        BuildAsync(InstructionSets.Chosen, merged.Source, merged.Options, null, pool, workers, cancellationToken, merged);

    internal static async Task<ReadOnlyMemory<byte>?> BuildAsync(
        InstructionSet kernels, VectorSource source, HnswOptions options, LinkedRows? begun, IComputePool pool, int workers,
        CancellationToken ct, MergedLinks? merged = null) =>
        await BuildNativeAsync(kernels, source, options, begun, pool, workers, merged, ct) is { } content
            ? MoveToHeap(content)
            : default(ReadOnlyMemory<byte>?);

    /// <summary>For callers of the public API, which has no way to dispose a result.</summary>
    internal static ReadOnlyMemory<byte> MoveToHeap(NativeChunk<byte> content)
    {
        using (content)
        {
            byte[] buffer = GC.AllocateUninitializedArray<byte>(content.Length + Layouts.Alignment, pinned: true);
            // An unaligned 64-byte SIMD load would touch two cache lines.
            int from = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(buffer, 0) & (Layouts.Alignment - 1));
            content.GetSpan().CopyTo(buffer.AsSpan(from));
            return buffer.AsMemory(from, content.Length);
        }
    }

    /// <summary>The caller disposes the result.</summary>
    internal static Task<NativeChunk<byte>?> BuildNativeAsync(
        InstructionSet kernels, VectorSource source, HnswOptions options, LinkedRows? begun, IComputePool pool, int workers,
        MergedLinks? merged, CancellationToken ct) => kernels switch
        {
            InstructionSet.Avx512 => BuildAsync<Avx512Kernels>(source, options, begun, merged, pool, workers, ct),
            InstructionSet.Avx2 => BuildAsync<Avx2Kernels>(source, options, begun, merged, pool, workers, ct),
            InstructionSet.Vector128 => BuildAsync<Vector128Kernels>(source, options, begun, merged, pool, workers, ct),
            _ => BuildAsync<ScalarKernels>(source, options, begun, merged, pool, workers, ct),
        };

    private static async Task<NativeChunk<byte>?> BuildAsync<TKernels>(
        VectorSource source, HnswOptions options, LinkedRows? begun, MergedLinks? merged, IComputePool pool, int workers,
        CancellationToken ct)
        where TKernels : struct, IGraphKernels
    {
        options.Check();
        ArgumentOutOfRangeException.ThrowIfLessThan(workers, 1);
        if (!Serves(source, options)) return null;
        CooperativeYield yielder = CooperativeYield.Of(source.Space.Dimension);
        RowStatistics statistics = await pool.RunAsync(() => RowStatistics.Of(source, source.Count, yielder), ct);
        if (!float.IsFinite(statistics.SquaredLengthMax)) return null;
        EqualRows equal = merged?.Equal ?? new EqualRows();
        await SharedWork.RunAsync(pool, 1, _ => equal.Add(source, source.Count, yielder), ct);
        QuantizedLayout layout = QuantizedLayout.Of(source.Space, options, source.Count);
        GraphAssembly<TKernels> graph = await pool.RunAsync(
            () => new GraphAssembly<TKernels>(source, layout, statistics, equal, begun, isGrowing: false, merged)
            {
                YieldsWhileEncoding = true,
            },
            ct);
        NativeChunk<byte>? content = null;
        try
        {
            await LinkingSteps.RunAsync(graph, source.Count, pool, workers, _ => { }, ct);
            content = await pool.RunAsync(() => graph.IsQuantizationAccurate(0, source.Count, SampledRows) ? graph.Seal() : null, ct);
            return content;
        }
        finally
        {
            if (content is null) graph.Memory.Dispose();
        }
    }
}
