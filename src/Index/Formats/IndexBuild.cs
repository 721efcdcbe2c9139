using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Formats;

/// <summary>The content of an index file, and the number of rows whose links came from an existing graph.</summary>
public readonly record struct BuiltIndex(ReadOnlyMemory<byte> Content, int ReusedRows = 0)
{
    /// <summary>Frees the content. Null if it is on the managed heap.</summary>
    internal IDisposable? Owner { get; init; }

    /// <summary>If set, it replaces <see cref="Content"/>. The build's vectors must stay readable while the pieces are.</summary>
    internal ReadOnlyMemory<byte>[]? Pieces { get; init; }
}

/// <summary>Existing graph links that a build can reuse. At most one member is set.</summary>
public readonly record struct ReusableLinks(HnswGraph? FullPrecision = null, LinkedRows? Quantized = null, MergedLinks? Merged = null);

/// <summary>The input of an index build. The static methods are the build functions, one for each <see cref="IndexFormat"/>.</summary>
public sealed record IndexBuild(Column Column, IndexKind Kind, IComputePool Pool, int Workers)
{
    /// <summary>Required for a column of dense vectors.</summary>
    public VectorSource? Vectors { get; init; }

    /// <summary>Required for a column of text.</summary>
    public TextAnalyzer? Analyzer { get; init; }

    /// <summary>
    /// Finds existing links for a graph build to reuse. The argument says whether the build can use <see cref="ReusableLinks.Merged"/>.
    /// </summary>
    public Func<bool, ValueTask<ReusableLinks>> FindLinksAsync { get; init; } = _ => default;

    /// <summary>
    /// Whether the caller accepts <see cref="BuiltIndex.Pieces"/> and disposes <see cref="BuiltIndex.Owner"/>, which also frees a reused
    /// graph. Otherwise, a graph is copied to the managed heap.
    /// </summary>
    internal bool DisposesResult { get; init; }

    internal static async Task<BuiltIndex> GraphAsync(IndexBuild build, CancellationToken ct)
    {
        HnswOptions options = HnswOptions.Of(build.Kind);
        ReusableLinks links = await build.FindLinksAsync(QuantizedGraphBuilder.Serves(build.Vectors!, options));
        // If the growing segment already fell back to a full-precision graph, do not try quantization again.
        NativeChunk<byte>? content = links.FullPrecision is not null ? null : await QuantizedGraphBuilder.BuildNativeAsync(
            InstructionSets.Chosen, links.Merged?.Source ?? build.Vectors!, links.Merged?.Options ?? options, links.Quantized,
            build.Pool, build.Workers, links.Merged, ct);
        if (content is null) return await build.BuildHnswAsync(links.FullPrecision, ct);
        int reusedRows = links.Merged?.ChooseReusedLists().AsSpan().Count(true) ?? links.Quantized?.Rows ?? 0;
        return build.DisposesResult
            ? new(content.Memory, reusedRows) { Owner = content }
            : new(QuantizedGraphBuilder.MoveToHeap(content), reusedRows);
    }

    internal static async Task<BuiltIndex> ListsAsync(IndexBuild build, CancellationToken ct) =>
        new(await ListsBuilder.BuildAsync(build.Vectors!, IvfOptions.Of(build.Kind), build.Pool, build.Workers, ct));

    internal static async Task<BuiltIndex> SparseAsync(IndexBuild build, CancellationToken ct) =>
        new(await PostingFile.BuildAsync(((SparseVectorColumn)build.Column).Values, build.Pool, ct));

    internal static async Task<BuiltIndex> TextAsync(IndexBuild build, CancellationToken ct) =>
        new(await TextPostingsWriter.BuildAsync((StringColumn)build.Column, build.Analyzer!, build.Pool, ct));

    private async Task<BuiltIndex> BuildHnswAsync(HnswGraph? reused, CancellationToken ct)
    {
        HnswGraph graph = reused ?? new HnswGraph(Vectors!, HnswOptions.Of(Kind));
        int reusedRows = graph.Count;
        BuiltIndex built = default;
        try
        {
            await graph.AddUpToAsync(graph.Source.Count, Pool, Workers, ct);
            built = DisposesResult
                ? new(default, reusedRows) { Pieces = await Pool.RunAsync(graph.SealLazily, ct), Owner = graph.Links.Memory }
                : new(await Pool.RunAsync(() => graph.Seal(), ct), reusedRows);
            return built;
        }
        finally
        {
            if (DisposesResult ? built.Owner is null : reused is null) graph.Free();
        }
    }
}
