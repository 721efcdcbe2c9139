using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

public sealed class StoreSelectionTests
{
    private static readonly QuorumSize s_twoOfThree = new(3, 2);

    [Fact]
    public void Segments_are_spread_over_stores_and_zones()
    {
        StoreCandidate[] stores = [.. Enumerable.Range(0, 6).Select(i => new StoreCandidate($"s{i}", $"zone-{i % 3}", true))];
        var uses = stores.ToDictionary(s => s.Id, _ => 0);
        for (var segment = 0; segment < 600; segment++)
        {
            var chosen = StoreSelection.Select(s_twoOfThree, stores, [], "log", segment).Stores;
            Assert.Equal(3, chosen.Select(id => stores.Single(s => s.Id == id).Zone).Distinct().Count());
            foreach (var id in chosen)
            {
                uses[id]++;
            }
        }

        Assert.All(uses.Values, n => Assert.InRange(n, 200, 400));
    }

    [Theory, InlineData(5), InlineData(7), InlineData(9)]
    [Trait("Speed", "Slow")]
    public void Every_store_gets_an_equal_share_of_the_replicas(int count)
    {
        StoreCandidate[] stores = [.. Enumerable.Range(0, count).Select(i => new StoreCandidate($"logstore-{i}", "", true))];
        var replicas = Enumerable.Range(0, 1000 * count)
            .SelectMany(segment => StoreSelection.Select(s_twoOfThree, stores, [], "log", segment).Stores);
        Assert.All(replicas.CountBy(id => id), store => Assert.InRange(store.Value, 2800, 3200));
    }

    [Fact]
    public void Store_that_is_down_is_selected_last()
    {
        StoreCandidate[] four = [new("a", "", true), new("b", "", false), new("c", "", true), new("d", "", true)];
        for (var segment = 0; segment < 20; segment++)
        {
            Assert.DoesNotContain("b", StoreSelection.Select(s_twoOfThree, four, [], "log", segment).Stores);
            Assert.Equal(["a", "b", "c"], StoreSelection.Select(s_twoOfThree, four[..3], [], "log", segment).Stores.Order());
        }
    }

    [Fact]
    public void Only_stores_of_the_named_zones_are_taken_and_a_zone_without_stores_is_refused()
    {
        StoreCandidate[] stores = [new("a", "r1", true), new("b", "r2", true), new("c", "r2", true), new("d", "r3", true)];
        for (var segment = 0; segment < 20; segment++)
        {
            Assert.Equal(["a", "b", "c"], StoreSelection.Select(s_twoOfThree, stores, ["r1", "r2"], "log", segment).Stores.Order());
        }

        var error = Expect.Kind(ErrorKind.Unavailable, () => StoreSelection.Select(s_twoOfThree, stores, ["r1", "r4"], "log", 0));
        Assert.Contains(
            "expected a log store in zone 'r4' (Woodpecker:Zones), found zones 'r1', 'r2', 'r3'",
            error.Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a b", "a b", "expected 3 log stores, 2 of them up, found 2 with 2 up")]
    [InlineData("a b c", "a", "expected 3 log stores, 2 of them up, found 3 with 1 up (a up, b down, c down)")]
    [InlineData("", "", "found 0 with 0 up")]
    public void Too_few_stores_are_reported(string known, string up, string reason)
    {
        var ids = known.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        StoreCandidate[] stores = [.. ids.Select(id => new StoreCandidate(id, "", up.Contains(id, StringComparison.Ordinal)))];
        var error = Expect.Kind(ErrorKind.Unavailable, () => StoreSelection.Select(s_twoOfThree, stores, [], "log", 0));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("2/")]
    [InlineData("a,b,c")]
    [InlineData("4/a,b,c")]
    [InlineData("0/a,b,c")]
    [InlineData("2/a,,c")]
    [InlineData("2/a,b,a")]
    public void Record_without_replicas_is_rejected(string? text) =>
        Expect.Kind(ErrorKind.Corrupted, () => ReplicaSet.Parse("log", 3, text));

    [Fact]
    public void Record_names_its_replicas() => Assert.Equal("2/a,b,c", ReplicaSet.Parse("log", 3, "2/a,b,c").ToString());
}
