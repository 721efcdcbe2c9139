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
    : IVectorServer
{
    private const string Install =
        "Install it with 'micromamba create -p DIR -c conda-forge postgresql pgvector' and put DIR/bin first on the PATH.";

    public string Name => $"pgvector {version}";

    public string Configuration { get; } =
        $"PostgreSQL {connections[0].PostgreSqlVersion.Major}, float16; every commit is synced; prepared statements with binary vectors";

    public int ProcessId => process.Id;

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

    public async Task LoadAsync(Dataset data)
    {
        await ExecuteAsync(
            connections[0], $"CREATE TABLE items (id bigint PRIMARY KEY, embedding halfvec({data.Dimension}) STORAGE PLAIN)");
        await using (var copy = await connections[0].BeginBinaryImportAsync("COPY items FROM STDIN (FORMAT BINARY)"))
        {
            for (var row = 0; row < data.Rows; row++)
            {
                await copy.StartRowAsync();
                await copy.WriteAsync((long)row, NpgsqlDbType.Bigint);
                await copy.WriteAsync(ToHalf(data.Row(row)));
            }

            await copy.CompleteAsync();
        }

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
