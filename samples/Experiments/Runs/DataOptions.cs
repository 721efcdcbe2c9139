using System.CommandLine;
using MiniMilvus.Client;
using static MiniMilvus.Experiments.RunOptions;

namespace MiniMilvus.Experiments;

/// <summary>The options that choose the vectors and their index.</summary>
internal sealed class DataOptions
{
    private static readonly Dictionary<string, (IndexType Type, string[] Parameters)> s_indexes = new()
    {
        ["HNSW"] = (IndexType.Hnsw, ["M", "efConstruction"]),
        ["IVF_FLAT"] = (IndexType.IvfFlat, ["nlist"]),
        ["IVF_SQ8"] = (IndexType.IvfSq8, ["nlist"]),
        ["FLAT"] = (IndexType.Flat, []),
    };

    private readonly Option<string>
        _vectors = Text("--vectors", "FILE", $"A file of vectors (default: synthetic): {VectorFile.Extensions}"),
        _queries = Text("--queries", "FILE", "Query vectors (default: up to 300 of the vectors are held out)"),
        _text = Text("--text", "DIR", "Embed the sentences of the documents in this folder, and use them as the vectors"),
        _metric = Text("--metric", "l2|ip|cosine", "The distance (default l2)").AcceptOnlyFromAmong("l2", "ip", "cosine"),
        _index = Text("--index", "TYPE[,NAME=N]", $"{string.Join(", ", s_indexes.Keys)} (default HNSW,M=16,efConstruction=200)"),
        _ef = Text("--ef", "N", "The size of an HNSW search's candidate list (default 64)");

    public Option[] All => [_vectors, _queries, _text, _metric, _index, _ef];

    public IndexSpec ReadIndex(ParseResult parsed)
    {
        var (words, ef) = ((parsed.GetValue(_index) ?? "HNSW").Split(','), Number(parsed, _ef, Scorer.K, 10_000));
        Require(s_indexes.TryGetValue(words[0].ToUpperInvariant(), out var known),
            $"--index: expected one of {string.Join(", ", s_indexes.Keys)}, found '{words[0]}'");
        Require(ef is null || known.Type == IndexType.Hnsw, "--ef applies only to HNSW");
        var index = new IndexSpec(known.Type, known.Type == IndexType.Hnsw ? IndexSpec.Default.Parameters : [], ef ?? IndexSpec.Default.Ef);
        foreach (var pair in words.Skip(1).Select(word => word.Split('=', 2)))
        {
            Require(known.Parameters.Contains(pair[0]), $"--index: {words[0]} has no parameter '{pair[0]}'");
            index.Parameters[pair[0]] = Number(_index, pair[^1], 1, 65_536);
        }

        return index;
    }

    /// <param name="defaultFile">Replaces the synthetic vectors.</param>
    public async Task<VectorSet> ReadAsync(
        ParseResult parsed, RunSettings run, int syntheticRows, RowSample rows, CancellationToken ct, string? defaultFile = null)
    {
        var (vectors, queries) = (parsed.GetValue(_vectors) ?? defaultFile, parsed.GetValue(_queries));
        if (parsed.GetValue(_text) is { } text)
        {
            Require(vectors is null, "--text cannot be combined with --vectors");
            Require(Directory.Exists(text), $"--text: expected a folder at '{text}', found none");
            vectors = Path.Combine(Directory.CreateDirectory(run.Output).FullName, $"text-{DateTime.UtcNow:yyyyMMdd-HHmmss}.fvecs");
            await VectorSet.EmbedAsync(Path.GetFullPath(text), vectors, ct);
        }

        Require(vectors is not null || queries is null, "--queries needs --vectors or --text");
        var data = vectors is null ? VectorSet.Synthetic(syntheticRows, run.Seed) : await VectorSet.ReadAsync(vectors, queries, rows, ct);
        var metric = Enum.Parse<SimilarityMetricType>(parsed.GetValue(_metric) ?? "l2", ignoreCase: true);
        Array.ForEach<float[]>(metric == SimilarityMetricType.Cosine ? [.. data.Rows, .. data.Queries] : [], VectorSet.Normalize);
        Require(data.Rows.Length > 0, $"{vectors}: expected at least two vectors, found one");
        Require(!run.Targets.Values.Any(target => target.NeedsUnitVectors) || data.HasUnitVectors,
            "Redis ranks by cosine and Garnet by L2, so they need unit vectors; --metric cosine normalizes them");
        return data with { Metric = metric };
    }
}
