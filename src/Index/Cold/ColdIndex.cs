using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// The head of a cold index: the centroids and directory of inverted lists that stay in object storage. A search fetches the ranges of a
/// <see cref="Probe"/>, scans them, and re-ranks the <see cref="ColdCandidates"/> with full-precision vectors. It is immutable and does
/// no I/O. Damage or a mismatch throws <see cref="InvalidDataException"/>.
/// </summary>
public sealed class ColdIndex
{
    private const int RangesMax = 4;
    private const double ProbedShareMax = 0.4;
    private const double ProbedRowsPerRoot = 100;
    private const double ProbedRowsPerHit = 10;

    private readonly ColdLayout.Entry[] _directory;
    private readonly int[] _starts;
    private readonly float[] _centroids;

    private ColdIndex(ReadOnlySpan<byte> head)
    {
        Layout = ColdLayout.Parse(head);
        _directory = MemoryMarshal.Cast<byte, ColdLayout.Entry>(head[ColdLayout.HeaderBytes..Layout.OriginAt]).ToArray();
        _starts = new int[Layout.Lists + 1];
        _centroids = new float[Layout.Lists * Layout.Bits];
        int rowsMax = Math.Min(Layout.Rows, (Array.MaxLength - Layout.HeadBytes) / Layout.RecordBytes);
        for (int list = 0; list < Layout.Lists; list++)
        {
            _starts[list + 1] = _starts[list] + Layouts.Within("rows of list", list, 1, rowsMax - _starts[list], _directory[list].Rows);
            Layout.ReadCentroid(head, list, _centroids.AsSpan(list * Layout.Bits, Layout.Bits));
        }
    }

    internal ColdLayout Layout { get; }

    /// <summary>Verifies a head and that it was built from the given column. The memory is not retained.</summary>
    public static ColdIndex Open(ReadOnlyMemory<byte> head, VectorSpace space, int rows, uint columnChecksum)
    {
        var index = new ColdIndex(head.Span);
        ColdLayout found = index.Layout;
        if (found.Space != space) throw Layouts.Malformed("vector space", space, found.Space);
        if (found.Rows != rows) throw Layouts.Malformed("rows", rows, found.Rows);
        if (found.ColumnChecksum != columnChecksum)
            throw Layouts.Malformed("column checksum", $"{columnChecksum:x8}", $"{found.ColumnChecksum:x8}");
        return index;
    }

    /// <summary>Chooses the lists to scan. A higher effort chooses a superset.</summary>
    /// <param name="queries">One or more raw vectors.</param>
    /// <param name="k">Hits wanted per query.</param>
    /// <param name="effort">Multiplies the rows probed: 1 is the default, and infinity probes all lists.</param>
    public ColdProbe Probe(ReadOnlyMemory<float> queries, int k, double effort)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(effort, 0);
        int dimension = Layout.Space.Dimension, rows = _starts[^1];
        if (queries.IsEmpty || queries.Length % dimension != 0)
            throw new ArgumentException($"expected a positive multiple of {dimension} floats, found {queries.Length}", nameof(queries));
        double wanted = effort * Math.Max(ProbedRowsPerHit * k, Math.Min(ProbedShareMax * rows, ProbedRowsPerRoot * Math.Sqrt(rows)));
        var code = new ResidualCode(Layout);
        var plans = new (float[] Query, int[] Lists)[queries.Length / dimension];
        for (int i = 0; i < plans.Length; i++)
        {
            float[] rotated = new float[Layout.Bits];
            ReadOnlySpan<float> query = queries.Span.Slice(i * dimension, dimension);
            code.Rotate(query, Layout.Space.Metric == MetricType.Cosine ? InnerProduct.InverseNorm(query) : 1, rotated);
            plans[i] = (rotated, ChooseLists(rotated, wanted));
        }

        return new ColdProbe(this, plans);
    }

    internal int OffsetOf(int list) => Layout.HeadBytes + (_starts[list] * Layout.RecordBytes);

    internal ReadOnlySpan<float> Centroid(int list) => _centroids.AsSpan(list * Layout.Bits, Layout.Bits);

    internal void VerifyList(int list, ReadOnlySpan<byte> bytes) => ColdLayout.Verify($"list {list}", bytes, _directory[list].Checksum);

    /// <summary>The maximal runs of chosen lists; To is exclusive.</summary>
    internal static List<(int From, int To)> Runs(bool[] chosen)
    {
        var runs = new List<(int From, int To)>();
        for (int to = 0, from; (from = Array.IndexOf(chosen, true, to)) >= 0; runs.Add((from, to)))
            to = Array.IndexOf(chosen, false, from) is >= 0 and var end ? end : chosen.Length;
        return runs;
    }

    /// <summary>Adds lists, nearest first. Whenever that makes too many ranges, the smallest gap between two is added as well.</summary>
    private int[] ChooseLists(float[] query, double wantedRows)
    {
        int[] nearest = [.. Enumerable.Range(0, Layout.Lists).OrderBy(list => Distance(query, list))];
        bool[] chosen = new bool[Layout.Lists];
        for (int next = 0, rows = 0; next < nearest.Length && rows < wantedRows; next++)
        {
            if (chosen[nearest[next]]) continue;
            rows += Choose(nearest[next], nearest[next] + 1);
            var runs = Runs(chosen);
            if (runs.Count <= RangesMax) continue;
            int after = Enumerable.Range(1, RangesMax).MinBy(run => _starts[runs[run].From] - _starts[runs[run - 1].To]);
            rows += Choose(runs[after - 1].To, runs[after].From);
        }

        return Array.FindAll(nearest, list => chosen[list]);

        int Choose(int from, int to)
        {
            chosen.AsSpan(from..to).Fill(true);
            return _starts[to] - _starts[from];
        }
    }

    // The centroid of a diffuse list is short. Rescaling it to the norm of its vectors keeps the list from ranking too low.
    private float Distance(float[] query, int list) => Layout.Space.Metric == MetricType.L2
        ? L2Squared.Compute(query, Centroid(list))
        : -InnerProduct.Compute(query, Centroid(list)) * InnerProduct.InverseNorm(Centroid(list)) * _directory[list].Norm;
}
