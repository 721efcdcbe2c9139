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
/// One collection's documents in a <see cref="Ledger"/>. Each write creates the next version of a whole document, and every fifth
/// deletes it. Rows are computed from their key and version.
/// </summary>
internal sealed class DocumentLedger(int documents, int seed)
{
    public const int Passages = 8, Teams = 10;
    private const int Words = 150, Vocabulary = 20_000;
    private readonly Ledger _ledger = new();

    public int Documents => documents;

    public static bool IsDeleted(int version) => version % 5 == 0;

    public static IEnumerable<long> Keys(int document) => Enumerable.Range(document * Passages, Passages).Select(key => (long)key);

    public static string Metadata(int document, int version) =>
        $$"""{"document":{{document}},"team":{{document % Teams}},"version":{{version}}}""";

    /// <summary>A word for the document, and about 1 KB of synthetic words, a few of which are frequent.</summary>
    public string Text(long key, int version)
    {
        var random = new Random(unchecked((((seed * 1_000_003) + (int)key) * 7919) + version));
        return $"d{key / Passages} "
            + string.Join(' ', Enumerable.Range(0, Words).Select(_ => $"w{(int)Math.Pow(Vocabulary, random.NextDouble()):00000}"));
    }

    /// <summary>Returns the next version, or null while a write of the document is unacknowledged.</summary>
    public RowVersion? Begin(int document, Write write)
    {
        lock (_ledger)
        {
            return _ledger.Latest.GetValueOrDefault(document) is { Write.Acknowledged: double.PositiveInfinity } ? null
                : _ledger.Begin(document, write, version => IsDeleted(version) ? null : version);
        }
    }

    /// <summary>Whether a Strong read must see the document.</summary>
    public bool Exists(int document, double sent) => !_ledger.Visible(document, sent).Contains(null);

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
                : !_ledger.Visible(document.Key, sent).Contains(version) ? $"has the stale or unwritten version {version}"
                : document.Any(row => row.Text != Text(row.Key, version)) ? "has a changed text"
                : null;
            if (fault is not null)
            {
                return $"document {document.Key} {fault}";
            }
        }

        return complete.Where(document => found[document].Count() != Passages)
            .Where(document => found.Contains(document) || Exists(document, sent))
            .Select(document => $"document {document} has {found[document].Count()} of its {Passages} rows").FirstOrDefault();
    }
}
