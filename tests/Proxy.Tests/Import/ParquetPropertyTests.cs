using ParquetSharp;
using ParquetSharp.Schema;
using static MiniMilvus.Proxy.Tests.Import.ParquetShape;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>Columns of every shape read back as they were written, wherever pages, the reader's buffers and row groups end.</summary>
public sealed class ParquetPropertyTests
{
    private const int Nestings = 5;

    private static readonly Repetition[] s_repetitions = [Repetition.Required, Repetition.Optional];
    private static readonly Form[] s_leaves = [Form.Bool, Form.Int32, Form.Int64, Form.Float, Form.Double, Form.String, Form.Decimal];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [Trait("Speed", "Slow")]
    public async Task Every_column_shape_reads_back_across_boundaries(int seed)
    {
        var random = new Random(seed);
        var columns = Columns(random);
        int[] groups = [random.Next(8200, 8400), 0, 1, 4095 + random.Next(3), random.Next(100)];
        random.Shuffle(groups);

        var (file, expected) = Write(columns, groups, seed, random);

        // The columns go to the dynamic field, which holds any shape.
        await using var source = await new ImportReader("id:Int64? $meta").OpenAsync(("a.parquet", file));
        var rows = 0;
        while (await source.ReadAsync(default) is { } chunk)
        {
            foreach (var row in chunk.Columns.Single().Scalars.JsonData.Data)
            {
                Assert.Equal(expected[rows++], row.ToStringUtf8());
            }
        }

        Assert.Equal(groups.Sum(), rows);
    }

    /// <summary>Every flat column, every nesting of one level, and some deeper ones.</summary>
    private static List<ParquetShape> Columns(Random random)
    {
        var columns = new List<ParquetShape>();
        foreach (var outer in s_repetitions)
        {
            foreach (var leaf in s_leaves)
            {
                columns.Add(new ParquetShape($"c{columns.Count}", outer, leaf));
            }

            foreach (var inner in s_repetitions)
            {
                for (var nesting = 0; nesting < Nestings; nesting++)
                {
                    columns.Add(Nest(nesting, $"c{columns.Count}", outer, name => Shape(random, name, inner, depth: 0), random));
                }

                columns.Add(Shape(random, $"c{columns.Count}", outer, depth: random.Next(2, 4)));
            }
        }

        return columns;
    }

    private static ParquetShape Shape(Random random, string name, Repetition repetition, int depth) => depth == 0
        ? new ParquetShape(name, repetition, s_leaves[random.Next(s_leaves.Length)])
        : Nest(random.Next(Nestings), name, repetition, n => Shape(random, n, s_repetitions[random.Next(2)], depth - 1), random);

    private static ParquetShape Nest(int nesting, string name, Repetition repetition, Func<string, ParquetShape> inner, Random random) =>
        nesting switch
        {
            0 => new(name, repetition, Form.List, new ParquetShape("list", Repetition.Repeated, Form.Element, inner("element"))),
            1 => new(name, repetition, Form.Struct, inner("a"), inner("b")),
            2 => new(name, repetition, Form.Map, new ParquetShape(
                "key_value", Repetition.Repeated, Form.Entry, new("key", Repetition.Required, Form.Int32), inner("value"))),
            // The lists of older writers.
            3 => new(name, repetition, Form.List, new ParquetShape("array", Repetition.Repeated, Form.Struct, inner("a"))),
            _ => new(name, repetition, Form.Struct, Shape(random, "bare", Repetition.Repeated, depth: 0), inner("b")),
        };

    private static (byte[] File, List<string> Rows) Write(List<ParquetShape> columns, int[] groups, int seed, Random random)
    {
        using var settings = new WriterPropertiesBuilder()
            .DataPagesize(random.Next(50, 20_000))
            .WriteBatchSize(random.Next(10, 2000))
            .DataPageVersion(seed % 2 == 0 ? ParquetDataPageVersion.V1 : ParquetDataPageVersion.V2)
            .DictionaryPagesizeLimit(seed % 4 < 2 ? 1000 : 1_000_000)
            .Compression(seed % 3 == 0 ? Compression.Uncompressed : Compression.Snappy);
        using var properties = settings.Build();
        using var file = new MemoryStream();
        using var output = new ParquetSharp.IO.ManagedOutputStream(file, leaveOpen: true);
        using var schema = new GroupNode("schema", Repetition.Required, [.. columns.Select(c => c.ToNode())]);
        using var writer = new ParquetFileWriter(output, schema, properties);
        var rows = new List<string>();
        foreach (var count in groups)
        {
            for (var row = 0; row < count; row++)
            {
                var keys = columns.Select(c => (c.Name, Value: c.Next(random))).Where(key => key.Value != "null");
                rows.Add($"{{{string.Join(',', keys.Select(key => $"\"{key.Name}\":{key.Value}"))}}}");
            }

            using var group = writer.AppendRowGroup();
            foreach (var leaf in columns.SelectMany(c => c.Leaves))
            {
                using var column = group.NextColumn();
                leaf.Write(column);
            }
        }

        writer.Close();
        return (file.ToArray(), rows);
    }
}
