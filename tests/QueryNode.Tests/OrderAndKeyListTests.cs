using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>
/// Orders and lists of keys against LINQ, over two sealed segments and a growing one in which keys repeat. The field "n" numbers the rows
/// in log order. The first segment is older than all nullable fields.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class OrderAndKeyListTests
{
    private const int SegmentRows = 2000, Rows = 3 * SegmentRows;

    private static readonly FieldId s_key = new(100), s_number = new(101);
    private static readonly string[] s_texts = ["", "a", "a\0", "prefix/long/1", "prefix/long/2", "\uFFFD", "\U0001F600"];

    /// <summary>Each type's values in ascending order. Equal values share a rank.</summary>
    private static readonly (DataType Type, Array Values, int[] Ranks, string Default)[] s_types =
    [
        (DataType.Bool, new[] { false, true }, [0, 1], "true"),
        (DataType.Int32, new[] { int.MinValue, -1, 0, 7, int.MaxValue }, [0, 1, 2, 3, 4], "-1"),
        (DataType.Int64, new[] { long.MinValue, -1, 0, (1L << 60) + 1, (1L << 60) + 2, long.MaxValue }, [0, 1, 2, 3, 4, 5], "-1"),
        (DataType.Float, new[] { float.MinValue, -1.5f, -0.1f, -0f, 0f, float.Epsilon, 3f }, [0, 1, 2, 3, 3, 4, 5], "-1.5"),
        (DataType.Double, new[] { double.MinValue, -1.5, -0.1, -0d, 0d, double.Epsilon, 3d }, [0, 1, 2, 3, 3, 4, 5], "-1.5"),
        (DataType.VarChar, s_texts, [0, 1, 2, 3, 4, 5, 6], "\"a\""),
    ];

    private readonly Random _random = new(1);
    private readonly int?[][] _choices;
    private long _scanned;
    private int[] _keys = [];
    private bool _isText;
    private CollectionSchema _schema = null!;
    private ImmutableArray<Segment> _segments;

    public OrderAndKeyListTests() => _choices = [.. s_types.Select(type => Enumerable.Range(0, Rows)
        .Select(n => n < SegmentRows || _random.Next(9) == 0 ? null : (int?)_random.Next(type.Ranks.Length)).ToArray())];

    [Theory]
    [InlineData(false, false, 1_000_000)]
    [InlineData(true, true, 1_000_000)]
    [InlineData(false, true, 3000)]
    [InlineData(true, false, 40)]
    public async Task Ordered_query_equals_a_sort_of_the_newest_matching_rows(bool isText, bool hasDefaults, int distinctKeys)
    {
        Load(isText, hasDefaults, distinctKeys);
        (string Text, Func<int, bool> Passes)[] filters = [("", _ => true), ("n % 3 != 0", n => n % 3 != 0), ("n < 2100", n => n < 2100)];
        for (var round = 0; round < 150; round++)
        {
            var (filter, passes) = filters[_random.Next(filters.Length)];
            var (offset, limit) = (_random.Next(3) * 20, _random.GetItems([1, 10, 700, 9000], 1)[0]);
            OrderTerm[] terms = [.. _random.GetItems(_schema.Fields.AsSpan(), 1 + _random.Next(3)).Distinct()
                .Select(field => new OrderTerm(field.Id, _random.Next(2) == 0, _random.Next(2) == 0))];
            var expected = NewestMatches(passes).OrderBy(_ => 0);
            foreach (var term in terms)
            {
                expected = expected.ThenBy(n => (RankOf(term.Field, n, hasDefaults) is null) != term.NullsFirst)
                    .ThenBy(n => RankOf(term.Field, n, hasDefaults) * (term.IsDescending ? -1 : 1));
            }

            var found = await QueryAsync(filter, r => r with { Order = new RowOrder([.. terms]), Offset = offset, Limit = limit });
            Assert.Equal(expected.ThenBy(n => _keys[n]).Skip(offset).Take(limit), NumbersOf(found));
        }
    }

    [Fact]
    public async Task Order_is_not_limited_by_the_number_of_matches()
    {
        Load(isText: false, hasDefaults: false, distinctKeys: 1_000_000);
        var order = new RowOrder([new OrderTerm(s_number, IsDescending: true)]);
        var found = await QueryAsync("", r => r with { Order = order, Limit = 3 }, new QueryNodeOptions { RetrieveRowsMax = 3 });
        Assert.Equal([Rows - 1, Rows - 2, Rows - 3], NumbersOf(found));
    }

    [Theory]
    [InlineData(false, 1_000_000)]
    [InlineData(false, 3000)]
    [InlineData(true, 3000)]
    public async Task List_of_keys_equals_a_scan_and_tests_no_row(bool isText, int distinctKeys)
    {
        Load(isText, hasDefaults: false, distinctKeys);
        foreach (var length in new[] { 2, 30, 200, 450, 5000, 3 })
        {
            int[] listed = [.. Enumerable.Range(0, length).Select(i => i % 5 == 4 ? _random.Next(2_000_000) : _keys[_random.Next(Rows)])];
            var (set, list) = (listed.ToHashSet(), $"id in [{string.Join(", ", listed.Select(Literal))}]");
            var alternatives = string.Join(" or ", listed.Select(key => $"id == {Literal(key)}"));

            _scanned = 0;
            await CheckAsync(list, n => set.Contains(_keys[n]));
            await CheckAsync(alternatives, n => set.Contains(_keys[n]));
            await CheckAsync($"not ({alternatives})", n => !set.Contains(_keys[n]));
            Assert.True(length > (isText ? 200 : 450) ? _scanned > 0 : _scanned == 0, $"{length} keys tested {_scanned} rows");

            await CheckAsync($"n % 2 == 0 and {list}", n => n % 2 == 0 && set.Contains(_keys[n]));
            await CheckAsync($"n < 50 or {list}", n => n < 50 || set.Contains(_keys[n]));
        }
    }

    [Fact]
    public async Task Range_of_string_keys_equals_a_scan_and_tests_no_row()
    {
        Load(isText: true, hasDefaults: false, distinctKeys: 3000);
        for (var cut = 0; cut < 20; cut++)
        {
            var key = _keys[_random.Next(Rows)];
            var prefix = TextOf(key)[..^(cut % 5)];
            bool HasPrefix(int n) => TextOf(_keys[n]).StartsWith(prefix, StringComparison.Ordinal);

            _scanned = 0;
            await CheckAsync($"id like '{prefix}%'", HasPrefix);
            await CheckAsync($"id not like '{prefix}%'", n => !HasPrefix(n));
            await CheckAsync($"id like '{prefix}x%'", _ => false);
            await CheckAsync($"id > {Literal(key)}", n => _keys[n] > key);
            await CheckAsync($"not ({Literal(key)} <= id)", n => _keys[n] < key);
            Assert.Equal(0, _scanned);

            await CheckAsync($"{Literal(key)} < id <= {Literal(key + 99)}", n => _keys[n] > key && _keys[n] <= key + 99);
            await CheckAsync($"n < 50 or id like '{prefix}%'", n => n < 50 || HasPrefix(n));
            await CheckAsync($"n < 5 and id like '{prefix}%'", n => n < 5 && HasPrefix(n));
        }
    }

    [Theory]
    [InlineData(new long[] { 7 })]
    [InlineData(new long[] { 1, -1, 0, 2 })]
    [InlineData(new long[] { 0, 0, 2 })]
    [InlineData(new long[] { long.MaxValue, long.MinValue })]
    [InlineData(new long[] { long.MaxValue, long.MaxValue - 1 })]
    public void Batch_finds_each_key_among_consecutive_and_other_keys(long[] stored)
    {
        var index = new SealedKeys(new ScalarColumn<long>(s_key, DataType.Int64, stored));
        foreach (var key in stored.Concat([-2, 1, 3, long.MinValue]))
        {
            var rows = new BitSet(stored.Length);
            index.Mark([key], rows, default);
            Assert.Equal(stored.Select(other => other == key), Enumerable.Range(0, stored.Length).Select(rows.Get));
        }
    }

    private static IEnumerable<int> NumbersOf(RetrieveResult result) => World.Keys(result.Columns[0]).Select(n => (int)n);

    private static RetrieveRequest NewRequest() =>
        new() { Collection = World.Collection, Channels = [], Point = ReadPoint.AtLeast(new Timestamp(20)), OutputFields = [s_number] };

    private async Task CheckAsync(string filter, Func<int, bool> passes)
    {
        var matches = Enumerable.Range(0, Rows).Where(passes).ToList();
        Assert.Equal(NewestMatches(passes).OrderBy(n => _keys[n]), NumbersOf(await QueryAsync(filter, r => r)));
        Assert.Equal(matches.Count, (await QueryAsync(filter, r => r with { CountOnly = true })).Count);

        using var view = ViewOf(filter); // The rows that a search sees.
        Assert.Equal(matches, view.FindVisibleRows(default).SelectMany(
            v => Enumerable.Range(0, v.Rows).Where(v.Contains), (v, row) => ((int)v.Segment.Id.Value * SegmentRows) + row));
    }

    private IEnumerable<int> NewestMatches(Func<int, bool> passes) =>
        Enumerable.Range(0, Rows).Where(passes).GroupBy(n => _keys[n]).Select(rows => rows.Max());

    /// <summary>Every default is its type's second value.</summary>
    private int? RankOf(FieldId field, int n, bool hasDefaults)
    {
        if (field == s_key || field == s_number)
        {
            return field == s_key ? _keys[n] : n;
        }

        var type = (int)field.Value - 102;
        return (_choices[type][n] ?? (hasDefaults ? 1 : (int?)null)) is { } choice ? s_types[type].Ranks[choice] : null;
    }

    private string Literal(int key) => _isText ? $"'{TextOf(key)}'" : (key - 500).ToString(CultureInfo.InvariantCulture);

    private static string TextOf(int key) => key.ToString("'document/'0000000", CultureInfo.InvariantCulture);

    private void Load(bool isText, bool hasDefaults, int distinctKeys)
    {
        _isText = isText;
        _keys = [.. Enumerable.Range(0, Rows).Select(_ => _random.Next(distinctKeys))];
        _schema = new CollectionSchema
        {
            Name = "c",
            Fields =
            [
                new() { Id = s_key, Name = "id", Type = isText ? DataType.VarChar : DataType.Int64, IsPrimaryKey = true },
                new() { Id = s_number, Name = "n", Type = DataType.Int64 },
                .. s_types.Select((type, i) => new FieldSchema
                {
                    Id = new(102 + i),
                    Name = $"f{i}",
                    Type = type.Type,
                    IsNullable = true,
                    DefaultValueJson = hasDefaults ? type.Default : null,
                }),
            ],
        };

        // The last two segments also have rows that are newer than the read.
        var growing = new GrowingSegment(new SegmentId(2), World.Partition, []);
        growing.Append(BatchOf(2 * SegmentRows, SegmentRows), new Timestamp(10), 0);
        growing.Append(BatchOf(SegmentRows, 100), new Timestamp(30), 0);
        long[] ticks = [.. Enumerable.Repeat(6L, SegmentRows), .. Enumerable.Repeat(30L, 100)];
        _segments =
        [
            new SealedSegment(new(0), World.Partition, BatchOf(0, SegmentRows), Enumerable.Repeat(5L, SegmentRows).ToArray()),
            new SealedSegment(new(1), World.Partition, BatchOf(SegmentRows, SegmentRows + 100), ticks),
            growing,
        ];
    }

    private RowBatch BatchOf(int first, int count)
    {
        var rows = Enumerable.Range(first, count).ToArray();
        Column keys = _isText
            ? new StringColumn(s_key, Array.ConvertAll(rows, n => TextOf(_keys[n])))
            : new ScalarColumn<long>(s_key, DataType.Int64, Array.ConvertAll(rows, n => _keys[n] - 500L));
        var numbers = new ScalarColumn<long>(s_number, DataType.Int64, Array.ConvertAll(rows, n => (long)n));
        return new RowBatch(s_key, [keys, numbers, .. Enumerable.Range(0, first == 0 ? 0 : s_types.Length).Select(ColumnOf)]);

        Column ColumnOf(int type)
        {
            var (field, valid) = (new FieldId(102 + type), Array.ConvertAll(rows, n => _choices[type][n] is not null));
            return s_types[type].Values switch
            {
                bool[] values => new ScalarColumn<bool>(field, DataType.Bool, Pick(values), valid),
                int[] values => new ScalarColumn<int>(field, DataType.Int32, Pick(values), valid),
                long[] values => new ScalarColumn<long>(field, DataType.Int64, Pick(values), valid),
                float[] values => new ScalarColumn<float>(field, DataType.Float, Pick(values), valid),
                double[] values => new ScalarColumn<double>(field, DataType.Double, Pick(values), valid),
                _ => new StringColumn(field, Pick(s_texts), valid).Pack(),
            };

            T[] Pick<T>(T[] values) => Array.ConvertAll(rows, n => values[_choices[type][n] ?? (n % values.Length)]);
        }
    }

    private ReadView ViewOf(string filter)
    {
        using var empty = ReadView.Of(
            [], [], false, ReadPoint.Exactly(new(20)), _schema, World.Compile(filter, _schema, n => _scanned += n));
        return empty.Over(_segments);
    }

    private async Task<RetrieveResult> QueryAsync(
        string filter, Func<RetrieveRequest, RetrieveRequest> change, QueryNodeOptions? options = null)
    {
        using var view = ViewOf(filter);
        var node = new ReadServices(options ?? new(), new TestPool(), MemoryBudget.Unbounded.Messages, null!, null!);
        return await new SegmentRetriever(change(NewRequest()), view, view, node).RunAsync(default);
    }
}
