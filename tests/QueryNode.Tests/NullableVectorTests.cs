using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Rows without a vector: in no search of that field, in all others.</summary>
public sealed class NullableVectorTests
{
    private static readonly FieldId s_dense = new(104), s_sparse = new(105), s_bits = new(106);

    private static readonly CollectionSchema s_schema = World.Schema with
    {
        Version = 2,
        Fields =
        [
            .. World.Schema.Fields,
            new FieldSchema { Id = s_dense, Name = "d", Type = DataType.FloatVector, Dim = World.Dim, IsNullable = true, Since = 2 },
            new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector, IsNullable = true, Since = 2 },
            new FieldSchema { Id = s_bits, Name = "b", Type = DataType.BinaryVector, Dim = 8, IsNullable = true, Since = 2 },
        ],
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Search_finds_the_rows_that_have_a_vector_whether_their_segments_grow_or_are_flushed(bool isFlushed)
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [.. Enumerable.Range(1, 9).Select(i => (long)i)]); // Older than the fields.
        var index = new IndexRecord { Id = 10, Name = "d", Field = s_dense, IndexType = "HNSW", Metric = MetricType.L2 };
        await world.PutAsync(world.Record with { Schema = s_schema, Indexes = [.. world.Record.Indexes, index] });
        for (var batch = 1; batch < 300; batch++)
        {
            world.Insert(10 + (ulong)batch, Rows([.. Enumerable.Range(10 * batch, 10).Select(i => (long)i)]), segment: 2);
        }

        if (isFlushed)
        {
            await world.FlushAsync(1);
            await world.FlushAsync(2);
            await world.Journal.WaitAsync(HandedOff, 2);
        }

        world.Tick(400);
        var wanted = Enumerable.Range(1, 2999).Where(HasVector).Select(i => (long)i).ToList();
        var zero = new float[World.Dim]; // What fills the place of a null: rows without a vector would be nearest.
        Assert.Equal(wanted.Take(20), World.Keys((await world.SearchAsync(390, zero, 20, change: In(s_dense))).Keys));
        Assert.Equal(wanted.Where(i => i < 100), World.Keys((await world.SearchAsync(390, zero, 99, "id < 100", In(s_dense))).Keys));
        Assert.Equal(wanted.Take(5), World.Keys((await world.SearchAsync(390, zero, 5, change: r => In(s_dense)(r) with
        {
            Options = new() { IsPage = true },
        })).Keys));
        var bits = InBytes(s_bits, MetricType.Hamming, new byte[1]);
        Assert.Equal(wanted.Take(7), World.Keys((await world.SearchAsync(390, zero, 7, change: bits)).Keys));
        var sparse = SparseVector.Encode(new Dictionary<uint, float> { [3] = 1 });
        Assert.Equal(wanted.TakeLast(6).Reverse(),
            World.Keys((await world.SearchAsync(390, zero, 6, change: InBytes(s_sparse, MetricType.IP, sparse))).Keys));
        Assert.Equal(2999, (await world.SearchAsync(390, World.VectorOf(1), 2999)).Keys.Count);
        var rows = await world.RetrieveAsync(390, "id in [5, 20, 21]", r => r with { OutputFields = [s_dense, s_sparse, s_bits] });
        bool[] isNull = [true, !HasVector(20), !HasVector(21)];
        Assert.All(rows.Columns, column => Assert.Equal(isNull, Enumerable.Range(0, 3).Select(column.IsNull)));
    }

    private const int HandedOff = 6003;

    private static bool HasVector(int key) => key >= 10 && key % 7 < 3;

    /// <summary>The larger the key, the longer the vector.</summary>
    private static RowBatch Rows(IReadOnlyList<long> keys)
    {
        var rows = World.Rows(keys);
        bool[] valid = [.. keys.Select(k => HasVector((int)k))];
        ReadOnlyMemory<byte>[] sparse =
            [.. keys.Select(k => HasVector((int)k) ? SparseVector.Encode(new Dictionary<uint, float> { [3] = k }) : default)];
        return new RowBatch(World.Id,
        [
            .. rows.Columns,
            new FloatVectorColumn(s_dense, World.Dim,
                keys.SelectMany(k => Enumerable.Repeat(HasVector((int)k) ? k : 0f, World.Dim)).ToArray(), valid),
            new SparseVectorColumn(s_sparse, sparse, valid),
            new BinaryVectorColumn(s_bits,
                valid.Select(isThere => (ReadOnlyMemory<byte>)(isThere ? new byte[] { 1 } : Array.Empty<byte>())).ToArray(), valid),
        ]);
    }

    private static Func<SearchRequest, SearchRequest> In(FieldId field) => r => r with { VectorField = field };

    private static Func<SearchRequest, SearchRequest> InBytes(FieldId field, MetricType metric, ReadOnlyMemory<byte> query) =>
        r => r with { VectorField = field, Metric = metric, Queries = default, ByteQueries = [query], QueryCount = 1 };
}
