using System.Numerics.Tensors;
using System.Text;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>An equality on one metadata key, whose constant differs between queries.</summary>
/// <param name="Key">Null for no filter.</param>
internal sealed record DocumentFilter(string Name, string? Key, Func<int, object> ConstantOf);

/// <summary>Chunks of text with a vector and metadata, 40 to a file.</summary>
internal sealed class Documents
{
    private const int FileChunks = 40, TextLength = 2_000, Teams = 10, FirstYear = 2000, Years = 25;

    private readonly Dictionary<(DocumentFilter, int), int[]> _neighbors = [];

    private Documents(Dataset vectors, string[] texts)
    {
        var random = new Random(1);
        var files = Enumerable.Range(0, (vectors.Rows / FileChunks) + 1).Select(_ => (random.Next(Teams), random.Next(Years))).ToList();
        Vectors = vectors;
        Texts = texts;
        Metadata = [.. Enumerable.Range(0, vectors.Rows).Select(row => MetadataOf(row, files[row / FileChunks]))];
        Filters =
        [
            new("no filter", null, _ => 0),
            new("a tenth", "team", query => query % Teams),
            new("one file", "source", query => SourceOf(query * 7 % Files)),
        ];
    }

    public Dataset Vectors { get; }

    public string[] Texts { get; }

    public Dictionary<string, object>[] Metadata { get; }

    public DocumentFilter[] Filters { get; }

    public int Files => Texts.Length / FileChunks;

    /// <summary>Chunks of 2 KB. Each starts with the sentence that its vector embeds.</summary>
    public static Documents OfSentences(Dataset vectors, string[] sentences)
    {
        return new(vectors, [.. Enumerable.Range(0, vectors.Rows).Select(TextOf)]);

        string TextOf(int row)
        {
            var text = new StringBuilder();
            while (text.Length < TextLength)
            {
                text.Append(sentences[row++ % sentences.Length]).Append(". ");
            }

            return text.ToString();
        }
    }

    public static string SourceOf(int file) => $"handbook/part-{file}.md";

    public static long[] RowsOf(int file) => Experiments.Target.Keys(file * FileChunks, FileChunks);

    /// <summary>Throws if a hit has the wrong text or does not pass the filter.</summary>
    public double Recall(DocumentFilter filter, int query, (long Id, string Text)[] hits)
    {
        var constant = filter.ConstantOf(query);
        if (!_neighbors.TryGetValue((filter, query), out var exact))
        {
            _neighbors[(filter, query)] = exact = [.. Enumerable.Range(0, Texts.Length).Where(Passes)
                .OrderByDescending(row => TensorPrimitives.Dot(Vectors.Row(row).Span, Vectors.Query(query).Span)).Take(Dataset.K)];
        }

        return hits.Length <= Dataset.K && hits.All(hit => Passes((int)hit.Id) && hit.Text == Texts[hit.Id])
            ? exact.Length == 0 ? 1 : exact.Intersect(hits.Select(hit => (int)hit.Id)).Count() / (double)exact.Length
            : throw new InvalidDataException($"{filter.Name}, query {query}: a hit does not match its row or the filter");

        bool Passes(int row) => filter.Key is not { } key || Metadata[row][key].Equals(constant);
    }

    private static Dictionary<string, object> MetadataOf(int row, (int Team, int Year) file) => new()
    {
        ["source"] = SourceOf(row / FileChunks),
        ["chunk"] = row % FileChunks,
        ["language"] = "en",
        ["team"] = file.Team,
        ["year"] = FirstYear + file.Year,
    };
}
