using System.Numerics;
using static MiniMilvus.Client.Tests.RealServer;

namespace MiniMilvus.Client.Tests;

/// <summary>Every kind of column is written to the real server and read back.</summary>
[Collection(nameof(RealServer))]
public sealed class ColumnTests(RealServer server)
{
    private static readonly QueryParameters s_all = new() { OutputFields = { "*" } };

    [Fact]
    public async Task Arrays_of_every_element_type_keep_values_and_distinguish_null_from_empty()
    {
        var collection = await server.CreateAsync(
            FieldSchema.CreateArray<bool>("Boolean", 2, nullable: true), FieldSchema.CreateArray<sbyte>("SByte", 2, nullable: true),
            FieldSchema.CreateArray<short>("Int16", 2, nullable: true), FieldSchema.CreateArray<int>("Int32", 2, nullable: true),
            FieldSchema.CreateArray<long>("Int64", 2, nullable: true), FieldSchema.CreateArray<float>("Single", 2, nullable: true),
            FieldSchema.CreateArray<double>("Double", 2, nullable: true), FieldSchema.CreateVarcharArray("String", 2, 9, nullable: true));
        var checks = new List<Action<IReadOnlyList<FieldData>>>();
        await collection.InsertAsync(
        [
            .. Rows(1, 2, 3), Arrays(true, false), Arrays(sbyte.MinValue, sbyte.MaxValue), Arrays(short.MinValue, short.MaxValue),
            Arrays(int.MinValue, 7), Arrays(long.MinValue, long.MaxValue), Arrays(0.1f, -2f), Arrays(0.1, 1e300), Arrays("grün \"", ""),
        ]);

        var read = await collection.QueryAsync("id > 0", s_all);
        Assert.All(checks, check => check(read));
        await collection.UpsertAsync(read);
        var hits = await collection.SearchAsync<float>(
            "vector", [new float[2]], SimilarityMetricType.L2, 3, new SearchParameters { OutputFields = { "*" } });
        Assert.All(checks, check => check(hits.FieldsData));
        Assert.Empty((await collection.QueryAsync("id < 0", s_all)).Column<IReadOnlyList<string>>("String").Data);

        FieldData Arrays<T>(params T[] values)
        {
            IReadOnlyList<T>?[] rows = [null, values, []];
            checks.Add(columns => Assert.Equal(rows, columns.Column<IReadOnlyList<T>?>(typeof(T).Name).Data));
            return FieldData.CreateArray(typeof(T).Name, rows);
        }
    }

    [Fact]
    public async Task Null_array_element_is_rejected_with_its_column_and_row()
    {
        var error = await Assert.ThrowsAsync<ArgumentException>(() => server.Client.GetCollection("unused").InsertAsync(
            [FieldData.CreateArray<string?>("tags", [null, ["a", null]])]));
        Assert.Contains("tags, row 1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nulls_of_every_scalar_type_are_written_and_read()
    {
        var collection = await server.CreateAsync(
            FieldSchema.Create<bool?>("Boolean"), FieldSchema.Create<sbyte?>("SByte"), FieldSchema.Create<short?>("Int16"),
            FieldSchema.Create<int?>("Int32"), FieldSchema.Create<long?>("Int64"), FieldSchema.Create<float?>("Single"),
            FieldSchema.Create<double?>("Double"), FieldSchema.CreateVarchar("text", 9, nullable: true),
            FieldSchema.CreateJson("json", nullable: true));
        var checks = new List<Action<IReadOnlyList<FieldData>>>();
        await collection.InsertAsync(
        [
            .. Rows(1, 2, 3), Values(true), Values<sbyte>(-8), Values<short>(-16), Values(32), Values(64L), Values(0.5f), Values(0.25),
            FieldData.CreateVarChar("text", [null, "a", ""]), FieldData.CreateJson("json", [null, "[1]", "{}"]),
        ]);

        var read = await collection.QueryAsync("id > 0", s_all);
        Assert.All(checks, check => check(read));
        Assert.All(read.ExceptBy(["id", "vector"], c => c.FieldName), c => Assert.Equal([true, false, false], [.. NullFlags(c)]));
        Assert.Equal([0, 32, 0], read.Column<int>("Int32").Data);
        Assert.Equal(["", "a", ""], read.Column<string>("text").Data);
        Assert.Throws<InvalidOperationException>(() => read.Column<long?>("Int32"));

        FieldData Values<T>(T value)
            where T : struct
        {
            T?[] rows = [null, value, default(T)];
            checks.Add(columns => Assert.Equal(rows, columns.Column<T?>(typeof(T).Name).Data));
            return FieldData.Create(typeof(T).Name, rows);
        }
    }

    [Fact]
    public async Task Default_values_replace_nulls_and_omitted_columns_and_are_described()
    {
        FieldSchema[] fields =
        [
            FieldSchema.Create<bool>("b", defaultValue: false), FieldSchema.Create<sbyte>("i8", defaultValue: -8),
            FieldSchema.Create<short>("i16", defaultValue: 16), FieldSchema.Create<int>("i32", defaultValue: 32),
            FieldSchema.Create<long>("i64", defaultValue: 64), FieldSchema.Create<float>("f", defaultValue: 0.1f),
            FieldSchema.Create<double>("d", defaultValue: 0.2), FieldSchema.CreateVarchar("text", 9, defaultValue: "none"),
            FieldSchema.CreateGeometry("place", defaultValue: "POINT (1 2)"),
            FieldSchema.CreateTimestamptz("at", defaultValue: "2025-05-01T00:00:00Z"),
        ];
        var collection = await server.CreateAsync(fields);
        await collection.InsertAsync([.. Rows(1, 2), FieldData.Create<int?>("i32", [null, 0])]);

        var read = await collection.QueryAsync("id > 0", s_all);
        Assert.Equal([32, 0], read.Column<int>("i32").Data);
        Assert.Equal(["none", "none"], read.Column<string>("text").Data);
        var described = (await collection.DescribeAsync()).Schema.Fields.Take(fields.Length);
        Assert.Equal(
            new object[] { false, (sbyte)-8, (short)16, 32, 64L, 0.1f, 0.2, "none", "POINT (1 2)", "2025-05-01T00:00:00Z" },
            described.Select(f => f.DefaultValue));
    }

    [Fact]
    public Task Float16_vectors_are_written_read_and_searched() => CheckVectorsAsync(
        FieldSchema.CreateFloat16Vector("vector", 2, nullable: true), FieldData.CreateFloat16Vector, x => (Half)x);

    [Fact]
    public Task BFloat16_vectors_are_written_read_and_searched() => CheckVectorsAsync(
        FieldSchema.CreateBFloat16Vector("vector", 2, nullable: true), FieldData.CreateBFloat16Vector, x => (BFloat16)x);

    [Fact]
    public Task Int8_vectors_are_written_read_and_searched() => CheckVectorsAsync(
        FieldSchema.CreateInt8Vector("vector", 2, nullable: true), FieldData.CreateInt8Vector, x => (sbyte)x);

    private static IEnumerable<bool> NullFlags(FieldData column) => Enumerable.Range(0, (int)column.RowCount).Select(column.IsNull);

    private async Task CheckVectorsAsync<T>(
        FieldSchema field, Func<string, IReadOnlyList<ReadOnlyMemory<T>>, IReadOnlyList<bool>, FieldData> column, Func<float, T> convert)
        where T : unmanaged
    {
        var collection = await server.CreateAsync(field);
        T[][] vectors = [[convert(-3), convert(4)], [], [convert(1), convert(2)]];
        await collection.InsertAsync(
            [FieldData.Create<long>("id", [1, 2, 3]), column("vector", [vectors[0], vectors[1], vectors[2]], [true, false, true])]);

        var read = (await collection.QueryAsync("id > 0", s_all)).Column<ReadOnlyMemory<T>>("vector");
        Assert.Equal(vectors, read.Data.Select(v => v.ToArray()));
        Assert.Equal([false, true, false], NullFlags(read));
        var hits = await collection.SearchAsync<T>("vector", [new[] { convert(1), convert(1) }], SimilarityMetricType.L2, 3);
        Assert.Equal([3L, 1L], hits.Ids.LongIds!);
        Assert.Equal([1f, 25f], hits.Scores);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => collection.InsertAsync([column("vector", [new T[2], new T[3]], [true, true])]));
        Assert.Contains("length 2 and 3", error.Message, StringComparison.Ordinal);
    }
}
