using System.Globalization;
using System.Text.Json;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>A test collection in the BEIR layout. Documents and queries are keyed by their ids.</summary>
internal sealed class BeirSet
{
    private const int Depth = 10;
    private const string CorpusFile = "corpus.jsonl";
    private const string QueriesFile = "queries.jsonl";

    public BeirSet(string folder)
    {
        Documents = ReadTexts(Path.Combine(folder, CorpusFile));
        Queries = ReadTexts(Path.Combine(folder, QueriesFile));
        ReadLines(Path.Combine(folder, "qrels", "test.tsv"), line =>
        {
            if (line.TrimEnd().Split('\t').Select(field => field.Trim().Trim('"')).ToArray() is not [var query, var document, var score])
            {
                throw new FormatException("expected query-id, corpus-id and score, separated by tabs.");
            }
            var isGrade = int.TryParse(score, NumberStyles.Float, CultureInfo.InvariantCulture, out var grade);
            if (Queries.ContainsKey(query))
            {
                Grades.TryAdd(query, []);
                Grades[query][document] = isGrade ? grade : throw new FormatException($"expected an integer score, found \"{score}\".");
            }
            else if (isGrade || Grades.Count > 0) // Otherwise it is the header.
            {
                throw new FormatException($"query \"{query}\" is not in {QueriesFile}.");
            }
        });
        if (!Grades.Values.Any(grades => grades.Keys.Any(Documents.ContainsKey)))
        {
            throw MiniMilvusException.Invalid($"{folder}: qrels/test.tsv judges no document of {CorpusFile}.");
        }
    }

    public Dictionary<string, (string Title, string Text)> Documents { get; }

    public Dictionary<string, (string Title, string Text)> Queries { get; }

    /// <summary>Relevance by query and document. Only these queries are evaluated.</summary>
    public Dictionary<string, Dictionary<string, int>> Grades { get; } = [];

    public static bool IsIn(string folder) => new[] { CorpusFile, QueriesFile }.Any(name => File.Exists(Path.Combine(folder, name)));

    /// <summary>trec_eval's ndcg_cut_10: the gain is the grade. A document counts once, at the rank of its best passage.</summary>
    public double Ndcg(string query, IEnumerable<string> ranking)
    {
        // In sets such as ArguAna the queries are documents too, and finding the query itself does not count.
        var others = ranking.Distinct().Where(id => id != query || Documents[id].Text != Queries[query].Text);
        var ideal = Dcg(Grades[query].Values.OrderDescending());
        return ideal == 0 ? 0 : Dcg(others.Select(id => Grades[query].GetValueOrDefault(id))) / ideal;

        static double Dcg(IEnumerable<int> grades) => grades.Take(Depth).Select((grade, i) => Math.Max(0, grade) / Math.Log2(i + 2)).Sum();
    }

    private static Dictionary<string, (string Title, string Text)> ReadTexts(string path)
    {
        var texts = new Dictionary<string, (string, string)>();
        ReadLines(path, line =>
        {
            var row = JsonElement.Parse(line);
            if (row.ValueKind != JsonValueKind.Object
                || !row.TryGetProperty("_id", out var id) || !row.TryGetProperty("text", out var text))
            {
                throw new FormatException("expected a JSON object with \"_id\" and \"text\".");
            }
            if (!texts.TryAdd($"{id}".Trim(), (row.TryGetProperty("title", out var title) ? $"{title}" : "", $"{text}")))
            {
                throw new FormatException($"duplicate id \"{id}\".");
            }
        });
        return texts;
    }

    private static void ReadLines(string path, Action<string> read)
    {
        var lines = File.Exists(path) ? File.ReadLines(path) : throw MiniMilvusException.Invalid($"{path} is missing from the BEIR set.");
        foreach (var (index, line) in lines.Index().Where(l => !string.IsNullOrWhiteSpace(l.Item)))
        {
            try
            {
                read(line);
            }
            catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
            {
                var problem = e is JsonException { BytePositionInLine: var at } ? $"invalid JSON at byte {at + 1}." : e.Message;
                throw MiniMilvusException.Invalid($"{path}, line {index + 1}: {problem}");
            }
        }
    }
}
