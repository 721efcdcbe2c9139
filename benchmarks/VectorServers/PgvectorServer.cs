using System.Text.Json;
using MiniMilvus.Benchmarks.Peers;
using MiniMilvus.Launcher;
using Npgsql;
using NpgsqlTypes;
using Pgvector;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>
/// PostgreSQL with pgvector, set up as its README recommends: half-precision vectors, binary COPY, an index that is built afterwards, in
/// memory and in parallel, and the inner product for unit vectors. The table and the index fit in the shared buffers.
/// </summary>
internal sealed class PgvectorServer(PeerProcess process, NpgsqlDataSource source, NpgsqlConnection[] connections, string version)
    : IDocumentServer
{
    private const string Install =
        "Install it with 'micromamba create -p DIR -c conda-forge postgresql pgvector' and put DIR/bin first on the PATH.";

    public string Name => $"pgvector {version}";

    public string Configuration { get; } =
        $"PostgreSQL {connections[0].PostgreSqlVersion.Major}, float16; every commit is synced; prepared statements with binary vectors";

    public int ProcessId => process.Id;

    public IReadOnlyList<string> Plans => ["20", "40", "80", "160", "320", "640", "scan"];

    /// <summary>PostgreSQL does not run as root.</summary>
    private static string[] AsUser =>
        Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups"] : [];

    /// <returns>The directory of the PostgreSQL programs.</returns>
    public static async Task<string> FindAsync()
    {
        var config = BackgroundProcess.Find("pg_config") ?? throw new FileNotFoundException($"pg_config: not found on the PATH. {Install}");
        var paths = (await PeerProcess.RunAsync(TimeSpan.FromSeconds(30), config, "--bindir", "--sharedir")).Split('\n');
        return File.Exists(Path.Combine(paths[1], "extension", "vector.control"))
            ? paths[0]
            : throw new FileNotFoundException($"PostgreSQL in {paths[0]}: expected the extension pgvector, found none. {Install}");
    }

    public static async Task<IVectorServer> StartAsync(string programs, string folder, Dataset data)
    {
        var (cluster, port) = (Directory.CreateDirectory(Path.Combine(folder, "postgres")).FullName, ReservedPorts.Take());
        if (Environment.IsPrivilegedProcess)
        {
            await PeerProcess.RunAsync(TimeSpan.FromSeconds(30), "chown", "nobody", cluster);
        }

        await PeerProcess.RunAsync(TimeSpan.FromMinutes(1),
            [.. AsUser, Path.Combine(programs, "initdb"), "-D", cluster, "-U", "bench", "-A", "trust", "--locale=C", "--no-sync"]);
        var megabytes = 128 + (data.Rows * ((2L * data.Dimension) + 1024) >> 20);
        string[] settings =
        [
            "listen_addresses=127.0.0.1", $"port={port}", "unix_socket_directories=", $"shared_buffers={2 * megabytes}MB",
            $"maintenance_work_mem={megabytes}MB", $"max_parallel_maintenance_workers={Environment.ProcessorCount - 1}",
            "max_wal_size=8GB", "checkpoint_timeout=1h", "autovacuum=off", "jit=off", "enable_seqscan=off",
        ];
        var address = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres;SSL Mode=Disable;GSS Encryption Mode=Disable;"
            + "Command Timeout=0;Pooling=false";
        string[] command = [.. AsUser, Path.Combine(programs, "postgres"), "-D", cluster, .. settings.SelectMany(s => new[] { "-c", s })];
        var process = await PeerProcess.StartAsync(folder, "INT", command, async () =>
        {
            await using var connection = new NpgsqlConnection(address);
            await connection.OpenAsync();
            await ExecuteAsync(connection, "CREATE EXTENSION IF NOT EXISTS vector");
        });
        var builder = new NpgsqlDataSourceBuilder(address);
        builder.UseVector();
        var source = builder.Build();
        var connections = await Task.WhenAll(Enumerable.Range(0, IVectorServer.Clients).Select(_ => source.OpenConnectionAsync().AsTask()));
        var version = await ExecuteAsync(connections[0], "SELECT extversion FROM pg_extension WHERE extname = 'vector'");
        return new PgvectorServer(process, source, connections, $"{version}");
    }

    public Task LoadAsync(Dataset data) => LoadAsync(data, null);

    public Task LoadAsync(Documents documents) => LoadAsync(documents.Vectors, documents);

    public async Task<bool> IndexMetadataAsync()
    {
        await ExecuteAsync(connections[0], $"CREATE INDEX ON items ({ValueOf("team")}); CREATE INDEX ON items ({ValueOf("year")}); "
            + $"CREATE INDEX ON items ({ValueOf("source")}); ANALYZE items");
        return true;
    }

    public async Task ReplaceAsync(Documents documents, int file)
    {
        await ExecuteAsync(connections[0], $"DELETE FROM items WHERE {ValueOf("source")} = '{Documents.SourceOf(file)}'");
        await CopyAsync(documents.Vectors, documents, Documents.RowsOf(file));
    }

    public async Task<Func<int, Task<(int Id, string Text)[]>>> PrepareAsync(Documents documents, DocumentFilter filter, string plan)
    {
        // Adding 0 hides the order from the vector index, and forbidding a sort forces that index.
        var (connection, isScan) = (connections[1], plan == "scan");
        await ExecuteAsync(connection, $"SET hnsw.ef_search = {(isScan ? "10" : plan)}; SET hnsw.iterative_scan = relaxed_order; "
            + $"SET enable_sort = {isScan}; SET max_parallel_workers_per_gather = 0; SET plan_cache_mode = force_generic_plan");
        var where = filter.Key is null ? "$2 = 0" : $"{ValueOf(filter.Key)} {(filter.IsRange ? ">=" : "=")} $2";
        var command = new NpgsqlCommand(
            $"SELECT id, text FROM items WHERE {where} ORDER BY (embedding <#> $1){(isScan ? " + 0" : "")} LIMIT {Documents.K}", connection)
        {
            Parameters = { new() { Value = ToHalf(documents.Vectors.Query(0)) }, new() { Value = filter.ConstantOf(0) } },
        };
        await command.PrepareAsync();
        return async query =>
        {
            (command.Parameters[0].Value, command.Parameters[1].Value) = (ToHalf(documents.Vectors.Query(query)), filter.ConstantOf(query));
            await using var reader = await command.ExecuteReaderAsync();
            var hits = new List<(int, string)>();
            while (await reader.ReadAsync())
            {
                hits.Add(((int)reader.GetInt64(0), reader.GetString(1)));
            }

            return [.. hits];
        };
    }

    private static string ValueOf(string key) => key == "source" ? $"(metadata->>'{key}')" : $"((metadata->'{key}')::int)";

    private async Task CopyAsync(Dataset data, Documents? documents, IEnumerable<int> rows)
    {
        await using var copy = await connections[0].BeginBinaryImportAsync("COPY items FROM STDIN (FORMAT BINARY)");
        foreach (var row in rows)
        {
            await copy.StartRowAsync();
            await copy.WriteAsync((long)row, NpgsqlDbType.Bigint);
            await copy.WriteAsync(ToHalf(data.Row(row)));
            if (documents is not null)
            {
                await copy.WriteAsync(JsonSerializer.Serialize(documents.Metadata[row]), NpgsqlDbType.Jsonb);
                await copy.WriteAsync(documents.Texts[row], NpgsqlDbType.Text);
            }
        }

        await copy.CompleteAsync();
    }

    private async Task LoadAsync(Dataset data, Documents? documents)
    {
        // Plain storage keeps the text in its row, so returning it needs neither a TOAST lookup nor decompression.
        var columns = documents is null ? "" : ", metadata jsonb STORAGE PLAIN, text text STORAGE PLAIN";
        await ExecuteAsync(
            connections[0], $"CREATE TABLE items (id bigint PRIMARY KEY, embedding halfvec({data.Dimension}) STORAGE PLAIN{columns})");
        await CopyAsync(data, documents, Enumerable.Range(0, data.Rows));

        await ExecuteAsync(connections[0], "CREATE INDEX ON items USING hnsw (embedding halfvec_ip_ops) "
            + $"WITH (m = {IVectorServer.M}, ef_construction = {IVectorServer.EfConstruction})");
        await ExecuteAsync(connections[0], "VACUUM ANALYZE items");
    }

    public async Task<long> CountAsync() => (long)(await ExecuteAsync(connections[0], "SELECT count(*) FROM items"))!;

    public async Task<VectorSearch> PrepareAsync(Dataset data, int k, int ef, string mode)
    {
        HalfVector[] queries = [.. Enumerable.Range(0, Dataset.Queries).Select(query => ToHalf(data.Query(query)))];
        var commands = await Task.WhenAll(connections.Select(async connection =>
        {
            await ExecuteAsync(connection, $"SET hnsw.ef_search = {ef}");
            var command = new NpgsqlCommand($"SELECT id FROM items ORDER BY embedding <#> $1 LIMIT {k}", connection);
            command.Parameters.Add(new NpgsqlParameter { Value = queries[0] });
            await command.PrepareAsync();
            return command;
        }));
        return async (client, query) =>
        {
            commands[client].Parameters[0].Value = queries[query];
            await using var reader = await commands[client].ExecuteReaderAsync();
            var ids = new List<int>(k);
            while (await reader.ReadAsync())
            {
                ids.Add((int)reader.GetInt64(0));
            }

            return [.. ids];
        };
    }

    public async ValueTask DisposeAsync()
    {
        Array.ForEach(connections, connection => connection.Dispose());
        await source.DisposeAsync();
        await process.DisposeAsync();
    }

    private static HalfVector ToHalf(ReadOnlyMemory<float> vector) => new(Array.ConvertAll(vector.ToArray(), value => (Half)value));

    private static async Task<object?> ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
