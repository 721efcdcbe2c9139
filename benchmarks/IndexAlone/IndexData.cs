using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>
/// Rows and queries that discriminate: a 28-dimensional Gaussian → random linear map to 96 (scaled by 1/√28) → tanh(2x) → random linear map
/// to the dimension (1/√96) + 0.05 Gaussian noise, seeded. Written to files once, so that every peer reads the same bytes.
/// </summary>
internal sealed class IndexData
{
    public const int Dimension = 128;
    public const int Queries = 1_000;
    public const int TopK = 10;
    private const int PartValues = 1 << 24;
    private const int ScannedTogether = 50;
    private const int Seed = 20_261;

    private IndexData(string folder, int rows, int floats, string kind)
    {
        (Rows, Floats) = (rows, floats);
        RowsPath = Path.Combine(folder, $"{kind}rows-{rows}x{floats}.f32");
        QueriesPath = Path.Combine(folder, $"{kind}queries-{rows}-{Queries}x{floats}.f32");
        TruthPath = Path.Combine(folder, $"{kind}truth-{rows}x{floats}-{Queries}x{TopK}.i32");
    }

    public int Rows { get; }

    /// <summary>Of a vector.</summary>
    public int Floats { get; }

    public string RowsPath { get; }

    public string QueriesPath { get; }

    public string TruthPath { get; }

    public static string Folder => Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), "minimilvus-bench-index")).FullName;

    public static IndexData Open(int rows, int floats = Dimension) => Open(rows, floats, "", count => Make(count, floats));

    /// <param name="rows">Without the queries.</param>
    /// <param name="floats">Of a vector.</param>
    /// <param name="kind">Begins the names of the files.</param>
    /// <param name="make">Makes that many rows, of which the last are the queries.</param>
    public static IndexData Open(int rows, int floats, string kind, Func<int, float[]> make)
    {
        var data = new IndexData(Folder, rows, floats, kind);
        if (!File.Exists(data.TruthPath))
        {
            var values = make(rows + Queries);
            var queries = values[(rows * floats)..];
            Array.Resize(ref values, rows * floats);
            Write<float>(data.RowsPath, values);
            Write<float>(data.QueriesPath, queries);
            Write<int>(data.TruthPath, Exact(values, queries, floats, TopK));
        }

        return data;
    }

    public float[] ReadRows() => Read<float>(RowsPath, Rows * Floats);

    public float[] ReadQueries() => Read<float>(QueriesPath, Queries * Floats);

    public int[] ReadTruth() => Read<int>(TruthPath, Queries * TopK);

    private static float[] Make(int rows, int floats)
    {
        var random = new Random(Seed);
        return new IndexMaker(random, random, floats).Make(rows);
    }

    /// <summary>The k nearest rows of each query. The number of queries must be a multiple of 50.</summary>
    public static int[] Exact(float[] values, float[] queries, int floats, int k)
    {
        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, floats), values);
        var truth = new int[queries.Length / floats * k];
        Parallel.For(0, queries.Length / floats / ScannedTogether, part =>
        {
            var first = part * ScannedTogether;
            var nearest = Enumerable.Range(0, ScannedTogether).Select(_ => new TopKHeap(k)).ToArray();
            ExactScan.ScanBatch(source, 0, source.Count, queries.AsSpan(first * floats, ScannedTogether * floats), null, nearest);
            nearest.SelectMany(n => n.DrainSorted()).Select(n => (int)n.Key).ToArray().CopyTo(truth, first * k);
        });
        return truth;
    }

    private static void Write<T>(string path, T[] values)
        where T : unmanaged
    {
        // A run that is cut off leaves no half file under the final name.
        using (var file = File.Create(path + ".part"))
        {
            foreach (var part in Parts(values))
            {
                file.Write(MemoryMarshal.AsBytes(part.Span));
            }
        }

        File.Move(path + ".part", path, overwrite: true);
    }

    private static T[] Read<T>(string path, int count)
        where T : unmanaged
    {
        using var file = File.OpenRead(path);
        if (file.Length != (long)count * Marshal.SizeOf<T>())
        {
            throw new InvalidDataException($"{path}: expected {count} values, found {file.Length} bytes; remove it to have it made again");
        }

        var values = new T[count];
        foreach (var part in Parts(values))
        {
            file.ReadExactly(MemoryMarshal.AsBytes(part.Span));
        }

        return values;
    }

    /// <summary>A span has no more than 2 GiB.</summary>
    private static IEnumerable<Memory<T>> Parts<T>(T[] values)
    {
        for (var first = 0L; first < values.Length; first += PartValues)
        {
            yield return values.AsMemory((int)first, (int)Math.Min(PartValues, values.Length - first));
        }
    }
}
