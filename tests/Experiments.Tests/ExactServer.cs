using System.Numerics.Tensors;

namespace MiniMilvus.Experiments.Tests;

/// <summary>An engine in memory that searches exhaustively, with one fault. Faults spare the first write to a table.</summary>
internal class ExactServer(string fault = "none") : Target(folder: null)
{
    private readonly Dictionary<Table, List<Row>> _tables = [];

    public Func<ExactServer, Table, Task> OnKill { get; init; } = (_, _) => Task.CompletedTask;

    public static RunSettings RunOf(Func<Target> create, string output) => new()
    {
        Backends = ["fake"],
        Targets = new Dictionary<string, TargetSpec> { ["fake"] = new("fake", (_, _) => create()) },
        Output = output,
    };

    public override Task KillAsync() => OnKill(this, _tables.Keys.Single());

    public override Task CreateAsync(Table table, CancellationToken ct) => Task.FromResult(_tables[table] = []);

    public override Task DropAsync(Table table, CancellationToken ct) => Task.FromResult(_tables.Remove(table));

    public override Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct) =>
        Use(table, rows =>
        {
            var active = rows.Count == 0 ? "none" : fault;
            if (active != (mayExist ? "loses updates" : "loses inserts"))
            {
                rows.RemoveAll(row => mayExist && keys.Contains(row.Key));
                var added = keys.Zip(vectors, (key, vector) => new Row(key, vector)
                {
                    SearchesToMiss = active == "hides rows" ? int.MaxValue : active is "delays its index" or "delays rows" ? 1 : 0,
                    LookupsToMiss = active == "delays rows" ? 1 : 0,
                });
                rows.AddRange(active == "duplicates rows" ? [.. added, .. added] : added);
            }

            return 0UL;
        });

    public override Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct) => Use(table, rows =>
    {
        rows.ForEach(row => row.IsDeleted |= fault != "loses deletes" && keys.Contains(row.Key));
        return (ulong)rows.RemoveAll(row => row.IsDeleted && fault != "searches deleted rows");
    });

    public override Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct) =>
        Use<IReadOnlyList<long>>(table, rows => fault == "answers nothing" ? [] :
        [
            .. rows.Where(row => (row.Vector.SequenceEqual(query) ? row.SearchesToMiss-- : row.SearchesToMiss) <= 0)
                .OrderBy(row => TensorPrimitives.Distance(row.Vector, query)).Take(options.Limit).Select(row => row.Key),
        ]);

    /// <summary>Only the lookup of a single row is delayed, so the final audit cannot see that fault.</summary>
    public override Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct) =>
        Use(table, rows => rows.Where(row => !row.IsDeleted && keys.Contains(row.Key) && (keys.Length > 1 || row.LookupsToMiss-- <= 0))
            .DistinctBy(row => row.Key).ToDictionary(row => row.Key, row => withVectors ? row.Vector : []));

    public override Task<long> CountAsync(Table table, CancellationToken ct) => Use(table, rows => rows.LongCount(row => !row.IsDeleted));

    protected override Task<string[]> PrepareAsync(string folder, CancellationToken ct) => throw new NotSupportedException();

    protected override Task ConnectAsync(CancellationToken ct) => Task.FromResult(Configuration = "in memory only");

    private Task<T> Use<T>(Table table, Func<List<Row>, T> use)
    {
        lock (_tables)
        {
            return Task.FromResult(use(_tables[table]));
        }
    }

    private sealed record Row(long Key, float[] Vector)
    {
        public int SearchesToMiss { get; set; }

        public int LookupsToMiss { get; set; }

        public bool IsDeleted { get; set; }
    }
}
