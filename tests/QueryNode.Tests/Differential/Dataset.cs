using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests.Differential;

/// <param name="Serial">Unique, and ascending in log order.</param>
/// <param name="Vectors">Every kind of vector as plain floats. Null vectors are absent.</param>
internal sealed record Row(int Serial, long Key, int Segment, int Second, Dictionary<FieldId, float[]> Vectors)
{
    public (long Key, long Partition) Id => (Key, Dataset.PartitionOf(Segment).Value);

    public int? Age => Serial % 10 == 9 ? null : Serial * 7 % 100;
    public string Color => Serial % 3 == 0 ? "red" : "blue";
    /// <summary>The JSON of a dynamic key of mixed types, or null if the key is missing.</summary>
    public string? Tag => new[] { "1", "1.0", "2", "\"1\"", "true", "[1,2]", "null", null, "0.5" }[Serial % 9];

    public string Text => Serial % 4 == 0 ? "quick fox" : "lazy dog";
}

internal sealed record Deletion(int Second, PartitionId Partition, long[] Keys);

/// <summary>
/// Four segments in two shards and two partitions. Keys repeat within a batch, within a segment and across segments. Vectors consist of
/// small integers, so scores have no rounding error and often tie.
/// </summary>
internal static class Dataset
{
    public const int Dim = 64, ListDim = 4, BatchRows = 64, ForkSecond = 22, LastSecond = 40;

    public static readonly FieldId Euclidean = World.Vector, Product = new(104), Angular = new(105), Optional = new(106), Bits = new(107),
        Sparse = new(108), Terms = new(109), Lists = new(110), Text = new(111), Serial = new(112);

    public static readonly CollectionSchema Schema = World.Schema with
    {
        Version = 2,
        Fields =
        [
            .. World.Schema.Fields.Select(f => f.IsVector ? f with { Dim = Dim } : f),
            new() { Id = Product, Name = "product", Type = DataType.FloatVector, Dim = Dim },
            new() { Id = Angular, Name = "angular", Type = DataType.FloatVector, Dim = Dim },
            new() { Id = Optional, Name = "optional", Type = DataType.FloatVector, Dim = Dim, IsNullable = true, Since = 2 },
            new() { Id = Bits, Name = "bits", Type = DataType.BinaryVector, Dim = 16, IsNullable = true },
            new() { Id = Sparse, Name = "sparse", Type = DataType.SparseFloatVector },
            new() { Id = Terms, Name = "terms", Type = DataType.SparseFloatVector, IsNullable = true },
            new()
            {
                Id = Lists, Name = "s[v]", Type = DataType.BinaryVector, DeclaredType = DataType.ArrayOfVector,
                ElementType = DataType.FloatVector, Dim = ListDim,
            },
            new()
            {
                Id = Text, Name = "body", Type = DataType.VarChar,
                TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_match", "true").Add("enable_analyzer", "true"),
            },
            new() { Id = Serial, Name = "serial", Type = DataType.Int64 },
        ],
    };

    public static readonly int[] Segments = [1, 2, 3, 4];

    /// <summary>The second batches are in another order, so a key's newest row is not always in the newest segment.</summary>
    public static readonly Row[] Rows =
    [
        .. new (int Segment, int Second)[] { (1, 11), (2, 12), (3, 13), (4, 14), (3, 21), (1, 22), (4, 23), (2, 24) }
            .SelectMany((batch, i) => Enumerable.Range(i * BatchRows, BatchRows).Select(n => RowOf(n, batch.Segment, batch.Second))),
    ];

    /// <summary>Those at seconds 21 and 23 share their tick with an insert, as in an upsert.</summary>
    public static readonly Deletion[] Deletions =
    [
        new(15, PartitionId.All, MultiplesOf(7)), new(21, PartitionId.All, MultiplesOf(11)), new(23, PartitionId.All, MultiplesOf(13)),
        new(30, PartitionId.All, MultiplesOf(9)), new(31, World.Other, MultiplesOf(5)),
    ];

    /// <summary>The shard also equals the parity of the segment's keys.</summary>
    public static int ShardOf(int segment) => segment == 4 ? 1 : 0;

    public static PartitionId PartitionOf(int segment) => segment == 2 ? World.Other : World.Partition;

    /// <summary>The first segment is older than one field.</summary>
    public static bool Has(int segment, FieldId field) => segment != 1 || field != Optional;

    public static ulong TickOf(int second) => (ulong)second * 1000 << Timestamp.LogicalBits;

    public static float[] VectorOf(FieldId field, int seed)
    {
        var random = new Random(unchecked((seed * 1_640_531_527) ^ (seed * seed) ^ (int)field.Value));
        // The length of a vector that is compared by cosine is a power of two, so normalizing it is exact.
        return field == Angular ? random.GetItems<float>(seed % 3 == 0 ? [-2, 2] : [-1, 1], Dim)
            : field == Lists ? random.GetItems<float>(seed % 3 == 0 ? [-2, 2] : [-1, 1], seed % 4 * ListDim)
            : field == Bits ? random.GetItems<float>([0, 1], 16)
            : field == Sparse || field == Terms ? random.GetItems<float>([0, 0, 0, 0, 0, 1, 2, 3], 16)
            : random.GetItems<float>([-1, 0, 1], Dim);
    }

    public static ReadOnlyMemory<byte> Encode(FieldId field, float[] vector) =>
        field == Lists ? MemoryMarshal.AsBytes<float>(vector).ToArray()
        : field == Bits ? vector.Chunk(8).Select(bits => (byte)bits.Aggregate((sum, bit) => (2 * sum) + bit)).ToArray()
        : SparseVector.Encode(vector.Index().Where(e => e.Item != 0).ToDictionary(e => (uint)e.Index, e => e.Item));

    public static Column ColumnOf(FieldId field, IReadOnlyList<Row> rows)
    {
        var schema = Schema.Find(field)!;
        var valid = schema.IsNullable ? Each(r => schema.IsVector ? r.Vectors.ContainsKey(field) : r.Age is not null) : null;
        return schema.Type switch
        {
            DataType.Int64 => new ScalarColumn<long>(field, schema.Type, Each(r => field == Serial ? r.Serial : r.Key)),
            DataType.Int32 => new ScalarColumn<int>(field, schema.Type, Each(r => r.Age ?? 0), valid),
            DataType.VarChar => new StringColumn(field, Each(r => r.Text)),
            DataType.Json =>
                new JsonColumn(field, Each<ReadOnlyMemory<byte>>(r => Encoding.UTF8.GetBytes(
                    $$"""{"color":"{{r.Color}}"{{(r.Tag is null ? "" : $",\"tag\":{r.Tag}")}}}"""))),
            DataType.SparseFloatVector => new SparseVectorColumn(field, Each(Bytes), valid),
            DataType.BinaryVector => new BinaryVectorColumn(field, Each(Bytes), valid),
            _ => new FloatVectorColumn(
                field, Dim, rows.SelectMany(r => r.Vectors.GetValueOrDefault(field) ?? new float[Dim]).ToArray(), valid),
        };

        T[] Each<T>(Func<Row, T> value) => [.. rows.Select(value)];

        ReadOnlyMemory<byte> Bytes(Row row) => row.Vectors.TryGetValue(field, out var vector) ? Encode(field, vector) : default;
    }

    private static Row RowOf(int serial, int segment, int second)
    {
        var place = serial % BatchRows % 60;
        var key = (2 * (place + (20 * segment) + (second > 20 ? 45 : 0))) + ShardOf(segment);
        // Half of the keys have the same vectors in all their rows, and share them with other keys.
        var seed = key % 4 < 2 ? key % 97 : 100 + serial;
        return new Row(serial, key, segment, second, Schema.Fields
            .Where(f => f.IsVector && Has(segment, f.Id) && !(f.IsNullable && serial % 7 == 3))
            .ToDictionary(f => f.Id, f => VectorOf(f.Id, seed)));
    }

    private static long[] MultiplesOf(int factor) => [.. Enumerable.Range(0, 400 / factor).Select(i => (long)i * factor)];
}
