using System.Buffers;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index;

/// <summary>A graph over a growing source. One writer adds rows in order while any number of threads search, without locks.</summary>
public abstract class GrowingIndex : VectorIndex
{
    private protected GrowingIndex(VectorSource source)
        : base(source)
    {
    }

    /// <summary>
    /// False once quantization proves unsuitable for the rows. The index stays searchable but stops growing; use <see cref="HnswGraph"/>,
    /// which supports any data.
    /// </summary>
    public virtual bool ServesRows => true;

    /// <summary>The memory that the growing indexes of this process hold outside the managed heap, including uncollected ones.</summary>
    public static long NativeBytes => GraphMemory.TotalBytes;

    /// <summary>Creates an empty graph: quantized if the dimension and M permit, otherwise full-precision.</summary>
    public static GrowingIndex Create(VectorSource source, HnswOptions options) => Create(InstructionSets.Chosen, source, options);

    internal static GrowingIndex Create(
        InstructionSet kernels, VectorSource source, HnswOptions options, LinkedRows? begun = null) => kernels switch
        {
            _ when !QuantizedLayout.Serves(source.Space, options, 1) => new HnswGraph(source, options),
            InstructionSet.Avx512 => new GrowingQuantizedGraph<Avx512Kernels>(source, options, begun),
            InstructionSet.Avx2 => new GrowingQuantizedGraph<Avx2Kernels>(source, options, begun),
            InstructionSet.Vector128 => new GrowingQuantizedGraph<Vector128Kernels>(source, options, begun),
            _ => new GrowingQuantizedGraph<ScalarKernels>(source, options, begun),
        };

    /// <summary>
    /// Restores an index of the first rows of the source from the output of <see cref="WriteTo"/>. These rows are searchable after a call
    /// that adds rows up to or beyond their end. Throws <see cref="InvalidDataException"/> for invalid bytes.
    /// </summary>
    public static GrowingIndex Continue(ReadOnlySpan<byte> written, VectorSource source, HnswOptions options) =>
        LinkedRows.IsLinkedRows(written)
            ? Create(InstructionSets.Chosen, source, options, LinkedRows.Read(written, source, options))
            : HnswGraph.ReadBegun(written, source);

    /// <summary>Inserts rows Count..end−1 on this thread, yielding the CPU periodically. Calls must not overlap.</summary>
    /// <remarks>Cancellation leaves the index consistent, and a later call resumes the work.</remarks>
    public abstract void AddUpTo(int end, int rowsPerYield, CancellationToken cancellationToken);

    /// <summary>Inserts rows in parallel. All workers have stopped when it returns or throws.</summary>
    public abstract Task AddUpToAsync(int end, IComputePool pool, int workers, CancellationToken cancellationToken);

    /// <summary>Releases the writer's working memory. A later insert reallocates it, with no loss of quality.</summary>
    public abstract void Finish();

    /// <summary>Serializes the index for <see cref="Continue"/>. Must not run during an insert.</summary>
    public abstract void WriteTo(IBufferWriter<byte> writer);
}
