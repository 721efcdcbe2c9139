using System.Numerics.Tensors;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>One query of a search.</summary>
/// <param name="Value">A vector of any type, a list of vectors, or a text.</param>
/// <param name="Score">The exact score of a row, for the check. Higher is better, and NaN is no match.</param>
internal sealed record Probe(string Field, object Value, Func<Document, float> Score);

/// <summary>The rows of one size, and the queries on them. Both follow from the seed.</summary>
internal sealed class Workload
{
    public const int Dimension = 128;
    public const int WideDimension = 384;

    private readonly int _seed;
    private readonly int[] _documentFrequency;
    private readonly float[][] _queries;
    private long _nextKey = 1_000_000_000;

    public Workload(int seed, int rows, Corpus corpus)
    {
        _seed = seed;
        Corpus = corpus;
        Tenants = Math.Min(rows / 50, 1_000);
        Documents = Generate(rows, Dimension, words: 60);
        WideDocuments = Generate(1_000, WideDimension, words: 150);
        _queries = [.. Pick(100, 0).Select((d, i) => Mix(d.Vector, Vectors.Gaussian(new Random(seed + i), Dimension), 0.02f))];
        _documentFrequency = new int[corpus.Vocabulary.Length];
        foreach (var word in Documents.SelectMany(d => d.Words.ToArray().Distinct()))
        {
            _documentFrequency[word]++;
        }
    }

    public Corpus Corpus { get; }

    public int Tenants { get; }

    /// <summary>The position of a document is its id.</summary>
    public Document[] Documents { get; }

    /// <summary>Rows of the size that an ingest pipeline sends.</summary>
    public Document[] WideDocuments { get; }

    public int Rows => Documents.Length;

    public string NameOf(CollectionSpec collection) => $"{collection.Name}_{Rows}";

    /// <summary>Different random numbers below <paramref name="end"/>, which are the same for the same request.</summary>
    public HashSet<long> Numbers(int count, int end, int request)
    {
        var random = new Random((_seed * 7919) + request);
        var numbers = new HashSet<long>();
        while (numbers.Count < count)
        {
            numbers.Add(random.Next(end));
        }

        return numbers;
    }

    public Document[] Pick(int count, int request) => [.. Numbers(count, Rows, request).Select(id => Documents[id])];

    public Document Pick(int request) => Pick(1, request)[0];

    /// <summary>Copies with keys that no collection has, which form a new file.</summary>
    public Document[] NewFile(IEnumerable<Document> originals)
    {
        var file = _nextKey;
        return [.. originals.Select(d => d with { Id = _nextKey++, File = file, Path = $"/srv/new/{file}.pdf" })];
    }

    public Document[] NewVersion(IEnumerable<Document> originals)
    {
        var version = _nextKey++;
        return [.. originals.Select(d => d with { Version = version })];
    }

    /// <param name="convert">To the vector type of the collection.</param>
    public Probe Dense(int request, Func<float[], object>? convert = null)
    {
        var query = _queries[request % _queries.Length];
        return new Probe("vector", convert?.Invoke(query) ?? query, d => TensorPrimitives.Dot(query, d.Vector));
    }

    public Probe Binary(int request)
    {
        var bits = Collections.ToBits(_queries[request % _queries.Length]);
        return new Probe("vector", bits, d => -TensorPrimitives.HammingBitDistance<byte>(bits, Collections.ToBits(d.Vector)));
    }

    public Probe Sparse(int request)
    {
        var query = Pick(request).SparseVector();
        return new Probe("vector", query, d => PositiveOrNaN(d.SparseVector().Sum(term => term.Value * query.GetValueOrDefault(term.Key))));
    }

    public Probe MaxSim(int request, int vectors)
    {
        var query = Pick(vectors, request).Select(d => d.Vector).ToArray();
        return new Probe("parts[vector]", query, d => query.Sum(q => d.FileVectors.Max(part => TensorPrimitives.Dot(q, part))));
    }

    /// <summary>A question without the most frequent words.</summary>
    public Probe Question(int request, int words = 5)
    {
        var random = new Random((_seed * 7919) + request);
        var ranks = Enumerable.Range(0, words).Select(_ => 20 + Corpus.Zipf(random, Math.Min(5_000, Corpus.Vocabulary.Length - 20)));
        return Bm25([.. ranks.Distinct()]);
    }

    /// <summary>All texts have the same length, so the score needs no length normalization.</summary>
    public Probe Bm25(params int[] words) => new("words", Corpus.Spell(words), d => PositiveOrNaN(words.Sum(word =>
    {
        const float K1 = 1.2f;
        var frequency = d.Words.Span.Count(word);
        var idf = MathF.Log(1 + ((Rows - _documentFrequency[word] + 0.5f) / (_documentFrequency[word] + 0.5f)));
        return idf * frequency * (K1 + 1) / (frequency + K1);
    })));

    private static float PositiveOrNaN(float score) => score > 0 ? score : float.NaN;

    /// <summary>The unit vector in the direction of <paramref name="center"/> + weight × <paramref name="offset"/>.</summary>
    private static float[] Mix(ReadOnlySpan<float> center, ReadOnlySpan<float> offset, float weight)
    {
        var vector = new float[center.Length];
        TensorPrimitives.MultiplyAdd(offset, weight, center, vector);
        TensorPrimitives.Divide(vector, TensorPrimitives.Norm(vector), vector);
        return vector;
    }

    /// <summary>The chunks of a file have similar vectors.</summary>
    private Document[] Generate(int rows, int dimension, int words)
    {
        var random = new Random(_seed);
        var source = new Vectors(dimension, _seed);
        var documents = new List<Document>();
        for (var file = 0; file < rows / Document.ChunksPerFile; file++)
        {
            var center = source.Make(1, from: 2 * file);
            var offsets = source.Make(Document.ChunksPerFile, from: (2 * file) + 1);
            float[][] vectors = [.. offsets.Chunk(dimension).Select(offset => Mix(center, offset, 0.5f))];
            foreach (var (page, vector) in vectors.Index())
            {
                var id = documents.Count;
                var text = Corpus.Cut(random, words);
                documents.Add(new Document
                {
                    Id = id,
                    Vector = vector,
                    FileVectors = vectors,
                    Words = text,
                    Text = Corpus.Spell(text.ToArray()),
                    File = file,
                    Page = page,
                    Source = $"s{file % 8}",
                    Path = $"/srv/docs/{Corpus.Spell(file % 50)}/{Corpus.Spell(100 + (file % 899))}-{file}.pdf",
                    Title = $"{Corpus.Spell(random.Next(Corpus.Vocabulary.Length), random.Next(Corpus.Vocabulary.Length))} {id}",
                    Time = 1_700_000_000 + random.Next(30_000_000),
                    Year = 2000 + (id % 25),
                    Tags = [$"t{id % 50}", $"u{id % 7}"],
                    Tenant = $"p{id * (long)Tenants / rows}",
                    Location = (20 * random.NextDouble(), 35 + (20 * random.NextDouble())),
                });
            }
        }

        return [.. documents];
    }
}
