using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;

namespace MiniMilvus.Benchmarks.InProcess;

/// <summary>A <c>vec0</c> table, which every search scans. SQLite has its default settings, so each commit is synced.</summary>
internal sealed class SqliteVecStore(SqliteConnection connection) : IEmbeddedStore
{
    public const string Version = "0.1.9";

    public static async Task<IEmbeddedStore> OpenAsync(string folder)
    {
        var connection = new SqliteConnection(
            new SqliteConnectionStringBuilder { DataSource = Path.Combine(folder, "rows.db"), Pooling = false }.ToString());
        connection.Open();
        connection.LoadExtension(await FetchAsync());
        return new SqliteVecStore(connection);
    }

    public static Task<string> FetchAsync() =>
        NpmPackage.FetchAsync($"sqlite-vec-{RuntimeInformation.RuntimeIdentifier}", Version, "vec0.so");

    public Task LoadAsync(float[] rows, int dimension)
    {
        using var create = new SqliteCommand($"CREATE VIRTUAL TABLE vectors USING vec0(vector float[{dimension}])", connection);
        create.ExecuteNonQuery();
        foreach (var batch in Enumerable.Range(0, rows.Length / dimension).Chunk(EmbeddedBenchmark.Batch))
        {
            using var transaction = connection.BeginTransaction();
            using var insert = new SqliteCommand("INSERT INTO vectors(rowid, vector) VALUES ($key, $vector)", connection, transaction);
            var (key, vector) = (insert.Parameters.Add("$key", SqliteType.Integer), insert.Parameters.Add("$vector", SqliteType.Blob));
            foreach (var row in batch)
            {
                (key.Value, vector.Value) = (row, Blob(rows.AsSpan(row * dimension, dimension)));
                insert.ExecuteNonQuery();
            }

            transaction.Commit();
        }

        return Task.CompletedTask;
    }

    public Task<IReadOnlyList<long>> SearchAsync(float[] query)
    {
        using var search = new SqliteCommand($"SELECT rowid FROM vectors WHERE vector MATCH $query AND k = {Dataset.K}", connection);
        search.Parameters.AddWithValue("$query", Blob(query));
        using var hits = search.ExecuteReader();
        var keys = new List<long>();
        while (hits.Read())
        {
            keys.Add(hits.GetInt64(0));
        }

        return Task.FromResult<IReadOnlyList<long>>(keys);
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static byte[] Blob(ReadOnlySpan<float> vector) => MemoryMarshal.AsBytes(vector).ToArray();
}
