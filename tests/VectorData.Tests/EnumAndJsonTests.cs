using System.Linq.Expressions;
using System.Text.Json;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class EnumAndJsonTests(Database db)
{
    private const string OddKey = "é \"{p0}\\";

    private static readonly Ticket[] s_tickets =
    [
        new()
        {
            Id = 1, State = State.Open, History = [State.Open], Labels = new() { ["team"] = "café", [OddKey] = "x" },
            Metadata = new Row { ["page"] = 3L, ["score"] = 0.1, ["draft"] = true, ["by"] = new Row { ["name"] = "Ann" } },
            Json = JsonElement.Parse("""{"a":{"n":1},"s":"x"}"""), Lists = new() { ["tags"] = ["a", "b"] },
        },
        new()
        {
            Id = 2, State = State.Closed, Previous = State.Open, History = [State.Open, State.Closed], Labels = new() { ["team"] = "ops" },
            Metadata = new Row { ["page"] = long.MaxValue, ["score"] = 2.5, ["draft"] = false, ["list"] = new List<object?> { 1L, null } },
            Json = JsonElement.Parse("""{"a":{"n":2},"s":"y"}"""),
        },
        new() { Id = 3, State = State.Waiting, Previous = State.Closed, Json = JsonElement.Parse("[1,null]") },
    ];

    private enum State : byte
    {
        Open,
        Waiting,
        Closed,
    }

    [Fact]
    public async Task Dictionaries_and_JSON_round_trip()
    {
        var tickets = await db.CreateAsync<int, Ticket>([.. s_tickets, new() { Id = 4 }]);

        var read = await tickets.GetAsync([1, 2, 3]).ToListAsync();

        Assert.Equal(JsonSerializer.Serialize(s_tickets), JsonSerializer.Serialize(read));
        Assert.Equal(s_tickets.Select(t => t.Metadata), read.Select(t => t.Metadata));
        Assert.Equal(JsonValueKind.Null, (await tickets.GetAsync(4))!.Json.ValueKind);
    }

    [Fact]
    public async Task Dynamic_record_stores_and_filters_a_dictionary_and_any_JSON_value()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("id", typeof(string)),
            new VectorStoreDataProperty("counts", typeof(Dictionary<string, int>)),
            new VectorStoreDataProperty("json", typeof(JsonElement?)));
        string[] texts = ["0", "false", "\"\"", "\"{}\"", "{}", "null"];
        await rows.UpsertAsync(texts.Select(text => new Row { ["id"] = text, ["json"] = JsonElement.Parse(text) }));
        var counted = new Row { ["id"] = "counted", ["counts"] = new Dictionary<string, int> { ["a"] = 2 }, ["json"] = null };
        await rows.UpsertAsync(counted);

        Assert.Equal(texts, await rows.GetAsync(texts).Select(row => ((JsonElement)row["json"]!).GetRawText()).ToListAsync());
        Assert.Equal(counted, await rows.GetAsync(r => ((Dictionary<string, int>)r["counts"]!)["a"] > 1, 9).SingleAsync());
    }

    [Fact]
    public async Task Filters_and_their_negations_reach_enums_and_JSON_values()
    {
        var tickets = await db.CreateAsync<int, Ticket>(s_tickets);
        var (closed, active) = (State.Closed, new[] { State.Open, State.Waiting });
        (Expression<Func<Ticket, bool>>, int[])[] cases =
        [
            (t => t.State == closed, [2]),
            (t => t.State < State.Closed, [1, 3]),
            (t => t.Previous == State.Open, [2]),
            (t => t.Previous > t.State, [3]),
            (t => active.Contains(t.State), [1, 3]),
            (t => t.History.Contains(closed), [2]),
            (t => t.History.Any(state => state == State.Open), [1, 2]),
            (t => t.Labels == null, [3]),
            (t => t.Labels!["team"] == "café", [1]),
            (t => t.Labels!["team"].StartsWith("op"), [2]),
            (t => t.Labels![OddKey] != null, [1]),
            (t => t.Lists["tags"].Contains("b"), [1]),
            (t => (long)t.Metadata["page"]! > 3, [2]),
            (t => (double)t.Metadata["score"]! == 0.1, [1]),
            (t => (bool)t.Metadata["draft"]!, [1]),
            (t => new object[] { 3, 4 }.Contains(t.Metadata["page"]), [1]),
            (t => (string?)((Row)t.Metadata["by"]!)["name"] == "Ann", [1]),
            (t => t.Json.GetProperty("a").GetProperty("n").GetInt32() >= 2, [2]),
            (t => t.Json.GetProperty("s").GetString() == "x", [1]),
        ];
        foreach (var (filter, expected) in cases)
        {
            var negation = Expression.Lambda<Func<Ticket, bool>>(Expression.Not(filter.Body), filter.Parameters);
            Assert.Equal(expected, await tickets.GetAsync(filter, 9).Select(t => t.Id).ToListAsync());
            Assert.Equal(Enumerable.Range(1, 3).Except(expected), await tickets.GetAsync(negation, 9).Select(t => t.Id).ToListAsync());
        }
    }

    [Fact]
    public async Task Comparison_or_order_that_JSON_does_not_preserve_is_rejected()
    {
        var tickets = db.Store.GetCollection<int, Ticket>("unused");

        await tickets.GetAsync(t => t.Labels == s_tickets[0].Labels, 9).ThrowsAsync<NotSupportedException>();
        await tickets.GetAsync(t => (float)t.Metadata["score"]! == 0.1f, 9).ThrowsAsync<NotSupportedException>();
        await tickets.GetAsync(t => (DateTime)t.Metadata["at"]! > DateTime.UnixEpoch, 9).ThrowsAsync<NotSupportedException>();
        await tickets.GetAsync(t => true, 9, new() { OrderBy = o => o.Ascending(t => t.Labels!["a"]) })
            .ThrowsAsync<NotSupportedException>();
    }

    private sealed class Ticket
    {
        [VectorStoreKey] public int Id { get; set; }

        [VectorStoreData(IsIndexed = true)] public State State { get; set; }

        [VectorStoreData] public State? Previous { get; set; }

        [VectorStoreData] public List<State> History { get; set; } = [];

        [VectorStoreData(IsIndexed = true)] public Dictionary<string, string>? Labels { get; set; }

        [VectorStoreData] public Dictionary<string, string[]> Lists { get; set; } = [];

        [VectorStoreData] public IReadOnlyDictionary<string, object?> Metadata { get; set; } = new Row();

        [VectorStoreData] public JsonElement Json { get; set; }
    }
}
