namespace MiniMilvus.Freshness.Soak;

/// <summary>A collection of documents with text, metadata and vectors. Every read is Strong and is checked against the ledger.</summary>
internal sealed class DocumentCollection(Trial trial, Server server, int documents, int seed)
{
    private const int Hits = 10, PageDocuments = 100;
    private readonly IVectors _vectors = trial.Run.VectorsOf(seed);

    public Table Table => field ??= new(_vectors.Of(0).Length, Metric, trial.Run.Index);

    public DocumentLedger Ledger { get; } = new(documents, seed);

    public MilvusCollection Writer => server.Writer.GetCollection(Table.Name);

    public MilvusCollection Reader => server.Reader.GetCollection(Table.Name);

    private SimilarityMetricType Metric => _vectors.Metric;

    private IEnumerable<int> All => Enumerable.Range(0, documents);

    /// <summary>Creates the collection with the first version of every document.</summary>
    public async Task CreateAsync(CancellationToken ct)
    {
        var schema = new CollectionSchema
        {
            Fields =
            {
                FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateJson("metadata"),
                FieldSchema.CreateVarchar("text", maxLength: 2000, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("words"),
            },
            Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
        };
        await server.CreateAsync(Table, schema, ct);
        foreach (var page in All.Chunk(PageDocuments))
        {
            var write = new Write(trial.Clock.Now);
            Array.ForEach(page, document => Ledger.Begin(document, write));
            await WriteAsync(page, 1, write, ct);
        }
    }

    /// <summary>Writes the next version of a document. Returns false if its previous write is still in progress.</summary>
    public async Task<bool> ReplaceAsync(int document, CancellationToken ct)
    {
        if (Ledger.Begin(document, new(trial.Clock.Now)) is not { } version)
        {
            return false;
        }

        await WriteAsync([document], version.Number, version.Write, ct);
        return true;
    }

    /// <summary>Creates a partition, writes one document to it, and drops it. The collection must have no other rows.</summary>
    public async Task CyclePartitionAsync(string name, bool isFlushed, CancellationToken ct)
    {
        await Writer.CreatePartitionAsync(name, ct);
        await RetryAsync(() => Writer.InsertAsync(Columns([0], version: 1), name, ct), ct);
        await (isFlushed ? Writer.FlushAsync(cancellationToken: ct) : Task.CompletedTask);
        await ExpectRowsAsync(DocumentLedger.Passages, ct);
        await Writer.DropPartitionAsync(name, ct);
        await ExpectRowsAsync(0, ct);
    }

    /// <summary>Must return the whole document in one version, unless it may be deleted.</summary>
    public async Task SearchDocumentAsync(int document, CancellationToken ct)
    {
        var (sent, parameters) = (trial.Clock.Now, Filtered($"metadata['document'] == {document}"));
        Check(await Reader.SearchAsync("vector", Query(document), Metric, Hits, parameters, ct), sent, d => d == document, [document]);
    }

    public async Task SearchTeamAsync(int document, CancellationToken ct)
    {
        var (sent, team) = (trial.Clock.Now, document % DocumentLedger.Teams);
        var found = await Reader.SearchAsync("vector", Query(document), Metric, Hits, Filtered($"metadata['team'] == {team}"), ct);
        Check(found, sent, d => d % DocumentLedger.Teams == team, []);
    }

    /// <summary>Only the document has the searched word, so the fusion must keep at least its best row.</summary>
    public async Task SearchHybridAsync(int document, CancellationToken ct)
    {
        var (sent, words) = (trial.Clock.Now, $"d{document}");
        var found = await Reader.HybridSearchAsync(
            [new TextAnnSearchRequest("words", [words], Hits), new VectorAnnSearchRequest<float>("vector", Query(document), Metric, Hits)],
            new RrfReranker(), Hits, new() { ConsistencyLevel = ConsistencyLevel.Strong, OutputFields = ["metadata", "text"] }, ct);
        Check(found, sent, _ => true, []);
        var isFound = DocumentLedger.Keys(document).Intersect(found.Ids.LongIds ?? []).Any();
        Report(isFound || !Ledger.Exists(document, sent) ? null : $"a hybrid search missed the text of document {document}");
    }

    /// <summary>Reads and checks every row. No write may be in progress.</summary>
    /// <returns>The version of each row.</returns>
    public async Task<Dictionary<long, int>> AuditAsync(CancellationToken ct)
    {
        var (sent, versions) = (trial.Clock.Now, new Dictionary<long, int>());
        foreach (var page in All.Chunk(PageDocuments))
        {
            var columns = await Reader.QueryAsync(
                $"id >= {page[0] * DocumentLedger.Passages} and id < {(page[^1] + 1) * DocumentLedger.Passages}",
                new() { ConsistencyLevel = ConsistencyLevel.Strong, OutputFields = ["id", "metadata", "text", "vector"] }, ct);
            var rows = Passage.Of(columns.Column<long>("id").Data, columns);
            var vectors = columns.OfType<FloatVectorFieldData>().Single();
            Report(Ledger.Check(rows, sent, page));
            Report(rows.Where((row, i) => !vectors[i].Span.SequenceEqual(Vector(row.Key, row.Version)))
                .Select(row => $"row {row.Key} has a changed vector").FirstOrDefault());
            rows.ForEach(row => versions[row.Key] = row.Version);
        }

        // A query returns each key once, however many rows have it. Only the count reveals duplicates.
        await ExpectRowsAsync(versions.Count, ct);
        return versions;
    }

    private async Task ExpectRowsAsync(int keys, CancellationToken ct)
    {
        var count = await Reader.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct);
        Report(count == keys ? null : $"the server counts {count:N0} rows for {keys:N0} keys");
    }

    private async Task WriteAsync(int[] written, int version, Write write, CancellationToken ct)
    {
        await RetryAsync(() => DocumentLedger.IsDeleted(version)
            ? Writer.DeleteAsync($"metadata['document'] in [{string.Join(',', written)}]", cancellationToken: ct)
            : Writer.UpsertAsync(Columns(written, version), cancellationToken: ct), ct);
        write.Acknowledged = trial.Clock.Now;
    }

    private FieldData[] Columns(int[] written, int version)
    {
        long[] keys = [.. written.SelectMany(DocumentLedger.Keys)];
        return
        [
            FieldData.Create("id", keys),
            FieldData.CreateJson("metadata", [.. keys.Select(key => DocumentLedger.Metadata((int)key / DocumentLedger.Passages, version))]),
            FieldData.CreateVarChar("text", [.. keys.Select(key => Ledger.Text(key, version))]),
            FieldData.CreateFloatVector("vector", [.. keys.Select(key => new ReadOnlyMemory<float>(Vector(key, version)))]),
        ];
    }

    private async Task RetryAsync(Func<Task> write, CancellationToken ct)
    {
        for (var deadline = trial.Clock.Now + Target.RequestSecondsMax; ;)
        {
            try
            {
                await write();
                return;
            }
            catch (MilvusException e) when (e is { IsRetriable: true, IsOutcomeUnknown: false } && trial.Clock.Now < deadline)
            {
                trial.Note("a write was rejected and repeated", e.Message);
                await Task.Delay(100, ct);
            }
        }
    }

    private SearchParameters Filtered(string expression) => new()
    {
        Expression = expression,
        ConsistencyLevel = ConsistencyLevel.Strong,
        OutputFields = { "metadata", "text" },
        ExtraParameters = { ["ef"] = $"{Table.Index.Ef}" },
    };

    private ReadOnlyMemory<float>[] Query(int document) => [_vectors.Query(document)];

    private float[] Vector(long key, int version) => _vectors.Of(key + ((version - 1L) << 26));

    private void Check(SearchResults found, double sent, Func<int, bool> filter, int[] complete)
    {
        var rows = Passage.Of(found.Ids.LongIds ?? [], found.FieldsData);
        Report(rows.TrueForAll(row => filter(row.Document)) ? Ledger.Check(rows, sent, complete) : "a hit does not match the filter");
        var required = Math.Min(Hits, DocumentLedger.Passages * All.Where(d => filter(d) && Ledger.Exists(d, sent)).Take(Hits).Count());
        Report(rows.Count >= required ? null : $"a search returned {rows.Count} hits, although at least {required} rows match");
    }

    private void Report(string? violation)
    {
        if (violation is not null)
        {
            trial.Violation($"in a collection of {documents:N0} documents, {violation}");
        }
    }
}
