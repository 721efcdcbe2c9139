using System.Globalization;
using System.Numerics.Tensors;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>
/// Passages in one collection (or behind an alias). Nothing is cached here: texts and vectors live in the server alone, and every read is
/// Strong, so what anyone has written is found by the next question.
/// </summary>
internal sealed partial class PassageStore(MilvusCollection collection)
{
    private const int QueryRowsMax = 16_384;
    private const int PassagesAtOnce = 1_000;
    private const int ReadAttemptsMax = 3;
    private const int WriteRowsMax = 256;
    private const string SearchEffort = "200";

    /// <summary>The hits that each of the two searches contributes. It is fixed, so that their order does not depend on a limit.</summary>
    private const int Depth = 100;

    /// <summary>With fewer distinct hits than this, a search that is full of copies is repeated without them.</summary>
    private const int DistinctHitsMin = 10;

    private static readonly string[] RowFields = [.. PassageSchema.StoredFields, PassageSchema.Terms];
    private static readonly string IsDocument = $"{PassageSchema.Kind} == \"{PassageSchema.DocumentKind}\"";

    public string Name => collection.Name;

    /// <summary>Omits the BM25 search, so that an evaluation can measure what it adds.</summary>
    public bool IsVectorOnly { get; init; }

    /// <summary>Receives the source and the path of each hit. A withdrawn file is omitted even before its rows are deleted.</summary>
    public Func<string, string, bool> IsServed { get; init; } = (_, _) => true;

    /// <summary>Appended to the filter of every search; empty, or a condition that starts with " and".</summary>
    public string Restriction { get; init; } = "";

    /// <summary>The fields that are not read from a collection that is being migrated.</summary>
    public IReadOnlyList<string> MissingFields { get; init; } = [];

    /// <summary>
    /// The retrieval of answers and of the MCP tool: a hybrid search, best fused rank first. BM25 complements the vector because
    /// embeddings capture names, codes and rare words poorly. Copies of a better hit come last.
    /// </summary>
    /// <param name="words">Terms separated by spaces. If empty, only the vector is searched.</param>
    public async Task<IReadOnlyList<StoredPassage>> FindAsync(
        ReadOnlyMemory<float> vector, string words, IEnumerable<string> sources, int limit, CancellationToken ct, string? condition = null,
        bool isByWordsOnly = false)
    {
        var (depth, asked) = (Math.Max(Depth, limit), words.Split(' ').ToHashSet());
        var hits = await FuseWhereAsync(condition);
        var copied = hits.GroupBy(hit => hit.Content).Where(same => same.Count() > 1).Select(same => same.First().Passage.Text).ToList();
        if (hits.Count >= depth && copied.Count > 0 && hits.DistinctBy(hit => hit.Content).Count() < DistinctHitsMin)
        {
            var others = await FuseWhereAsync($"not ({In(PassageSchema.Text, copied)}){(condition is null ? "" : $" and ({condition})")}");
            hits = [.. hits.UnionBy(others, hit => hit.Id)];
        }
        var seen = new HashSet<(string, string)>();
        return [.. hits.Where(IsMatch).Select(hit => (Hit: hit, IsCopy: !seen.Add(hit.Content))).OrderBy(h => h.IsCopy)
            .Select(h => h.Hit).Take(limit)];

        Task<IReadOnlyList<StoredPassage>> FuseWhereAsync(string? filter) =>
            FuseAsync(vector, words, sources, (isByWordsOnly ? 0 : depth, depth), 2 * depth, ct, condition: filter);

        // Markup and encoded data have a vector of zeros, which the vector search returns when it runs out of text.
        bool IsMatch(StoredPassage hit) =>
            hit.Passage.CleanText.Length > 0 || asked.Overlaps(PassageTerms.Of(hit.Path, hit.Passage).Split(' '));
    }

    /// <summary>Reciprocal rank fusion of a vector search and a BM25 search, on one snapshot.</summary>
    /// <param name="depth">The number of hits that each search contributes; 0 omits that search.</param>
    public async Task<IReadOnlyList<StoredPassage>> FuseAsync(
        ReadOnlyMemory<float> vector, string words, IEnumerable<string> sources, (int Vector, int Words) depth, int limit,
        CancellationToken ct, ConsistencyLevel level = ConsistencyLevel.Strong, string? condition = null)
    {
        var among = In(PassageSchema.Source, sources) + Restriction + (condition is null ? "" : $" and ({condition})");
        var excluded = new HashSet<string>();
        while (true)
        {
            var filter = among + string.Concat(excluded.Select(version => $" and not ({PassageSchema.Id} like \"{version}%\")"));
            // The parts of a hybrid search read one snapshot, so the markers tell which versions were hidden when the hits were found.
            List<AnnSearchRequest> searches = [Nearest(MarkersMax, IsMarker)];
            if (depth.Vector > 0)
            {
                searches.Add(Nearest(depth.Vector, $"{filter} and {PassageSchema.HasVector} == true"));
                searches[^1].ExtraParameters["ef"] = SearchEffort;
            }
            if (!IsVectorOnly && words.Length > 0 && depth.Words > 0)
            {
                searches.Add(new TextAnnSearchRequest(PassageSchema.Words, [words], depth.Words) { Expression = filter });
            }
            var results = await collection.HybridSearchAsync(
                searches, new RrfReranker(), searches.Sum(s => s.Limit),
                new HybridSearchParameters { ConsistencyLevel = level, OutputFields = [.. PassageSchema.PassageFields] }, ct);
            var rows = results.Scores.Count == 0 ? [] : PassageRow.ReadPassages(results.FieldsData);
            var hidden = rows.Where(r => r.Source == PassageSchema.MarkersSource).Select(r => VersionOf(r.Id)).ToHashSet();
            var hits = rows.Where(r => r.Source != PassageSchema.MarkersSource).ToList();
            hidden.IntersectWith(excluded.Concat(hits.Select(hit => VersionOf(hit.Id))));
            if (hidden.SetEquals(excluded))
            {
                hits = searches is [_, _, TextAnnSearchRequest] ? await KeepKeywordRanksAsync(hits, words, filter, depth.Words, ct) : hits;
                return [.. hits.Where(hit => IsServed(hit.Source, hit.Path)).Take(limit)
                    .Select(hit => hit with { Score = TensorPrimitives.Dot(hit.Vector.Span, vector.Span) })];
            }
            excluded = hidden;
        }

        VectorAnnSearchRequest<float> Nearest(int count, string filter) =>
            new(PassageSchema.Vector, [vector], SimilarityMetricType.Ip, count) { Expression = filter };
    }

    /// <summary>
    /// Fusion favors hits that both searches return, but the vector search cannot see a passage that is not embedded yet, or the name of a
    /// folder. Such hits keep their BM25 rank and are merged with the fused ranking, so that neither kind buries the other.
    /// </summary>
    private async Task<List<StoredPassage>> KeepKeywordRanksAsync(
        List<StoredPassage> fused, string words, string filter, int depth, CancellationToken ct)
    {
        var asked = words.Split(' ').ToHashSet();
        var unseen = fused.GroupBy(hit => PassageTerms.FolderOf(hit.Path))
            .SelectMany(folder => asked.Overlaps(PassageTerms.OfPath(folder.Key)) ? folder : folder.Where(hit => !hit.HasVector))
            .ToDictionary(hit => hit.Id);
        if (unseen.Count == 0)
        {
            return fused;
        }
        var byWords = await collection.SearchAsync(PassageSchema.Words, [words], depth, new() { Expression = filter }, ct);
        return [.. (byWords.Ids.StringIds ?? []).Index().Where(id => unseen.ContainsKey(id.Item))
            .Select(id => (id.Index, Item: unseen[id.Item])).Concat(fused.OrderBy(hit => !hit.HasVector).Index())
            .OrderBy(hit => hit.Index).Select(hit => hit.Item).DistinctBy(hit => hit.Id)];
    }

    /// <summary>Those of the passages that questions about these sources can still find, in the given order.</summary>
    public async Task<List<StoredPassage>> GetAsync(IReadOnlyCollection<string> ids, IEnumerable<string> sources, CancellationToken ct)
    {
        var filter = $"{In(PassageSchema.Id, ids.Union(ids.Select(HeadOf)))} and {In(PassageSchema.Source, sources)}";
        var rows = (ids.Count == 0 ? [] : PassageRow.ReadPassages(await QueryAsync(filter, PassageSchema.PassageFields, ct)))
            .Where(row => IsServed(row.Source, row.Path)).ToDictionary(row => row.Id);
        return [.. ids.Where(id => rows.ContainsKey(id) && rows.ContainsKey(HeadOf(id))).Select(id => rows[id])];

        static string HeadOf(string id) => $"{VersionOf(id)}#{0:D6}"; // A marker in the head hides the other rows.
    }

    /// <summary>The passages nearest to a vector among those of the sources and the typed sentences.</summary>
    public Task<IReadOnlyList<StoredPassage>> SearchAsync(
        ReadOnlyMemory<float> vector, IEnumerable<string> sources, int limit, CancellationToken ct,
        ConsistencyLevel level = ConsistencyLevel.Strong) => FuseAsync(vector, "", sources.Prepend(""), (limit, 0), limit, ct, level);

    /// <summary>The current version of each file of a source.</summary>
    public async Task<IReadOnlyList<StoredFile>> FilesAsync(string source, CancellationToken ct)
    {
        var rows = await QueryAsync(
            $"{IsDocument} and {PassageSchema.Ordinal} == 0 and {PassageSchema.Source} == {Filter.Quote(source)}",
            [PassageSchema.Path, PassageSchema.FileHash, PassageSchema.FilePassages, PassageSchema.Modified], ct);
        var (paths, hashes) = (rows.Column<string>(PassageSchema.Path).Data, rows.Column<string>(PassageSchema.FileHash).Data);
        var (counts, dates) = (rows.Column<long>(PassageSchema.FilePassages).Data, PassageRow.Optional<long>(rows, PassageSchema.Modified));
        return [.. Enumerable.Range(0, paths.Count).Select(i => new StoredFile(paths[i], hashes[i], (int)counts[i], dates?[i] ?? 0))];
    }

    public Task LoadAsync(CancellationToken ct) => CollectionVersions.LoadAsync(collection, ct);

    public Task<long> CountAsync(CancellationToken ct) =>
        collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct);

    /// <summary>Counts the passages of documents and the typed sentences, without the rows that describe sources.</summary>
    public Task<long> CountPassagesAsync(CancellationToken ct) =>
        collection.CountAsync($"{IsDocument} or {PassageSchema.Kind} == \"{PassageSchema.NoteKind}\"", ConsistencyLevel.Strong, ct);

    /// <summary>The passages of a file's current version, in order.</summary>
    public async Task<IReadOnlyList<StoredPassage>> PassagesAsync(string source, string path, CancellationToken ct)
    {
        var file = $"{IsDocument} and {PassageSchema.Source} == {Filter.Quote(source)} and {PassageSchema.Path} == {Filter.Quote(path)}";
        // Compaction can take an iterator's snapshot away between two pages.
        for (var attempt = 0; attempt < ReadAttemptsMax; attempt++)
        {
            var rows = await ScanAsync(file, RowFields, PassagesAtOnce, ct)
                .SelectMany(page => PassageRow.ReadPassages(page)
                    .Zip(page.Column<long>(PassageSchema.FilePassages).Data, (p, n) => (Row: p, Total: n)))
                .ToListAsync(ct);
            if (rows.GroupBy(r => VersionOf(r.Row.Id)).FirstOrDefault(v => v.Count() == v.First().Total) is { } complete)
            {
                return [.. complete.Select(r => r.Row).OrderBy(p => p.Passage.Ordinal)];
            }
            if (rows.Count < PassagesAtOnce)
            {
                break;
            }
        }
        return [];
    }

    /// <summary>The texts of typed sentences; collections of earlier versions of this program have them in the same columns.</summary>
    public async Task<IReadOnlyList<string>> NotesAsync(CancellationToken ct) =>
        await TextsAsync(PassageSchema.NoteKind, ct);

    public async Task<IReadOnlyList<string>> SourcesAsync(CancellationToken ct) =>
        await TextsAsync(PassageSchema.SourceKind, ct);

    /// <summary>Writes a typed sentence and returns its id.</summary>
    public async Task<string> WriteNoteAsync(EmbeddedPassage note, CancellationToken ct)
    {
        var id = IdOfNote(note.Passage.Text);
        await UpsertAsync([new PassageRow(id, "", "", HashOf(note.Passage.Text), PassageSchema.NoteKind, 1, note)], ct);
        return id;
    }

    /// <summary>Stores a source's description in the same collection as its passages.</summary>
    public Task WriteSourceAsync(string id, string description, int dimension, CancellationToken ct)
    {
        // These rows are never searched, so any valid vector will do.
        var vector = new float[dimension];
        vector[0] = 1;
        var embedded = new EmbeddedPassage(new Passage(0, "", 0, description, [], []), vector, Terms: "");
        var key = IdOf(PassageSchema.SourceKind, id, "", 0);
        return UpsertAsync([new PassageRow(key, PassageSchema.SourcesSource, id, "", PassageSchema.SourceKind, 0, embedded)], ct);
    }

    /// <summary>
    /// Removes a source and its passages. The description is deleted first, so a crash leaves unused rows rather than an empty source.
    /// </summary>
    public async Task RemoveSourceAsync(string id, CancellationToken ct)
    {
        await collection.DeleteAsync(
            $"{PassageSchema.Kind} == \"{PassageSchema.SourceKind}\" and {PassageSchema.Path} == {Filter.Quote(id)}",
            cancellationToken: ct);
        await collection.DeleteAsync($"{IsDocument} and {PassageSchema.Source} == {Filter.Quote(id)}", cancellationToken: ct);
    }

    public static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>Copies rows into a collection, which may be this one. A write is not canceled in flight.</summary>
    public async Task CopyAsync(IEnumerable<string> ids, PassageStore to, CancellationToken ct, Func<PassageRow, PassageRow>? change = null)
    {
        foreach (var part in ids.Chunk(WriteRowsMax))
        {
            var rows = PassageRow.Read(await QueryAsync(In(PassageSchema.Id, part), RowFields, ct));
            await to.UpsertAsync(change is null ? rows : [.. rows.Select(change)], CancellationToken.None);
        }
    }

    /// <summary>The rows of a version, its head last.</summary>
    public static IEnumerable<string> IdsOf(string source, StoredFile file) =>
        Enumerable.Range(0, file.Passages).Reverse().Select(ordinal => IdOf(source, file.Path, file.Hash, ordinal));

    public static string IdOfNote(string sentence) => IdOf(PassageSchema.NoteKind, "", HashOf(sentence), 0);

    private static string IdOf(string source, string path, string hash, int ordinal) =>
        string.Create(CultureInfo.InvariantCulture, $"{HashOf($"{source}\n{path}\n{hash}")[..32]}#{ordinal:D6}");

    private async Task<IReadOnlyList<string>> TextsAsync(string kind, CancellationToken ct) =>
        (await QueryAsync($"{PassageSchema.Kind} == \"{kind}\"", [PassageSchema.Text], ct)).Column<string>(PassageSchema.Text).Data;

    private async Task<IReadOnlyList<FieldData>> QueryAsync(string filter, IEnumerable<string> fields, CancellationToken ct)
    {
        var parameters = new QueryParameters
        {
            OutputFields = [.. fields.Except(MissingFields)],
            Limit = QueryRowsMax,
            ConsistencyLevel = ConsistencyLevel.Strong,
        };
        var rows = await collection.QueryAsync(filter, parameters, ct);
        return rows.Count > 0 && rows[0].RowCount == QueryRowsMax
            ? throw new InvalidOperationException($"More than {QueryRowsMax} rows match {filter}; this sample reads them in one query.")
            : rows;
    }

    public IAsyncEnumerable<StoredPassage> ScanPassagesAsync(CancellationToken ct) => ScanAsync(
            In(PassageSchema.Kind, [PassageSchema.DocumentKind, PassageSchema.NoteKind]), PassageSchema.PassageFields, WriteRowsMax, ct)
        .SelectMany(PassageRow.ReadPassages);

    public IAsyncEnumerable<IReadOnlyList<FieldData>> ScanAsync(string filter, string[] fields, int pageRows, CancellationToken ct) =>
        collection.QueryWithIteratorAsync(
            filter, pageRows, new() { OutputFields = [.. fields.Except(MissingFields)], ConsistencyLevel = ConsistencyLevel.Strong }, ct);

    private async Task UpsertAsync(IReadOnlyList<PassageRow> rows, CancellationToken ct)
    {
        if (rows.Count > 0)
        {
            await collection.UpsertAsync(PassageRow.ToColumns(rows), cancellationToken: ct);
        }
    }
}
