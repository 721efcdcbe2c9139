using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// An IVF index whose inverted lists stay in object storage. This object holds only the head of the file: the centroids and the directory
/// of the lists. A search fetches the byte ranges that a <see cref="ColdPlan"/> chooses, scans them, and re-ranks the resulting
/// <see cref="ColdCandidates"/> with full-precision vectors. The class is immutable and does no I/O. It throws
/// <see cref="InvalidDataException"/> if the file is corrupt or was built from another column.
/// <code>
/// [ head │ list 0 │ list 1 │ list 2 │ list 3 ]
///                 └─ range read ────┘ ─► 1-bit estimates ─► re-rank
/// </code>
/// </summary>
public sealed class ColdIndex
{
    private readonly ColdLayout.Entry[] _directory;
    private readonly int[] _rowsBeforeList;
    private readonly byte[] _head;

    private ColdIndex(ReadOnlySpan<byte> head)
    {
        Layout = ColdLayout.Parse(head);
        _directory = MemoryMarshal.Cast<byte, ColdLayout.Entry>(head[ColdLayout.HeaderBytes..Layout.OriginOffset]).ToArray();
        _rowsBeforeList = new int[Layout.Lists + 1];
        _head = head[..Layout.HeadBytes].ToArray();
        int rowsMax = Math.Min(Layout.Rows, (Array.MaxLength - Layout.HeadBytes) / Layout.RecordBytes);
        for (int list = 0; list < Layout.Lists; list++)
        {
            _rowsBeforeList[list + 1] = _rowsBeforeList[list]
                + Layouts.CheckRange("rows of list", list, 1, rowsMax - _rowsBeforeList[list], _directory[list].Rows);
        }
    }

    public ColdSource Source => new(Layout.Rows, Layout.ColumnChecksum);

    internal ColdLayout Layout { get; }

    /// <summary>
    /// Opens a head and verifies that it was built from the given column. The head is copied, so the caller may release its memory.
    /// </summary>
    public static ColdIndex Open(ReadOnlyMemory<byte> head, VectorSpace space, int rows, uint columnChecksum)
    {
        ColdIndex index = Open(head, space);
        index.Source.Verify(rows, columnChecksum);
        return index;
    }

    /// <summary>Opens a head without checking which column it was built from. The caller must verify <see cref="Source"/>.</summary>
    public static ColdIndex Open(ReadOnlyMemory<byte> head, VectorSpace space)
    {
        var index = new ColdIndex(head.Span);
        return index.Layout.Space == space ? index : throw Layouts.Malformed("vector space", space, index.Layout.Space);
    }

    /// <summary>
    /// Chooses the lists to scan in this index alone; <see cref="ColdPlan"/> does so for several indexes. Raising the effort only adds
    /// lists.
    /// </summary>
    public ColdProbe Probe(ReadOnlyMemory<float> queries, int k, double effort) =>
        new ColdPlan([this], queries, k, effort, gapBytesMax: 0, CancellationToken.None).Probes[0];

    internal int RowsOf(int fromList, int toList) => _rowsBeforeList[toList] - _rowsBeforeList[fromList];

    internal int OffsetOf(int list) => Layout.HeadBytes + (_rowsBeforeList[list] * Layout.RecordBytes);

    internal void ReadCentroid(int list, Span<float> centroid) => Layout.ReadCentroid(_head, list, centroid);

    internal void VerifyList(int list, ReadOnlySpan<byte> bytes) => ColdLayout.Verify($"list {list}", bytes, _directory[list].Checksum);

    /// <summary>Groups consecutive chosen lists into ranges of list numbers. To is exclusive.</summary>
    internal static List<(int From, int To)> Runs(bool[] chosen)
    {
        var runs = new List<(int From, int To)>();
        for (int to = 0, from; (from = Array.IndexOf(chosen, true, to)) >= 0; runs.Add((from, to)))
            to = Array.IndexOf(chosen, false, from) is >= 0 and var end ? end : chosen.Length;
        return runs;
    }

    /// <summary>
    /// The distance from a rotated query to each list's centroid. All indexes use the same rotation, so distances from different indexes
    /// are comparable.
    /// </summary>
    internal float[] Distances(float[] query)
    {
        float[] distances = new float[Layout.Lists], centroid = new float[Layout.Bits];
        for (int list = 0; list < distances.Length; list++)
        {
            ReadCentroid(list, centroid);
            // If the vectors of a list point in different directions, their centroid has a small norm. Rescale it to the mean norm of the
            // vectors, so that the list does not rank too low.
            distances[list] = Layout.Space.Metric == MetricType.L2
                ? L2Squared.Compute(query, centroid)
                : -InnerProduct.Compute(query, centroid) * InnerProduct.InverseNorm(centroid) * _directory[list].Norm;
        }

        return distances;
    }
}
