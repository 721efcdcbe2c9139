using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Queries over one sealed and one growing segment. The field "n" numbers the rows in log order.</summary>
public sealed class QueryPageTests
{
    private const int Rows = 6000, Limit = 20;
    private static readonly string[] s_pieces = ["", "\0", "a", "b", "prefix/", "prefix/1", "\uFFFD", "\U0001F600"];
    private static readonly string[] s_operators = ["<", "<=", "==", ">=", ">"];
    private readonly Random _random = new(1);
    private long _scanned;

    [Theory]
    [InlineData(true, 1)]
    [InlineData(true, 6)]
    [InlineData(false, 1)]
    [InlineData(false, 6)]
    public async Task Iterator_returns_the_newest_row_of_each_key_without_a_scan(bool isText, int every)
    {
        var keys = RandomKeys(isText);
        var (segments, filter) = (SegmentsOf(keys), every == 1 ? "" : $"(n % {every} == 0) and ");
        var pages = Expected(keys, n => n % every == 0).Chunk(Limit).Append([]).ToList();
        foreach (var (before, page) in pages.Zip(pages.Skip(1)))
        {
            Assert.Equal(page, await QueryAsync(segments, $"{filter}id > {Literal(keys[before[^1]])}"));
        }

        Assert.Equal(0, _scanned);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task Any_combination_of_bounds_equals_a_scan(bool isText)
    {
        var keys = RandomKeys(isText);
        var segments = SegmentsOf(keys);
        for (var round = 0; round < 300; round++)
        {
            var (a, every, op) = (keys[_random.Next(Rows)], round % 3 == 0 ? 150 : round % 3, _random.GetItems(s_operators, 2));
            var b = round % 2 == 0 ? a : keys[_random.Next(Rows)];
            Assert.Equal(
                Expected(keys, n => n % every == 0 && Holds(keys[n], op[0], a) && Holds(b, op[1], keys[n])).Take(Limit),
                await QueryAsync(segments, $"(id {op[0]} {Literal(a)} and n % {every} == 0) and {Literal(b)} {op[1]} id"));
        }

        static bool Holds(PrimaryKey a, string op, PrimaryKey b) => op.Contains("<=>"[1 + Math.Sign(a.CompareTo(b))]);
    }

    [Fact]
    public async Task Prefix_of_a_key_is_found_without_a_scan()
    {
        var keys = RandomKeys(isText: true);
        var segments = SegmentsOf(keys);
        foreach (var prefix in s_pieces.SelectMany(_ => s_pieces, (a, b) => a + b).Append("none"))
        {
            Assert.Equal(
                Expected(keys, n => keys[n].Text!.StartsWith(prefix, StringComparison.Ordinal)).Take(Limit),
                await QueryAsync(segments, $"id like {Literal(new PrimaryKey(prefix + "%"))}"));
        }

        Assert.Equal(0, _scanned);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Sealed_keys_are_ordered_by_key_then_tick_then_row(bool isText)
    {
        var (keys, ticks) = (RandomKeys(isText), _random.GetItems<long>([5, 6, 700], Rows));
        Assert.Equal(
            Enumerable.Range(0, Rows).OrderBy(n => keys[n]).ThenBy(n => ticks[n]), new SealedKeys(ColumnOf(keys), ticks).Order.ToArray());
    }

    [Fact]
    public async Task Address_finds_the_older_row_of_a_key_and_omits_unknown_rows()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [4, 5]);
        world.Insert(11, [5], version: 1);
        var hit = await world.SearchAsync(
            11, World.VectorOf(5), k: 1, change: r => r with { OutputFields = [RowAddress.SegmentField, RowAddress.RowField] });
        await world.FlushAsync(1);
        var found = await world.RetrieveAsync(
            11, change: r => r with { Addresses = [new(new(9), 0), new(new(1), 3), new(new(1), -1), .. RowAddress.AllOf(hit.Columns)] });
        Assert.Equal([5], World.Keys(found.Columns[0]));
        Assert.Equal(World.VectorOf(5), ((FloatVectorColumn)found.Columns[2]).Values.ToArray());
    }

    private static IEnumerable<long> Expected(PrimaryKey[] keys, Func<int, bool> passes) =>
        Enumerable.Range(0, Rows).Where(passes).GroupBy(n => keys[n]).OrderBy(g => g.Key).Select(g => (long)g.Max());

    private static string Literal(PrimaryKey key) =>
        key.Text is null ? $"{key}" : $"'{key.Text.Replace("\0", @"\x00", StringComparison.Ordinal)}'";

    private static Column ColumnOf(PrimaryKey[] keys) => keys[0].Text is null
        ? new ScalarColumn<long>(World.Id, DataType.Int64, Array.ConvertAll(keys, k => k.Number))
        : new StringColumn(World.Id, Array.ConvertAll(keys, k => k.Text!));

    /// <summary>The growing segment also has rows that are newer than the read.</summary>
    private static Segment[] SegmentsOf(PrimaryKey[] keys)
    {
        var growing = new GrowingSegment(new SegmentId(2), World.Partition, []);
        growing.Append(Batch(Rows / 2, Rows / 2), new Timestamp(10), 0);
        growing.Append(Batch(0, 100), new Timestamp(30), 0);
        return [growing, new SealedSegment(new(1), World.Partition, Batch(0, Rows / 2), Enumerable.Repeat(5L, Rows / 2).ToArray())];

        RowBatch Batch(int first, int count) => new(World.Id,
        [
            ColumnOf(keys[first..(first + count)]),
            new ScalarColumn<long>(World.Age, DataType.Int64, Enumerable.Range(first, count).Select(n => (long)n).ToArray()),
        ]);
    }

    private PrimaryKey[] RandomKeys(bool isText) => [.. Enumerable.Range(0, Rows).Select(_ => isText
        ? new PrimaryKey(string.Concat(_random.GetItems(s_pieces, 4)))
        : new PrimaryKey((long)_random.Next(-99, 99) << _random.Next(57)))];

    private async Task<IReadOnlyList<long>> QueryAsync(Segment[] segments, string filter)
    {
        var key = World.Schema.PrimaryKey with { Type = segments[0].KeyOf(0).Text is null ? DataType.Int64 : DataType.VarChar };
        var schema = new CollectionSchema { Name = "c", Fields = [key, new() { Id = World.Age, Name = "n", Type = DataType.Int64 }] };
        using var empty = ReadView.Of(
            [], [], false, ReadPoint.Exactly(new(20)), schema, World.Compile(filter, schema, n => _scanned += n));
        using var view = empty.Over([.. segments]);
        var request = new RetrieveRequest
        {
            Collection = World.Collection,
            Channels = [],
            Point = ReadPoint.AtLeast(view.At),
            OutputFields = [World.Age],
            Limit = Limit,
        };
        var node = new ReadServices(new(), new TestPool(), MemoryBudget.Unbounded.Messages, null!, null!);
        return World.Keys((await new SegmentRetriever(request, view, view, node).RunAsync(default)).Columns[0]);
    }
}
