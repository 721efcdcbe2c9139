using System.Linq.Expressions;
using Test = System.Linq.Expressions.Expression<System.Func<MiniMilvus.VectorData.Tests.FilterTests.Item, bool>>;

namespace MiniMilvus.VectorData.Tests;

/// <summary>The reference for every filter is the same expression, evaluated by LINQ to Objects.</summary>
[Collection(nameof(Database))]
public sealed class FilterTests(Database db)
{
    private static readonly int?[] s_integers = [null, int.MinValue, -1, 0, 2, 3, int.MaxValue];
    private static readonly float?[] s_floats = [null, -0.1f, 0, 0.1f, 2.5f, float.MaxValue];
    private static readonly string[] s_texts = ["", "a", "ab", "A", "b%", "b_", "bx", "\\", "\"' or true", "{p0}", "\n\t", "é😀"];

    private static readonly double[] s_doubles =
        [double.NegativeInfinity, -1e300, -0.5, -0.0, 0.1, 0.1f, 2, 2.5, 3e9, double.PositiveInfinity, double.NaN];

    private static readonly DateTimeOffset?[] s_times =
        [null, DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddTicks(1), DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(-5))];

    private readonly Random _random = new(44);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Generated_filters_select_the_same_records_as_LINQ()
    {
        List<Item> all = [.. Enumerable.Range(0, 120).Select(NewItem)];
        var items = await db.CreateAsync<int, Item>(all[..60]);
        await db.Client.GetCollection(items.Name).FlushAsync();
        await items.UpsertAsync(all[60..]);
        var record = Expression.Parameter(typeof(Item), "r");

        var tests = Enumerable.Range(0, 6).SelectMany(_ => Tests()).Select(test => new Rebinder(record).Visit(test.Body)).ToList();
        var selective = 0;
        foreach (var body in tests.Concat(tests.Select(Expression.Not)).Concat(Enumerable.Range(0, 300).Select(_ => Tree(3))))
        {
            var filter = Expression.Lambda<Func<Item, bool>>(body, record);
            var expected = all.Where(filter.Compile()).Select(r => r.Id).ToList();
            var actual = await items.GetAsync(filter, all.Count).Select(r => r.Id).ToListAsync();
            Assert.True(expected.SequenceEqual(actual.Order()), $"{filter}: expected {expected.Count} records, found {actual.Count}");
            selective += expected.Count > 0 && expected.Count < all.Count ? 1 : 0;
        }

        Assert.True(selective > 500, $"Only {selective} filters selected some records and not all.");

        Expression Tree(int depth) => (depth == 0 ? 0 : _random.Next(1, 6)) switch
        {
            0 or 1 => Pick(tests),
            2 => Expression.Not(Tree(depth - 1)),
            3 => Expression.AndAlso(Tree(depth - 1), Tree(depth - 1)),
            4 => Expression.OrElse(Tree(depth - 1), Tree(depth - 1)),
            _ => Expression.Not(Expression.AndAlso(Tree(depth - 1), Tree(depth - 1))),
        };
    }

    [Fact]
    public async Task Test_that_would_throw_on_a_null_property_is_false()
    {
        var items = await db.CreateAsync<int, Item>([new() { Id = 1 }, new() { Id = 2, A = 1, Text = "a", Tags = ["a"] }]);
        Test[] tests =
        [
            r => r.Text!.Contains('a'), r => r.Tags!.Any(), r => r.Tags!.Length == 1, r => r.A!.Value > 0,
            r => r.Tags!.SequenceEqual(new[] { "a" }), r => r.Tags == new[] { "a" },
        ];
        foreach (var test in tests)
        {
            Assert.Equal(2, (await items.GetAsync(test, 5).SingleAsync()).Id);
            var negated = Expression.Lambda<Func<Item, bool>>(Expression.Not(test.Body), test.Parameters);
            Assert.Equal(1, (await items.GetAsync(negated, 5).SingleAsync()).Id);
        }
    }

    [Fact]
    public async Task Untranslatable_filter_is_rejected()
    {
        var items = db.Store.GetCollection<int, Item>("unused");
        var ignoringCase = new HashSet<string?>(StringComparer.OrdinalIgnoreCase) { "a" };
        Test[] tests =
        [
            r => r.A + 1 == 2,
            r => r.Text!.Length == 1,
            r => r.Text!.Trim() == "a",
            r => r.Text!.StartsWith("a", StringComparison.OrdinalIgnoreCase),
            r => ignoringCase.Contains(r.Text),
            r => r.Tags!.Contains("a", StringComparer.OrdinalIgnoreCase),
            r => r.Tags!.Contains(r.Text),
            r => r.Tags!.Any(t => t != "a"),
            r => r.Tags!.SequenceEqual(r.Tags!),
            r => r.Tags!.SequenceEqual(s_texts, StringComparer.OrdinalIgnoreCase),
            r => r.Text!.SequenceEqual("a"),
            r => (byte)r.Id == 1,
            r => (int)r.Single! == 1,
            r => r.Id == 16777216f,
            r => r.Time!.Value.Year == 1970,
            r => r.Flag == (r.Id > 1),
        ];
        foreach (var test in tests)
        {
            var error = await items.GetAsync(test, 1).ThrowsAsync<NotSupportedException>();
            Assert.StartsWith("The expression cannot be translated: expected", error.Message);
        }

        await items.GetAsync(r => true, 1, new() { OrderBy = o => o.Ascending(r => r.Tags) }).ThrowsAsync<NotSupportedException>();
    }

    private T Pick<T>(IReadOnlyList<T> values) => values[_random.Next(values.Count)];

    private T[] Some<T>(IReadOnlyList<T> values) => [.. Enumerable.Range(0, _random.Next(4)).Select(_ => Pick(values))];

    private Item NewItem(int id) => new()
    {
        Id = id,
        A = Pick(s_integers),
        B = Pick(s_integers),
        Small = (byte)_random.Next(4),
        Single = Pick(s_floats),
        Flag = Pick([false, true]),
        Maybe = Pick<bool?>([null, false, true]),
        Text = Pick([null, .. s_texts]),
        Other = Pick([null, "a", "ab"]),
        Time = Pick(s_times),
        Tags = Pick([null, Some(s_texts), Some(s_texts)]),
        Floats = [.. Some(s_floats).OfType<float>()],
    };

    /// <summary>Every supported form of test, with new random values.</summary>
    private Test[] Tests()
    {
        var (n, f, d, time) = (Pick(s_integers), Pick(s_floats), Pick(s_doubles), Pick(s_times));
        var (text, part, maybe) = (Pick([null, .. s_texts]), Pick(s_texts), Pick<bool?>([null, false, true]));
        var (integers, texts, set) = (Some(s_integers), Some([null, .. s_texts]).ToList(), Some(s_texts).ToHashSet());
        var (doubles, wide, bound) = (Some(s_doubles), Pick([long.MinValue, 2, 1L << 40]), Pick([null, new Item { Id = 60 }]));
        return
        [
            r => r.A == n, r => r.A != n, r => r.A < n, r => n <= r.A, r => n > r.A, r => r.A >= wide, r => r.A == wide,
            r => r.A < d, r => r.A <= d, r => r.A > d, r => r.A >= d, r => r.A == d,
            r => r.Small > n, r => r.Small == n, r => r.Small <= f, r => r.Id > 7,
            r => r.Single == f, r => r.Single > f, r => r.Single == d, r => r.Single <= d, r => d < r.Single,
            r => r.A == r.B, r => r.A != r.B, r => r.A < r.B, r => r.A >= r.Small, r => r.Text == r.Other, r => r.Flag == r.Maybe,
            r => r.Flag, r => r.Maybe == maybe, r => r.A.HasValue && r.A.Value > 0, r => r.Time == time, r => r.Time > time,
            r => r.Text == text, r => string.Equals(r.Text, text, StringComparison.Ordinal), r => string.IsNullOrEmpty(r.Text),
            r => r.Text != null && r.Text.StartsWith(part, StringComparison.Ordinal),
            r => r.Text != null && r.Text.EndsWith(part, StringComparison.Ordinal),
            r => r.Text != null && r.Text.Contains(part), r => r.Text != null && r.Text.Contains('_'),
            r => integers.Contains(r.A), r => texts.Contains(r.Text), r => set.Contains(r.Text!), r => doubles.Contains(r.Small),
            r => new[] { n, 3 }.Contains(r.B), r => integers.Contains(3) && r.Flag,
            r => r.Tags == null, r => r.Tags != null && r.Tags.Contains(text), r => r.Tags != null && r.Tags.Length > 1,
            r => r.Tags != null && r.Tags.Any(t => texts.Contains(t)), r => r.Tags != null && r.Tags.Any(t => t == part),
            r => r.Floats.Any(), r => r.Floats.Count == 2, r => r.Floats.Contains(f ?? 0),
            r => r.Tags != null && r.Tags.SequenceEqual(new[] { part }), r => r.Tags != null && texts.SequenceEqual(r.Tags),
            r => r.Tags != null && r.Tags.SequenceEqual(new[] { part, null }),
            r => r.Floats.SequenceEqual(new[] { f ?? float.NaN }), r => r.Floats.SequenceEqual(Array.Empty<float>()),
            r => bound == null || r.Id > bound.Id, r => bound != null && r.Id < bound.Id,
        ];
    }

    public sealed class Item
    {
        [VectorStoreKey(IsAutoGenerated = false)] public int Id { get; set; }
        [VectorStoreData(IsIndexed = true)] public int? A { get; set; }
        [VectorStoreData] public int? B { get; set; }
        [VectorStoreData] public byte Small { get; set; }
        [VectorStoreData] public float? Single { get; set; }
        [VectorStoreData] public bool Flag { get; set; }
        [VectorStoreData] public bool? Maybe { get; set; }
        [VectorStoreData(StorageName = "stored_text")] public string? Text { get; set; }
        [VectorStoreData] public string? Other { get; set; }
        [VectorStoreData] public DateTimeOffset? Time { get; set; }
        [VectorStoreData] public string[]? Tags { get; set; }
        [VectorStoreData] public List<float> Floats { get; set; } = [];
        [VectorStoreVector(2)] public float[] Vector { get; set; } = [1, 0];
    }

    private sealed class Rebinder(ParameterExpression record) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node.Type == record.Type ? record : node;
    }
}
