using System.Collections.Immutable;
using System.Globalization;
using System.Numerics.Tensors;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>
/// Passages in one collection (or behind an alias). Nothing is cached here: texts and vectors live in the server alone, and every read is
/// Strong, so what anyone has written is found by the next question.
/// </summary>
/// <param name="hasWords">Whether the collection supports full-text search.</param>
internal sealed partial class PassageStore(MilvusCollection collection, bool hasWords = false)
{
    private const int QueryRowsMax = 16_384;
    private const int PassagesAtOnce = 1_000;
    private const int ReadAttemptsMax = 3;
    private const int WriteRowsMax = 256;
    private const int TermsCharsMax = PassageSchema.TextBytesMax / 3;
    private const string SearchEffort = "200";

    /// <summary>
    /// BM25 hits per vector hit. Among 3,749 passages, the nearest 50 included the right one for 70% of the questions; adding 20 BM25
    /// hits raised that to 87%, and adding 30 to 89%.
    /// </summary>
    private const double WordsShare = 0.4;

    private static readonly string IsDocument = $"{PassageSchema.Kind} == \"{PassageSchema.DocumentKind}\"";

    public string Name => collection.Name;

    public bool HasWords => hasWords;

    /// <summary>
    /// Hybrid search, best fused rank first. BM25 complements the vector because embeddings capture names, codes and rare words poorly.
    /// </summary>
    /// <param name="words">Terms separated by spaces. If empty, only the vector is searched.</param>
    /// <param name="limit">The number of vector hits; BM25 hits are additional.</param>
    public Task<IReadOnlyList<StoredPassage>> FindAsync(
        ReadOnlyMemory<float> vector, string words, IEnumerable<string> sources, int limit, CancellationToken ct)
    {
        var byWords = Math.Max(1, (int)(limit * WordsShare));
        return FuseAsync(vector, words, sources, (limit, byWords), limit + byWords, ct); // Keep every hit: the caller reranks them.
    }

    /// <summary>Reciprocal rank fusion of a vector search and a BM25 search, on one snapshot.</summary>
    /// <param name="depth">The number of hits that each search contributes; 0 omits that search.</param>
    public async Task<IReadOnlyList<StoredPassage>> FuseAsync(
        ReadOnlyMemory<float> vector, string words, IEnumerable<string> sources, (int Vector, int Words) depth, int limit,
        CancellationToken ct, ConsistencyLevel level = ConsistencyLevel.Strong)
    {
        var among = In(PassageSchema.Source, sources.Prepend(""));
        var excluded = new HashSet<string>();
        while (true)
        {
            var filter = among + string.Concat(excluded.Select(version => $" and not ({PassageSchema.Id} like \"{version}%\")"));
            // The parts of a hybrid search read one snapshot, so the markers tell which versions were hidden when the hits were found.
            List<AnnSearchRequest> searches = [Nearest(MarkersMax, IsMarker)];
            if (depth.Vector > 0)
            {
                searches.Add(Nearest(depth.Vector, filter));
                searches[^1].ExtraParameters["ef"] = SearchEffort;
            }
            if (hasWords && words.Length > 0 && depth.Words > 0)
            {
                searches.Add(new TextAnnSearchRequest(PassageSchema.Words, [words], depth.Words) { Expression = filter });
            }
            var results = await collection.HybridSearchAsync(
                searches, new RrfReranker(), searches.Sum(s => s.Limit),
                new HybridSearchParameters { ConsistencyLevel = level, OutputFields = [.. PassageSchema.PassageFields] }, ct);
            var rows = results.Scores.Count == 0 ? [] : Read(results.FieldsData);
            var hidden = rows.Where(r => r.Source == PassageSchema.MarkersSource).Select(r => VersionOf(r.Id)).ToHashSet();
            var hits = rows.Where(r => r.Source != PassageSchema.MarkersSource).ToList();
            hidden.IntersectWith(excluded.Concat(hits.Select(hit => VersionOf(hit.Id))));
            if (hidden.SetEquals(excluded))
            {
                return [.. hits.Take(limit).Select(hit => hit with { Score = TensorPrimitives.Dot(hit.Vector.Span, vector.Span) })];
            }
            excluded = hidden;
        }

        VectorAnnSearchRequest<float> Nearest(int count, string filter) =>
            new(PassageSchema.Vector, [vector], SimilarityMetricType.Ip, count) { Expression = filter };
    }

    /// <summary>The passages nearest to a vector among those of the sources and the typed sentences.</summary>
    public Task<IReadOnlyList<StoredPassage>> SearchAsync(
        ReadOnlyMemory<float> vector, IEnumerable<string> sources, int limit, CancellationToken ct,
        ConsistencyLevel level = ConsistencyLevel.Strong) => FuseAsync(vector, "", sources, (limit, 0), limit, ct, level);

    /// <summary>The current version of each file of a source.</summary>
    public async Task<IReadOnlyList<StoredFile>> FilesAsync(string source, CancellationToken ct)
    {
        var rows = await QueryAsync(
            $"{IsDocument} and {PassageSchema.Ordinal} == 0 and {PassageSchema.Source} == {Filter.Quote(source)}",
            [PassageSchema.Path, PassageSchema.FileHash, PassageSchema.FilePassages], ct);
        var (paths, hashes) = (rows.Column<string>(PassageSchema.Path).Data, rows.Column<string>(PassageSchema.FileHash).Data);
        var counts = rows.Column<long>(PassageSchema.FilePassages).Data;
        return [.. Enumerable.Range(0, paths.Count).Select(i => new StoredFile(paths[i], hashes[i], (int)counts[i]))];
    }

    public Task<long> CountAsync(CancellationToken ct) =>
        collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct);

    /// <summary>Counts the passages of documents and the typed sentences, without the rows that describe sources.</summary>
    public Task<long> CountPassagesAsync(CancellationToken ct) =>
        collection.CountAsync($"{IsDocument} or {PassageSchema.Kind} == \"{PassageSchema.NoteKind}\"", ConsistencyLevel.Strong, ct);

    /// <summary>The passages of a file's current version, in order.</summary>
    public async Task<IReadOnlyList<StoredPassage>> PassagesAsync(string source, string path, CancellationToken ct)
    {
        var file = $"{IsDocument} and {PassageSchema.Source} == {Filter.Quote(source)} and {PassageSchema.Path} == {Filter.Quote(path)}";
        string[] fields = hasWords ? [.. PassageSchema.StoredFields, PassageSchema.Terms] : PassageSchema.StoredFields;
        // Compaction can take an iterator's snapshot away between two pages.
        for (var attempt = 0; attempt < ReadAttemptsMax; attempt++)
        {
            var rows = await ScanAsync(file, fields, PassagesAtOnce, ct)
                .SelectMany(page => Read(page).Zip(page.Column<long>(PassageSchema.FilePassages).Data, (p, n) => (Row: p, Total: n)))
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
        await UpsertAsync([new Row(id, "", "", HashOf(note.Passage.Text), PassageSchema.NoteKind, 1, note)], ct);
        return id;
    }

    /// <summary>Stores a source's description in the same collection as its passages.</summary>
    public Task WriteSourceAsync(string id, string description, int dimension, CancellationToken ct)
    {
        // These rows are never searched, so any valid vector will do.
        var vector = new float[dimension];
        vector[0] = 1;
        var embedded = new EmbeddedPassage(new Passage(0, "", 0, description, [], []), vector, []);
        var key = IdOf(PassageSchema.SourceKind, id, "", 0);
        return UpsertAsync([new Row(key, PassageSchema.SourcesSource, id, "", PassageSchema.SourceKind, 0, embedded)], ct);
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

    /// <summary>
    /// Copies rows with their vectors into another collection of this layout. The terms are derived again.
    /// </summary>
    public async Task CopyAsync(IReadOnlyCollection<string> ids, PassageStore to, CancellationToken ct)
    {
        foreach (var part in ids.Chunk(WriteRowsMax))
        {
            var rows = await QueryAsync(In(PassageSchema.Id, part), PassageSchema.StoredFields, ct);
            if (rows.Count > 0 && rows[0].RowCount > 0)
            {
                await to.UpsertAsync(rows, _ => null, ct);
            }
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
            OutputFields = [.. fields],
            Limit = QueryRowsMax,
            ConsistencyLevel = ConsistencyLevel.Strong,
        };
        var rows = await collection.QueryAsync(filter, parameters, ct);
        return rows.Count > 0 && rows[0].RowCount == QueryRowsMax
            ? throw new InvalidOperationException($"More than {QueryRowsMax} rows match {filter}; this sample reads them in one query.")
            : rows;
    }

    private IAsyncEnumerable<IReadOnlyList<FieldData>> ScanAsync(string filter, string[] fields, int pageRows, CancellationToken ct) =>
        collection.QueryWithIteratorAsync(
            filter, pageRows, new() { OutputFields = [.. fields], ConsistencyLevel = ConsistencyLevel.Strong }, ct);

    private Task UpsertAsync(IReadOnlyList<FieldData> columns, Func<int, string?> knownTerms, CancellationToken ct) =>
        collection.UpsertAsync(hasWords ? [.. columns, TermsOf(columns, knownTerms)] : columns, cancellationToken: ct);

    private static FieldData TermsOf(IReadOnlyList<FieldData> columns, Func<int, string?> known)
    {
        var texts = columns.Column<string>(PassageSchema.Text).Data;
        var (kinds, headings) = (columns.Column<string>(PassageSchema.Kind).Data, columns.Column<string>(PassageSchema.Heading).Data);
        return FieldData.CreateVarChar(
            PassageSchema.Terms,
            [.. texts.Select((text, i) => kinds[i] == PassageSchema.SourceKind ? "" : known(i) ?? Terms(headings[i], text))]);

        static string Terms(string heading, string text)
        {
            var terms = string.Join(' ', (LanguageDetector.Detect(text) ?? TextLanguage.English).SearchTerms($"{heading}\n{text}"));
            return terms.Length <= TermsCharsMax ? terms : terms[..Math.Max(0, terms.LastIndexOf(' ', TermsCharsMax))];
        }
    }

    private Task UpsertAsync(Row[] rows, CancellationToken ct)
    {
        return UpsertAsync(
        [
            Text(PassageSchema.Id, r => r.Id),
            Text(PassageSchema.Source, r => r.Source),
            Text(PassageSchema.Path, r => r.Path),
            Text(PassageSchema.FileHash, r => r.Hash),
            Text(PassageSchema.Kind, r => r.Kind),
            Text(PassageSchema.Heading, r => r.Content.Passage.Heading),
            Number(PassageSchema.Ordinal, r => r.Content.Passage.Ordinal),
            Number(PassageSchema.FilePassages, r => r.FilePassages),
            Number(PassageSchema.Start, r => r.Content.Passage.Start),
            Text(PassageSchema.Text, r => r.Content.Passage.Text),
            Text(PassageSchema.Blocks, r => EncodeBlocks(r.Content.Passage.Blocks)),
            Text(PassageSchema.Units, r => UnitVectors.Encode(r.Content.Passage.Units, r.Content.UnitVectors)),
            FieldData.CreateFloatVector(PassageSchema.Vector, [.. rows.Select(r => r.Content.Vector)]),
        ],
        i => rows[i].Content.Terms, ct);

        FieldData Text(string name, Func<Row, string> value) => FieldData.CreateVarChar(name, [.. rows.Select(value)]);

        FieldData Number(string name, Func<Row, long> value) => FieldData.Create(name, [.. rows.Select(value)]);
    }

    private static string EncodeBlocks(ImmutableArray<TextBlock> blocks) =>
        JsonSerializer.Serialize(blocks.Select(b => new[] { (int)b.Kind, b.Start, b.Length, b.Level, b.Page ?? 0, b.Line ?? 0 }));

    private static ImmutableArray<TextBlock> DecodeBlocks(string column) =>
        [.. JsonSerializer.Deserialize<int[][]>(column)!
            .Select(b => new TextBlock((TextBlockKind)b[0], b[1], b[2], b[3], b[4] == 0 ? null : b[4], b[5] == 0 ? null : b[5]))];

    private static StoredPassage[] Read(IReadOnlyList<FieldData> rows)
    {
        var passageVectors = rows.OfType<FloatVectorFieldData>().Single().Data;
        var (ids, terms) = (Strings(PassageSchema.Id), rows.FirstOrDefault(c => c.FieldName == PassageSchema.Terms) as FieldData<string>);
        var (sources, paths, headings) = (Strings(PassageSchema.Source), Strings(PassageSchema.Path), Strings(PassageSchema.Heading));
        var (texts, blocks, units) = (Strings(PassageSchema.Text), Strings(PassageSchema.Blocks), Strings(PassageSchema.Units));
        var (ordinals, starts) = (rows.Column<long>(PassageSchema.Ordinal).Data, rows.Column<long>(PassageSchema.Start).Data);
        return [.. Enumerable.Range(0, ids.Count).Select(i =>
        {
            var (places, vectors) = UnitVectors.Decode(units[i]);
            var passage = new Passage((int)ordinals[i], headings[i], (int)starts[i], texts[i], places, DecodeBlocks(blocks[i]));
            return new StoredPassage(ids[i], sources[i], paths[i], passage, vectors, Score: 0, passageVectors[i], terms?.Data[i]);
        })];

        IReadOnlyList<string> Strings(string name) => rows.Column<string>(name).Data;
    }

    private sealed record Row(string Id, string Source, string Path, string Hash, string Kind, int FilePassages, EmbeddedPassage Content);
}
