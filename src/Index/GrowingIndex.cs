using System.Buffers;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index;

/// <summary>
/// A graph index over a vector source that is still receiving rows. One writer inserts the rows in order while any number of threads
/// search, without locks.
/// </summary>
public abstract class GrowingIndex : VectorIndex
{
    private protected GrowingIndex(VectorSource source)
        : base(source)
    {
    }

    /// <summary>
    /// Whether the index can accept more rows. It becomes false if the vectors turn out to be unsuitable for quantization. The index then
    /// stays searchable, but the caller should replace it with an <see cref="HnswGraph"/>, which supports any vectors.
    /// </summary>
    public virtual bool ServesRows => true;

    /// <summary>Creates an empty graph: quantized if the dimension and M permit, otherwise full-precision.</summary>
    public static GrowingIndex Create(VectorSource source, HnswOptions options) => Create(InstructionSets.Chosen, source, options);

    internal static GrowingIndex Create(
        InstructionSet kernels, VectorSource source, HnswOptions options, LinkedRows? restored = null) => kernels switch
        {
            _ when !QuantizedLayout.Serves(source.Space, options, rows: 1) => new HnswGraph(source, options),
            InstructionSet.Avx512 => new GrowingQuantizedGraph<Avx512Kernels>(source, options, restored),
            InstructionSet.Avx2 => new GrowingQuantizedGraph<Avx2Kernels>(source, options, restored),
            InstructionSet.Vector128 => new GrowingQuantizedGraph<Vector128Kernels>(source, options, restored),
            _ => new GrowingQuantizedGraph<ScalarKernels>(source, options, restored),
        };

    /// <summary>
    /// Restores an index that <see cref="WriteTo"/> saved, which covers the first n rows of the source. To make these rows searchable, call
    /// <see cref="AddUpTo"/> or <see cref="AddUpToAsync"/> with an end of at least n. Throws <see cref="InvalidDataException"/> if the
    /// bytes are invalid.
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

    /// <summary>Releases the writer's working memory. Rows can still be inserted afterward, with no loss of recall.</summary>
    public abstract void Finish();

    /// <summary>Serializes the index for <see cref="Continue"/>. Must not run during an insert.</summary>
    public abstract void WriteTo(IBufferWriter<byte> writer);

    /// <summary>
    /// Frees the native memory once the running searches end; later ones scan the source. Must not run during an insert or a save.
    /// Without this call, the memory is freed when the index is garbage-collected.
    /// </summary>
    internal abstract void Free();
}
