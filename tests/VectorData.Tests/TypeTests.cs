using System.Collections;
using System.Linq.Expressions;
using Microsoft.Extensions.AI;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

/// <summary>These tests use dynamic records, so that they can enumerate types.</summary>
[Collection(nameof(Database))]
public sealed class TypeTests(Database db)
{
    /// <summary>Two values of each type, in ascending order.</summary>
    private static readonly Array[] s_values =
    [
        new[] { false, true },
        new[] { sbyte.MinValue, sbyte.MaxValue },
        new[] { byte.MinValue, byte.MaxValue },
        new[] { short.MinValue, short.MaxValue },
        new[] { int.MinValue, int.MaxValue },
        new[] { long.MaxValue - 1, long.MaxValue },
        new[] { 0.1f, float.MaxValue },
        new[] { double.Epsilon, 0.1 },
        new[] { "", "{p0} \"é\" \\ 😀" },
        new[] { new Guid("7fffffff-0000-0000-0000-000000000000"), new Guid("80000000-0000-0000-0000-000000000000") },
        new[] { DateTime.MinValue, new DateTime(2020, 1, 1, 0, 0, 0, DateTimeKind.Local).AddTicks(1) },
        new[] { new DateTimeOffset(2020, 1, 1, 12, 0, 0, TimeSpan.FromHours(9)), new DateTimeOffset(2020, 1, 1, 4, 0, 0, TimeSpan.Zero) },
        new[] { new DateOnly(999, 12, 31), DateOnly.MaxValue },
        new[] { new TimeOnly(9, 0), TimeOnly.MaxValue },
    ];

    private static VectorStoreKeyProperty Key => new("id", typeof(int));

    private static VectorStoreVectorProperty Vector => new("v", typeof(float[]), 2);

    [Fact]
    public async Task Every_data_type_round_trips_alone_nullable_and_in_arrays_and_lists()
    {
        var columns = s_values.SelectMany(Forms).ToList();
        var rows = await CreateAsync(columns);

        foreach (var (id, row) in (await rows.GetAsync([0, 1]).ToListAsync()).Index())
        {
            Assert.All(columns, c => Assert.Equal(c.Values[id], row[c.Name]));
            Assert.All(columns, c => Assert.Equal(c.Values[id]?.GetType(), row[c.Name]?.GetType()));
        }

        Assert.Equal(2, await rows.GetAsync([0, 1]).CountAsync());
    }

    [Fact]
    public async Task Every_data_type_can_be_filtered_and_sorted()
    {
        var columns = s_values.Select(values => Forms(values).First()).ToList();
        var rows = await CreateAsync(columns);

        foreach (var (name, type, values) in columns)
        {
            Expression<Func<Row, object?>> get = r => r[name];
            var (field, high) = (Expression.Convert(get.Body, type), Expression.Constant(values[1]));
            Assert.Equal([1], await IdsAsync(Expression.Equal(field, high)));
            Assert.Equal([0], await IdsAsync(
                type == typeof(bool) || type == typeof(string) ? Expression.NotEqual(field, high) : Expression.LessThan(field, high)));
            Assert.Equal(1, (await rows.GetAsync(r => true, 1, new() { OrderBy = o => o.Descending(get) }).SingleAsync())["id"]);

            ValueTask<List<int>> IdsAsync(Expression test) =>
                rows.GetAsync(Expression.Lambda<Func<Row, bool>>(test, get.Parameters), 5).Select(r => (int)r["id"]!).ToListAsync();
        }
    }

    [Fact]
    public async Task Arrays_and_lists_of_every_type_are_compared_by_their_elements()
    {
        var columns = s_values.SelectMany(values => Forms(values).Skip(2)).ToList();
        var rows = await CreateAsync(columns);

        foreach (var (name, _, values) in columns)
        {
            var reversed = ((IList)values[1]!).Cast<object>().Reverse().ToList();
            Assert.Equal(0, (await rows.GetAsync(r => r[name] == values[0], 5).SingleAsync())["id"]);
            Assert.Equal(1, (await rows.GetAsync(r => r[name] == values[1], 5).SingleAsync())["id"]);
            Assert.Equal(0, (await rows.GetAsync(r => values[1] != r[name], 5).SingleAsync())["id"]);
            Assert.Empty(await rows.GetAsync(r => r[name] == reversed, 5).ToListAsync());
        }
    }

    [Fact]
    public async Task Every_vector_type_is_stored_and_searched()
    {
        float[] floats = [0.5f, 2];
        Half[] halves = [(Half)0.5f, (Half)2];
        object[] vectors =
        [
            floats, new ReadOnlyMemory<float>(floats), new Embedding<float>(floats),
            halves, new ReadOnlyMemory<Half>(halves), new Embedding<Half>(halves),
        ];
        var fields = vectors.Select((vector, i) => (Name: $"v{i}", Vector: vector)).ToList();
        var rows = await db.CreateDynamicAsync([Key, .. fields.Select(f => new VectorStoreVectorProperty(f.Name, f.Vector.GetType(), 2))]);
        await rows.UpsertAsync(new Row(fields.ToDictionary(f => f.Name, f => (object?)f.Vector)) { ["id"] = 1 });

        foreach (var (name, vector) in fields)
        {
            var hit = await rows.SearchAsync(vector, 1, new() { VectorProperty = r => r[name], IncludeVectors = true }).SingleAsync();
            Assert.Equal(1, hit.Score!.Value, 0.001);
            Assert.IsType(vector.GetType(), hit.Record[name]);
            Assert.Equal(Elements(vector), Elements(hit.Record[name]!));
        }

        await rows.SearchAsync(floats, 1).ThrowsAsync<InvalidOperationException>();

        static IEnumerable Elements(object vector) => vector switch
        {
            Embedding<float> e => e.Vector.ToArray(),
            Embedding<Half> e => e.Vector.ToArray(),
            ReadOnlyMemory<float> m => m.ToArray(),
            ReadOnlyMemory<Half> m => m.ToArray(),
            _ => (Array)vector,
        };
    }

    [Fact]
    public async Task Dynamic_record_with_a_missing_or_mistyped_value_is_rejected()
    {
        var rows = await db.CreateDynamicAsync(
            Key, Vector, new VectorStoreDataProperty("n", typeof(int)), new VectorStoreDataProperty("tags", typeof(string[])));
        var row = new Row { ["id"] = 1, ["v"] = Note.Origin };

        var missing = await Assert.ThrowsAsync<ArgumentException>(() => rows.UpsertAsync(row));
        Assert.Equal("Property 'n': expected a value of type Int32, found null.", missing.Message);
        await Assert.ThrowsAsync<InvalidCastException>(() => rows.UpsertAsync(new Row(row) { ["n"] = "1" }));
        await Assert.ThrowsAsync<ArgumentException>(() => rows.UpsertAsync(new Row(row) { ["n"] = 1, ["tags"] = new string[1] }));
        await Assert.ThrowsAsync<ArgumentException>(() => rows.GetAsync("1"));
        await rows.GetAsync(r => (long)r["n"]! == 1, 1).ThrowsAsync<InvalidCastException>();
        await rows.GetAsync(r => r["n == 1 or id"] == null, 1).ThrowsAsync<InvalidOperationException>();
    }

    [Fact]
    public void Unsupported_model_is_rejected_before_any_request()
    {
        (string, VectorStoreProperty[])[] models =
        [
            ("found Double", [new VectorStoreKeyProperty("id", typeof(double)), Vector]),
            ("auto-generation", [new VectorStoreKeyProperty("id", typeof(long)) { IsAutoGenerated = true }, Vector]),
            ("'Decimal'", [Key, Vector, new VectorStoreDataProperty("n", typeof(decimal))]),
            ("'n'", [Key, Vector, new VectorStoreDataProperty("n", typeof(int?[]))]),
            ("found Int32", [Key, Vector, new VectorStoreDataProperty("n", typeof(int)) { IsFullTextIndexed = true }]),
            ("found Manhattan", [Key, new VectorStoreVectorProperty("v", typeof(float[]), 2) { DistanceFunction = "ManhattanDistance" }]),
            ("found QuantizedFlat", [Key, new VectorStoreVectorProperty("v", typeof(float[]), 2) { IndexKind = IndexKind.QuantizedFlat }]),
        ];
        foreach (var (message, properties) in models)
        {
            var error = Assert.Throws<NotSupportedException>(() => db.Store.GetDynamicCollection("a", new() { Properties = properties }));
            Assert.Contains(message, error.Message);
        }

        Assert.Throws<ArgumentException>(() => db.Store.GetCollection<object, Row>("a"));
        Assert.Throws<InvalidOperationException>(() => db.Store.GetCollection<string, Note>("a"));
    }

    private static IEnumerable<Column> Forms(Array values)
    {
        var type = values.GetType().GetElementType()!;
        var list = typeof(List<>).MakeGenericType(type);
        var nullable = type.IsValueType ? typeof(Nullable<>).MakeGenericType(type) : type;
        yield return new($"{type.Name}_value", type, [values.GetValue(0), values.GetValue(1)]);
        yield return new($"{type.Name}_nullable", nullable, [null, values.GetValue(1)]);
        yield return new($"{type.Name}_array", values.GetType(), [null, values]);
        yield return new($"{type.Name}_list", list, [Activator.CreateInstance(list), Activator.CreateInstance(list, [values])]);
    }

    private async Task<MilvusDynamicCollection> CreateAsync(List<Column> columns)
    {
        var rows = await db.CreateDynamicAsync(
            [Key, Vector, .. columns.Select(c => new VectorStoreDataProperty(c.Name, c.Type) { IsIndexed = c.Type == typeof(string[]) })]);
        await rows.UpsertAsync(Enumerable.Range(0, 2).Select(
            id => new Row(columns.ToDictionary(c => c.Name, c => c.Values[id])) { ["id"] = id, ["v"] = Note.Origin }));
        return rows;
    }

    private sealed record Column(string Name, Type Type, object?[] Values);
}
