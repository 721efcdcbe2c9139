using System.Runtime.CompilerServices;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.QueryNode;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.StreamingNode;

namespace MiniMilvus.Engine.Configuration;

/// <summary>
/// Fits the limits of the parts into the memory of the process. Only limits that nobody has set change, and only downwards: with 8 GiB or
/// more hardly anything does.
/// </summary>
internal static class MemoryShares
{
    private const double OfAvailable = 0.8;
    private const long BytesMin = 1 << 20;
    private const long ProcessBytesMin = 224L << 20;
    private const long CallBytesMin = 64L << 20;
    private const long RowsMin = 10_000;
    private const long CollectionsMin = 4096;

    /// <summary>A collection's records take about 11 KB, so the catalog gets up to a third of the memory.</summary>
    private const long BytesPerCollection = 32 << 10;

    /// <summary>
    /// What a row takes at least while its graph is built, be its vector ever so short. So a segment of short rows is bounded by their
    /// number, and its index by the same share of the memory as that of others.
    /// </summary>
    private const long GraphBytesPerRow = 800;

    private static readonly HostOptions s_usual = new();

    /// <summary>What the process may keep.</summary>
    /// <param name="availableBytes">
    /// The heap limit, which .NET sets to 75% of a container's memory. Allocations fail there, so backpressure must begin below it.
    /// </param>
    public static long BytesMax(HostOptions options, long availableBytes) =>
        options.MemoryBytesMax > 0 ? options.MemoryBytesMax : (long)(OfAvailable * availableBytes);

    /// <summary>
    /// The limit of a whole server. The runtime is added to the default, which is a share of the heap, and to a limit too small to hold it.
    /// </summary>
    public static long ProcessBytesMax(HostOptions options, long availableBytes) => options.MemoryBytesMax switch
    {
        <= 0 => BytesMax(options, availableBytes) + ProcessMemory.RuntimeBytes,
        < ProcessBytesMin => Math.Min(options.MemoryBytesMax + ProcessMemory.RuntimeBytes, ProcessBytesMin),
        _ => options.MemoryBytesMax,
    };

    /// <summary>
    /// What one call may use: a third of the heap, unless that would fill the memory limit and stop other writes. On a small heap, the
    /// server's own objects and the arrays that the libraries keep in the shared pool can take half.
    /// </summary>
    public static long CallBytesMax(HostOptions options, long availableBytes)
    {
        var besideRuntime = ProcessBytesMax(options, availableBytes) - ProcessMemory.RuntimeBytes;
        return Math.Min(availableBytes / 3, Math.Max(besideRuntime / 3 * 2, CallBytesMin));
    }

    public static HostOptions Fit(HostOptions options, long bytesMax)
    {
        var segment = Fit(options, options.StreamingNode.SegmentBytesMax, s_usual.StreamingNode.SegmentBytesMax, bytesMax / 12);
        var rows = bytesMax / 6 / GraphBytesPerRow;
        var tail = bytesMax / (options.IsStandalone ? 32 : 64); // Per log, and a node of a cluster may own 16.
        var collections = Fit(
            options, options.Coordinator.CollectionsMax, s_usual.Coordinator.CollectionsMax, bytesMax / BytesPerCollection, CollectionsMin);
        return options with
        {
            Coordinator = options.Coordinator with { CollectionsMax = (int)collections },
            StreamingNode = options.StreamingNode with
            {
                SegmentBytesMax = segment,
                SegmentRowsMax = Fit(options, options.StreamingNode.SegmentRowsMax, s_usual.StreamingNode.SegmentRowsMax, rows, RowsMin),
                TailBufferBytes = Fit(options, options.StreamingNode.TailBufferBytes, s_usual.StreamingNode.TailBufferBytes, tail),
            },
            QueryNode = options.QueryNode with
            {
                GrowingBytesMax = Fit(options, options.QueryNode.GrowingBytesMax, s_usual.QueryNode.GrowingBytesMax, bytesMax / 3),
                SealedBytesMax = Fit(options, options.QueryNode.SealedBytesMax, s_usual.QueryNode.SealedBytesMax, bytesMax / 2),
                IdleShardsMax = (int)Fit(options, options.QueryNode.IdleShardsMax, s_usual.QueryNode.IdleShardsMax, bytesMax >> 21, 0),
            },
            Cache = options.Cache with
            {
                MemoryBytesMax = Fit(options, options.Cache.MemoryBytesMax, s_usual.Cache.MemoryBytesMax, bytesMax / 16),
            },
            DataNode = options.DataNode with
            {
                BufferBytesMax = Math.Max(
                    Fit(options, options.DataNode.BufferBytesMax, s_usual.DataNode.BufferBytesMax, bytesMax / 4), segment),
                SealPressureBytes = Fit(options, options.DataNode.SealPressureBytes, s_usual.DataNode.SealPressureBytes, bytesMax / 12),
            },
            DataCoord = options.DataCoord with
            {
                SegmentBytesMax = Fit(options, options.DataCoord.SegmentBytesMax, s_usual.DataCoord.SegmentBytesMax, bytesMax / 12),
                SegmentRowsMax = Fit(options, options.DataCoord.SegmentRowsMax, s_usual.DataCoord.SegmentRowsMax, rows, RowsMin),
            },
        };
    }

    /// <param name="setting">Its name in the code, by which <see cref="HostOptions.Given"/> knows it.</param>
    private static long Fit(
        HostOptions options, long value, long usual, long share, long least = BytesMin,
        [CallerArgumentExpression(nameof(value))] string setting = "") =>
        value == usual && !options.Given.Contains(setting) ? Math.Min(usual, Math.Max(share, least)) : value;
}
