using System.Collections.Concurrent;
using MiniMilvus.Client;
using MiniMilvus.Launcher;
using Npgsql;
using Pgvector;

namespace MiniMilvus.Experiments;

/// <summary>
/// PostgreSQL with pgvector, set up as its README recommends: half-precision vectors, binary COPY, and an index that is built afterwards,
/// in memory and in parallel.
/// </summary>
/// <param name="settings">NAME=VALUE. Commits are synced by default.</param>
internal sealed class PgvectorTarget(string folder, params string[] settings) : Target(folder)
{
    /// <summary>The hnsw.ef_search of each connection, by its process ID.</summary>
    private readonly ConcurrentDictionary<int, int> _efs = [];
    private readonly int _port = ReservedPorts.Take();
    private NpgsqlDataSource? _writers, _readers;
    private PgvectorTarget? _standby, _primary;
    private string? _programs;

    /// <summary>Whether reads go to a hot standby with streaming replication. Faults hit the primary.</summary>
    public bool HasStandby { get; init; }

    /// <summary>Whether a commit waits until the standby has applied it, which corresponds to Strong reads.</summary>
    public bool WaitsForStandby { get; init; }

    /// <summary>Whether the index has pgvector's own parameters, unless <c>--index</c> is given.</summary>
    public bool PrefersDefaultIndex { get; init; }

    public NpgsqlDataSource Readers => (_standby ?? this)._readers!;

    public override bool MayLag => HasStandby && !WaitsForStandby;

    public override double VectorError => 0.002;

    /// <summary>A signal reaches only the postmaster, which serves no queries.</summary>
    public override bool CanFreeze => false;

    /// <summary>PostgreSQL does not run as root.</summary>
    private static string[] AsUser =>
        Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups"] : [];

    private bool HasDefaultIndex => PrefersDefaultIndex && !Run.Given.Contains("--index");

    private string Address => $"Host=127.0.0.1;Port={_port};Username=lab;Database=postgres;SSL Mode=Disable;GSS Encryption Mode=Disable;"
        + $"Timeout={RequestSecondsMax};Command Timeout=0;Maximum Pool Size=16;Max Auto Prepare=20;No Reset On Close=true";

    /// <returns>The directory of the PostgreSQL programs.</returns>
    public static async Task<string> FindAsync()
    {
        var paths = (await RunToolAsync(TargetSpec.Find("pg_config", "postgresql pgvector"), "--bindir", "--sharedir")).Split('\n');
        return File.Exists(Path.Combine(paths[1], "extension", "vector.control"))
            ? paths[0]
            : throw TargetSpec.Missing("PostgreSQL with pgvector", "postgresql pgvector");
    }

    public static HalfVector ToHalf(float[] vector) => new(Array.ConvertAll(vector, value => (Half)value));

    public override async Task OpenAsync(CancellationToken ct)
    {
        await base.OpenAsync(ct);
        if (HasStandby && _standby is null)
        {
            // By default, a standby would keep a restarted primary waiting for up to five seconds.
            string[] standbySettings = [.. settings, "wal_retrieve_retry_interval=100ms"];
            _standby = new(Directory.CreateDirectory($"{Folder}-standby").FullName, standbySettings) { _primary = this };
            await _standby.OpenAsync(ct);
            foreach (var setting in WaitsForStandby ? ["synchronous_standby_names='*'", "synchronous_commit=remote_apply"] : (string[])[])
            {
                await QueryAsync(_writers!, $"ALTER SYSTEM SET {setting}", [], ct);
                await QueryAsync(_writers!, "SELECT pg_reload_conf()", [], ct);
            }
        }
    }

    public override Task CreateAsync(Table table, CancellationToken ct) => DefineAsync(
        $"CREATE TABLE {table.Name} (id bigint PRIMARY KEY, embedding halfvec({table.Dimension}) STORAGE PLAIN); {IndexOf(table)}", ct);

    public override Task LoadAsync(Table table, int rows, Func<long, float[]> vectorOf, CancellationToken ct) =>
        LoadAsync(table, Keys(0, rows).Select(key => new object[] { key, ToHalf(vectorOf(key)) }), ct);

    public async Task LoadAsync(Table table, IEnumerable<object[]> rows, CancellationToken ct)
    {
        await DefineAsync($"DROP INDEX {table.Name}_hnsw", ct);
        await CopyAsync(table, rows, ct);
        await DefineAsync(IndexOf(table), ct);
        await DefineAsync($"VACUUM ANALYZE {table.Name}", ct);
    }

    public async Task CopyAsync(Table table, IEnumerable<object[]> rows, CancellationToken ct)
    {
        await using var connection = await _writers!.OpenConnectionAsync(ct);
        await using var copy = await connection.BeginBinaryImportAsync($"COPY {table.Name} FROM STDIN (FORMAT BINARY)", ct);
        foreach (var row in rows)
        {
            await copy.WriteRowAsync(ct, row);
        }

        await copy.CompleteAsync(ct);
    }

    /// <summary>Runs a statement, and waits until the standby has replayed it.</summary>
    public async Task DefineAsync(string sql, CancellationToken ct)
    {
        await QueryAsync(_writers!, sql, [], ct);
        await CatchUpAsync(ct);
    }

    public override Task CheckpointAsync(CancellationToken ct) => DefineAsync("CHECKPOINT", ct);

    public override async Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
    {
        var conflict = mayExist ? "ON CONFLICT (id) DO UPDATE SET embedding = excluded.embedding" : "";
        await QueryAsync(
            _writers!, $"INSERT INTO {table.Name} SELECT * FROM unnest($1, $2) {conflict}", [keys, Array.ConvertAll(vectors, ToHalf)], ct);
        return 0;
    }

    public override async Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct)
    {
        await QueryAsync(_writers!, $"DELETE FROM {table.Name} WHERE id = ANY($1)", [keys], ct);
        return 0;
    }

    public override async Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct)
    {
        await using var connection = await Readers.OpenConnectionAsync(ct);
        if (_efs.GetValueOrDefault(connection.ProcessID) != options.Ef)
        {
            await QueryAsync(connection, $"SET hnsw.ef_search = {options.Ef}", [], ct);
            _efs[connection.ProcessID] = options.Ef;
        }

        var distance = table.Metric == SimilarityMetricType.L2 ? "<->" : "<#>";
        var sql = $"SELECT id FROM {table.Name} ORDER BY embedding {distance} $1 LIMIT {options.Limit}";
        return (await QueryAsync(connection, sql, [ToHalf(query)], ct)).ConvertAll(row => (long)row[0]);
    }

    public override async Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct)
    {
        await CatchUpAsync(ct);
        return (await QueryAsync(Readers, $"SELECT id, embedding::real[] FROM {table.Name} WHERE id = ANY($1)", [keys], ct))
            .ToDictionary(row => (long)row[0], row => (float[])row[1]);
    }

    public override async Task<long> CountAsync(Table table, CancellationToken ct) =>
        (long)(await QueryAsync(_writers!, $"SELECT count(*) FROM {table.Name}", [], ct))[0][0];

    public override Task DropAsync(Table table, CancellationToken ct) => DefineAsync($"DROP TABLE IF EXISTS {table.Name}", ct);

    public override async ValueTask DisposeAsync()
    {
        _writers?.Dispose();
        _readers?.Dispose();
        await (_standby?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (IsRunning && Usage is not null)
        {
            await RunToolAsync([.. AsUser, $"{_programs}/pg_ctl", "stop", "-m", "immediate", "-D", Folder!]); // Frees its shared memory.
        }

        await base.DisposeAsync();
    }

    public static async Task<List<object[]>> QueryAsync(NpgsqlConnection connection, string sql, object[] values, CancellationToken ct)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        Array.ForEach(values, value => command.Parameters.Add(new() { Value = value }));
        await using var reader = await command.ExecuteReaderAsync(ct);
        var rows = new List<object[]>();
        while (await reader.ReadAsync(ct))
        {
            rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)]);
        }

        await reader.CloseAsync(); // Waits for the commit. Disposal would hide a broken connection.
        return rows;
    }

    protected override async Task<string[]> PrepareAsync(string folder, CancellationToken ct)
    {
        if (_programs is null)
        {
            _programs = await FindAsync();
            await RunToolAsync("chmod", "700", folder);
            await (AsUser is [] ? Task.CompletedTask : RunToolAsync("chown", "nobody", folder));
            string[] create = _primary is null
                ? [$"{_programs}/initdb", "-A", "trust", "--locale=C", "-E", "UTF8"]
                : [$"{_programs}/pg_basebackup", "-h", "127.0.0.1", "-p", $"{_primary._port}", "-R", "-c", "fast", "-C", "-S", "standby"];
            await RunToolAsync([.. AsUser, .. create, "-D", folder, "-U", "lab", "--no-sync"]);
        }

        string[] all = ["listen_addresses=127.0.0.1", $"port={_port}", "unix_socket_directories=", .. settings];
        return [.. AsUser, $"{_programs}/postgres", "-D", folder, .. all.SelectMany(setting => new[] { "-c", setting })];
    }

    protected override async Task ConnectAsync(CancellationToken ct)
    {
        await using var connection = new NpgsqlConnection($"{Address};Pooling=false");
        await connection.OpenAsync(ct);
        var create = _primary is null ? "CREATE EXTENSION IF NOT EXISTS vector;" : "";
        var version = await QueryAsync(connection, $"{create} SELECT extversion FROM pg_extension WHERE extname = 'vector'", [], ct);
        Name = $"pgvector {version[0][0]}";
        Configuration = $"PostgreSQL {connection.PostgreSqlVersion.Major}, float16; syncs every commit; {string.Join(", ", settings)}"
            + (HasDefaultIndex ? "; its default index (m 16, ef_construction 64)" : "")
            + (!HasStandby ? "" : $"; reads from {(WaitsForStandby ? "a synchronous (remote_apply)" : "an asynchronous")} hot standby");
        var builder = new NpgsqlDataSourceBuilder(Address);
        builder.UseVector();
        (_writers ??= builder.Build()).Clear();
        (_readers ??= builder.Build()).Clear();
    }

    /// <summary>Vectors for the cosine metric have unit length, for which pgvector recommends the inner product.</summary>
    private string IndexOf(Table table) => $"CREATE INDEX {table.Name}_hnsw ON {table.Name} USING hnsw "
        + $"(embedding halfvec_{(table.Metric == SimilarityMetricType.L2 ? "l2" : "ip")}_ops) "
        + (HasDefaultIndex ? ""
            : $"WITH (m = {table.Index.Parameters["M"]}, ef_construction = {table.Index.Parameters["efConstruction"]})");

    private static async Task<List<object[]>> QueryAsync(NpgsqlDataSource source, string sql, object[] values, CancellationToken ct)
    {
        await using var connection = await source.OpenConnectionAsync(ct);
        return await QueryAsync(connection, sql, values, ct);
    }

    private async Task CatchUpAsync(CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(TimeLimit);
        var position = HasStandby ? (await QueryAsync(_writers!, "SELECT pg_current_wal_flush_lsn()::text", [], ct))[0] : [];
        while (HasStandby && await QueryAsync(Readers, "SELECT pg_last_wal_replay_lsn() >= $1::pg_lsn", position, ct) is not [[true]])
        {
            await Task.Delay(PollInterval, timeout.Token);
        }
    }
}
