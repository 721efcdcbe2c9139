using System.Collections.Concurrent;
using System.Text.Json;

namespace MiniMilvus.Freshness.Soak;

/// <summary>One row of a document, as a server returned it.</summary>
internal sealed record Passage(long Key, string Metadata, string Text)
{
    public int Document => (int)(Key / DocumentLedger.Passages);

    public int Version => JsonElement.Parse(Metadata).GetProperty("version").GetInt32();

    public static List<Passage> Of(IEnumerable<long> keys, IReadOnlyList<FieldData> columns) =>
    [
        .. keys.Select((key, row) =>
            new Passage(key, columns.Column<string>("metadata").Data[row], columns.Column<string>("text").Data[row])),
    ];
}

/// <summary>
/// The versions of one collection's documents. Each write creates the next version of a whole document, and every fifth deletes it. Rows
/// are computed from their key and version, so the ledger stores only the time of each acknowledgment.
/// </summary>
internal sealed class DocumentLedger(int documents, int seed)
{
    public const int Passages = 8, Teams = 10;
    private const int Words = 150, Vocabulary = 20_000;
    private readonly SyntheticVectors _vectors = new(seed);
    private readonly ConcurrentDictionary<(int Document, int Version), double> _acknowledged = new();
    private readonly int[] _sent = new int[documents];

    public int Documents => documents;

    public static bool IsDeleted(int version) => version % 5 == 0;

    public static IEnumerable<long> Keys(int document) => Enumerable.Range(document * Passages, Passages).Select(key => (long)key);

    public static string Metadata(int document, int version) =>
        $$"""{"document":{{document}},"team":{{document % Teams}},"version":{{version}}}""";

    /// <summary>About 1 KB of synthetic words, a few of which are frequent.</summary>
    public string Text(long key, int version)
    {
        var random = new Random(unchecked((((seed * 1_000_003) + (int)key) * 7919) + version));
        return string.Join(' ', Enumerable.Range(0, Words).Select(_ => $"w{(int)Math.Pow(Vocabulary, random.NextDouble()):00000}"));
    }

    public float[] Vector(long key, int version) => _vectors.Of((key << 16) + version);

    /// <summary>Returns the next version, or null while a write of the document is unacknowledged.</summary>
    public int? Begin(int document)
    {
        lock (_sent)
        {
            return _sent[document] == 0 || _acknowledged.ContainsKey((document, _sent[document])) ? ++_sent[document] : null;
        }
    }

    public void Acknowledge(int document, int version, double time) => _acknowledged[(document, version)] = time;

    /// <summary>Checks the rows of a Strong read.</summary>
    /// <param name="sent">When the read was sent.</param>
    /// <param name="complete">The documents of which the read must have returned every row.</param>
    /// <returns>The first violation, or null.</returns>
    public string? Check(List<Passage> rows, double sent, IEnumerable<int> complete)
    {
        var found = rows.ToLookup(row => row.Document);
        foreach (var document in found)
        {
            var version = document.First().Version;
            var fault = document.Key >= documents ? "was never written"
                : document.DistinctBy(row => row.Key).Count() < document.Count() ? "has a duplicated row"
                : document.Any(row => row.Version != version) ? "mixes two versions"
                : IsDeleted(version) || !Visible(document.Key, sent).Contains(version) ? $"has the stale or unwritten version {version}"
                : document.Any(row => row.Text != Text(row.Key, version)) ? "has a changed text"
                : null;
            if (fault is not null)
            {
                return $"document {document.Key} {fault}";
            }
        }

        return complete.Where(document => found[document].Count() != Passages)
            .Where(document => found.Contains(document) || !Visible(document, sent).Any(IsDeleted))
            .Select(document => $"document {document} has {found[document].Count()} of its {Passages} rows").FirstOrDefault();
    }

    /// <summary>The last version that was acknowledged before a read was sent, and all later ones.</summary>
    private IEnumerable<int> Visible(int document, double sent)
    {
        for (var version = Volatile.Read(ref _sent[document]); version >= 0; version--)
        {
            yield return version;
            if (_acknowledged.TryGetValue((document, version), out var time) && time < sent)
            {
                break;
            }
        }
    }
}
