using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using MiniMilvus.Experiments;
using Npgsql;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Adds text, JSON metadata and filters to the table of a target.</summary>
internal abstract class DocumentStore(Target server, Documents documents)
{
    public Target Server => server;

    /// <summary>Alternative ways to run a search, each named by its ef or "scan". The cheapest one with enough recall counts.</summary>
    public abstract IReadOnlyList<string> Plans { get; }

    protected Documents Data => documents;

    protected Table Table => documents.Vectors.Table;

    public static DocumentStore Of(Target target, Documents documents) => target switch
    {
        PgvectorTarget postgres => new Postgres(postgres, documents),
        _ => new Milvus((Server)target, documents),
    };

    /// <summary>Returns when all rows are indexed. Only pgvector needs metadata indexes to be declared.</summary>
    public abstract Task LoadAsync();

    /// <summary>Deletes the chunks of a file by its metadata, and inserts them again.</summary>
    public abstract Task ReplaceAsync(int file);

    public abstract Task<(long Id, string Text)[]> SearchAsync(DocumentFilter filter, string plan, int query);

    private sealed class Milvus(Server server, Documents documents) : DocumentStore(server, documents)
    {
        private readonly Server _server = server;

        public override IReadOnlyList<string> Plans => ["64", "128", "256"];

        private MilvusCollection Collection => _server.Writer.GetCollection(Table.Name);

        public override async Task LoadAsync()
        {
            var schema = new CollectionSchema { Fields = { FieldSchema.CreateVarchar("text", 8192), FieldSchema.CreateJson("metadata") } };
            await _server.CreateAsync(Table, schema, default);
            await Target.InBatchesAsync(0, Data.Texts.Length, 1000, inFlight: 1, InsertAsync);
            await _server.IndexAsync(Table, default);
        }

        public override async Task ReplaceAsync(int file)
        {
            await Collection.DeleteAsync($"metadata['source'] == '{Documents.SourceOf(file)}'");
            await InsertAsync(Documents.RowsOf(file));
        }

        /// <summary>Searches are Strong, because the peers also see every committed write.</summary>
        public override async Task<(long Id, string Text)[]> SearchAsync(DocumentFilter filter, string plan, int query)
        {
            var found = await Collection.SearchAsync("vector", [Data.Vectors.Query(query)], Table.Metric, Dataset.K, new()
            {
                ConsistencyLevel = ConsistencyLevel.Strong,
                OutputFields = { "text" },
                ExtraParameters = { ["ef"] = plan },
                Expression = filter.Key is null ? null
                    : $"metadata['{filter.Key}'] == {JsonSerializer.Serialize(filter.ConstantOf(query))}",
            });
            return [.. (found.Ids.LongIds ?? []).Zip(found.FieldsData.OfType<FieldData<string>>().SelectMany(column => column.Data))];
        }

        private Task<MutationResult> InsertAsync(long[] rows) => Collection.InsertAsync(
        [
            FieldData.Create("id", rows),
            FieldData.CreateFloatVector("vector", Array.ConvertAll(rows, row => Data.Vectors.Row((int)row))),
            FieldData.CreateVarChar("text", Array.ConvertAll(rows, row => Data.Texts[row])),
            FieldData.CreateJson("metadata", Array.ConvertAll(rows, row => JsonSerializer.Serialize(Data.Metadata[row]))),
        ]);
    }

    private sealed class Postgres(PgvectorTarget server, Documents documents) : DocumentStore(server, documents)
    {
        private readonly PgvectorTarget _server = server;
        private NpgsqlConnection? _connection;
        private string? _plan;

        public override IReadOnlyList<string> Plans => ["20", "40", "80", "160", "320", "640", "scan"];

        /// <summary>Plain storage keeps the text in its row, so returning it needs neither a TOAST lookup nor decompression.</summary>
        public override async Task LoadAsync()
        {
            await _server.CreateAsync(Table, default);
            await _server.DefineAsync($"ALTER TABLE {Table.Name} ADD metadata jsonb STORAGE PLAIN, ADD text text STORAGE PLAIN", default);
            await _server.LoadAsync(Table, Target.Keys(0, Data.Texts.Length).Select(ValuesOf), default);
            var indexes = Data.Filters.Select(f => f.Key).OfType<string>().Select(key => $"CREATE INDEX ON {Table.Name} ({ValueOf(key)});");
            await _server.DefineAsync($"{string.Concat(indexes)} ANALYZE {Table.Name}", default);
        }

        public override async Task ReplaceAsync(int file)
        {
            await _server.DefineAsync($"DELETE FROM {Table.Name} WHERE {ValueOf("source")} = '{Documents.SourceOf(file)}'", default);
            await _server.CopyAsync(Table, Documents.RowsOf(file).Select(ValuesOf), default);
        }

        /// <summary>Adding 0 hides the order from the vector index, and forbidding a sort forces that index.</summary>
        public override async Task<(long Id, string Text)[]> SearchAsync(DocumentFilter filter, string plan, int query)
        {
            var (connection, isScan) = (_connection ??= await _server.Readers.OpenConnectionAsync(), plan == "scan");
            if (plan != Interlocked.Exchange(ref _plan, plan))
            {
                await PgvectorTarget.QueryAsync(connection, $"SET hnsw.ef_search = {(isScan ? "10" : plan)}; SET enable_sort = {isScan}; "
                    + "SET hnsw.iterative_scan = relaxed_order; SET max_parallel_workers_per_gather = 0; "
                    + "SET plan_cache_mode = force_generic_plan", [], default);
            }

            var where = filter.Key is null ? "$2 = 0" : $"{ValueOf(filter.Key)} = $2";
            var rows = await PgvectorTarget.QueryAsync(connection,
                $"SELECT id, text FROM {Table.Name} WHERE {where} ORDER BY (embedding <#> $1){(isScan ? " + 0" : "")} LIMIT {Dataset.K}",
                [PgvectorTarget.ToHalf(Data.Vectors.Query(query).ToArray()), filter.ConstantOf(query)], default);
            return [.. rows.Select(row => ((long)row[0], (string)row[1]))];
        }

        private static string ValueOf(string key) => key == "source" ? $"(metadata->>'{key}')" : $"((metadata->'{key}')::int)";

        private object[] ValuesOf(long row) =>
            [row, PgvectorTarget.ToHalf(Data.Vectors.Copy(row)), JsonSerializer.SerializeToDocument(Data.Metadata[row]), Data.Texts[row]];
    }
}
