using System.Collections.Concurrent;
using System.Numerics.Tensors;
using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>What reading all rows found. A write that was not acknowledged may have taken effect or not.</summary>
/// <param name="Changed">Rows with an obsolete or unknown vector.</param>
internal sealed record RowCheck(
    long Acknowledged, long Found, long Missing, long Duplicated, long Changed, long Unacknowledged, long Resurrected = 0,
    long? FirstWrongKey = null)
{
    public bool IsCorrect => Missing == 0 && Duplicated == 0 && Changed == 0 && Resurrected == 0;

    public override string ToString() =>
        $"of {Acknowledged:N0} acknowledged rows, {Missing:N0} are missing, {Duplicated:N0} duplicated and {Changed:N0} changed"
        + (Resurrected > 0 ? $"; {Resurrected:N0} deleted rows are present" : "")
        + (FirstWrongKey is null ? "" : $"; the first wrong key is {FirstWrongKey}");
}

/// <summary>A collection on any target, with keys from 0. A row's vector follows from its key and version in the ledger.</summary>
internal sealed class TestCollection(Target target, IVectors vectors) : IAsyncDisposable
{
    private const int PageFloats = 640_000, KeyBits = 26;

    private long _nextKey;
    private int _indexMisses;

    public Target Target => target;

    public IVectors Vectors => vectors;

    public Table Table { get; } = new(vectors.Of(0).Length, vectors.Metric, target.Run.Index);

    public Ledger Ledger { get; } = new();

    /// <summary>The searches that <see cref="Scorer"/> judges.</summary>
    public ConcurrentQueue<Search> Searches { get; } = new();

    /// <summary>Sends a write. Its argument is told whether an earlier attempt may have taken effect.</summary>
    public Func<Func<bool, Task>, Task> Retry { get; set; } = send => send(false);

    /// <summary>How often <see cref="FindsAsync"/> needed the lookup.</summary>
    public int IndexMisses => _indexMisses;

    /// <summary>The collection on the connection that writes. Like <see cref="Reader"/>, it needs a <see cref="Server"/>.</summary>
    public MilvusCollection Writer => ((Server)target).Writer.GetCollection(Table.Name);

    public MilvusCollection Reader => ((Server)target).Reader.GetCollection(Table.Name);

    private int PageRows => Math.Min(5_000, PageFloats / Table.Dimension);

    /// <summary>Creates a collection with the run's vectors and index, and inserts <paramref name="rows"/> rows.</summary>
    public static async Task<TestCollection> CreateAsync(Target server, int seed, int rows, CancellationToken ct, IVectors? vectors = null)
    {
        var collection = new TestCollection(server, vectors ?? server.Run.VectorsOf(seed));
        try
        {
            await server.CreateAsync(collection.Table, ct);
            await Target.InBatchesAsync(0, rows, collection.PageRows, inFlight: 4, page => collection.InsertAsync(page.Length, ct));
            return collection;
        }
        catch
        {
            await collection.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc cref="Target.LoadAsync"/>
    public async Task LoadAsync(int rows, CancellationToken ct)
    {
        var write = new Write(Clock.Real.Now);
        Array.ForEach(Target.Keys(0, _nextKey = rows), key => Ledger.Begin(key, write, _ => key));
        await target.LoadAsync(Table, rows, key => vectors.Of(key), ct);
        write.Acknowledged = Clock.Real.Now;
    }

    /// <summary>Inserts rows with the next keys. Returns the first key and the timestamp of the write.</summary>
    public async Task<(long Key, ulong Timestamp)> InsertAsync(int count, CancellationToken ct)
    {
        var first = Interlocked.Add(ref _nextKey, count) - count;
        return (first, await UpsertAsync(first, count, ct));
    }

    /// <summary>Gives rows their next vectors.</summary>
    public Task<ulong> UpsertAsync(long first, int count, CancellationToken ct) =>
        WriteAsync(Target.Keys(first, count), (i, version) => first + i + ((version - 1L) << KeyBits), ct);

    public Task<ulong> DeleteAsync(long[] keys, CancellationToken ct) => WriteAsync(keys, (_, _) => null, ct);

    /// <param name="rowOf">Chooses a vector, from the position of a key and its new version. Null for a delete.</param>
    public async Task<ulong> WriteAsync(long[] keys, Func<int, int, long?> rowOf, CancellationToken ct)
    {
        var (write, timestamp) = (new Write(Clock.Real.Now), 0UL);
        var versions = keys.Select((key, i) => Ledger.Begin(key, write, version => rowOf(i, version))).ToArray();
        await Retry(async isRetry => timestamp = await (versions[0].Row is null
            ? target.DeleteAsync(Table, keys, ct)
            : target.WriteAsync(Table, keys, Array.ConvertAll(versions, v => vectors.Of(v.Row!.Value)),
                mayExist: isRetry || versions.Any(v => v.Previous is not null), ct)));
        write.Acknowledged = Clock.Real.Now;
        return timestamp;
    }

    /// <summary>An ordinary search for the last vector that a key had.</summary>
    public Task<IReadOnlyList<long>> SearchNearAsync(long key, ConsistencyLevel level, ulong writtenAt, CancellationToken ct)
    {
        var version = Ledger.Latest.GetValueOrDefault(key);
        var query = vectors.Of(version?.Row ?? version?.Previous?.Row ?? key);
        return target.SearchAsync(Table, query, new(Table.Index.Ef, Level: level, WrittenAt: writtenAt), ct);
    }

    /// <summary>Searches for one row. An approximate index may miss it, so at a level that waits, a lookup has the last word.</summary>
    public async Task<bool> FindsAsync(long key, ConsistencyLevel level, ulong writtenAt, CancellationToken ct)
    {
        var hits = await SearchNearAsync(key, level, writtenAt, ct);
        if (hits.Contains(key) || level is not (ConsistencyLevel.Strong or ConsistencyLevel.Session) || (hits is [] && !target.MayLag))
        {
            return hits.Contains(key);
        }

        Interlocked.Increment(ref _indexMisses);
        return await HoldsAsync(key, ct);
    }

    /// <summary>Whether a lookup returns a current version of the row.</summary>
    public async Task<bool> HoldsAsync(long key, CancellationToken ct) => Clock.Real.Now is var sent
        && (await target.ReadAsync(Table, [key], withVectors: true, ct)).TryGetValue(key, out var vector) && IsCurrent(key, vector, sent);

    public async Task<IReadOnlyList<long>> SearchAsync(
        ReadOnlyMemory<float> query, int limit, SearchParameters parameters, CancellationToken ct) =>
        (await Reader.SearchAsync("vector", [query], Table.Metric, limit, parameters, ct)).Ids.LongIds ?? [];

    /// <summary>Runs one of the queries, and adds it to <see cref="Searches"/>.</summary>
    public async Task<bool> SearchAsync(int step, int query, double due, CancellationToken ct, SearchOptions? options = null)
    {
        var sent = Clock.Real.Now;
        var keys = await target.SearchAsync(Table, vectors.Query(query), options ?? new(Table.Index.Ef), ct);
        Searches.Enqueue(new(step, query, due, sent, Clock.Real.Now, keys));
        return true;
    }

    /// <summary>Reads every row and compares it with the ledger. No write may be in progress.</summary>
    public async Task<RowCheck> CheckAsync(CancellationToken ct)
    {
        const double After = double.MaxValue;
        long acknowledged = 0, found = 0, missing = 0, changed = 0, resurrected = 0;
        long? first = null;
        foreach (var page in Target.Keys(0, Ledger.Latest.Keys.DefaultIfEmpty(-1).Max() + 1).Chunk(PageRows))
        {
            var rows = await target.ReadAsync(Table, page, page.Any(key => Ledger.Latest.GetValueOrDefault(key)?.Number > 1), ct);
            foreach (var key in page)
            {
                var (visible, vector) = (Ledger.Visible(key, After).ToList(), rows.GetValueOrDefault(key));
                var (isRequired, isForbidden) = (!visible.Contains(null), visible.TrueForAll(row => row is null));
                acknowledged += isRequired ? 1 : 0;
                missing += isRequired && vector is null ? 1 : 0;
                resurrected += isForbidden && vector is not null ? 1 : 0;
                changed += !isForbidden && vector is [_, ..] && !IsCurrent(key, vector, After) ? 1 : 0;
                first ??= missing + resurrected + changed > 0 ? key : null;
            }

            found += rows.Count;
        }

        // A lookup returns each key once, however many rows have it. Only the count reveals duplicates.
        var duplicated = await target.CountAsync(Table, ct) - found;
        return new(acknowledged, found, missing, duplicated, changed, found - resurrected - acknowledged + missing, resurrected, first);
    }

    /// <summary>Drops the collection, also after Ctrl-C: the server may be someone else's.</summary>
    public async ValueTask DisposeAsync()
    {
        if (target.IsRunning)
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            await target.DropAsync(Table, timeout.Token);
        }
    }

    private bool IsCurrent(long key, float[] vector, double sent) => Ledger.Visible(key, sent).OfType<long>()
        .Any(row => TensorPrimitives.Distance(vector, vectors.Of(row)) <= target.VectorError * TensorPrimitives.Norm(vector));
}
