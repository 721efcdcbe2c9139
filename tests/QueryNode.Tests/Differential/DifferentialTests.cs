using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests.Differential;

/// <summary>Every search and query option, in every segment state and with every kind of delete, against a plain scan (Q1, Q5).</summary>
public sealed class DifferentialTests
{
    private static readonly (string Name, SearchRequest Request)[] s_searches =
        [.. Cases.Targets.SelectMany(Cases.Searches, (t, c) => ($"{t.Metric} search of field {t.VectorField}, {c.Name}", c.Request))];

    public static IEnumerable<object[]> Scenarios =>
        Enum.GetValues<State>().SelectMany(_ => Enum.GetValues<Deletes>(), (state, deletes) => new object[] { state, deletes });

    public static IEnumerable<object[]> Efforts =>
        Cases.Efforts.SelectMany(e => e.Value.States, (effort, state) => new object[] { effort.Key, state });

    [Theory]
    [MemberData(nameof(Scenarios))]
    [Trait("Speed", "Slow")]
    public async Task Every_read_equals_a_plain_scan(State state, Deletes deletes)
    {
        await using var scenario = await Scenario.StartAsync(state, deletes);
        // These states differ from another one only in the index of dense vectors.
        var isDenseOnly = state is State.GrowingGraph or (> State.Graph and <= State.Lists) or State.ColdLists
            && Environment.GetEnvironmentVariable("MINIMILVUS_LONG") != "1";
        await CompareAsync(scenario, s_searches.Where(s => !isDenseOnly || !s.Request.Queries.IsEmpty), isDenseOnly ? [] : Cases.Queries());

        await scenario.SetTimeToLiveAsync(Dataset.LastSecond - 21); // Expires one whole segment and half of each other one.
        await CompareAsync(scenario, Cases.Targets.Select(t => ($"{t.Metric} search", t)), Cases.Queries().Where(
            q => q.Name.Split(',')[0] is "all" or "count of all" or "cut at an upsert"));
        await scenario.AssertStateAsync();
    }

    [Theory]
    [MemberData(nameof(Efforts))]
    [Trait("Speed", "Slow")]
    public async Task Effort_option_reaches_the_index_and_affects_only_recall(string option, State state)
    {
        await using var scenario = await Scenario.StartAsync(state, Deletes.InFiles, isColdSearchExact: false);
        var (least, raised) = (0L, 0L);
        foreach (var target in Cases.Targets.Where(t => !t.Queries.IsEmpty))
        {
            var request = Cases.LeastEffort(target) with { TopK = 1 }; // For more hits, cold segments this small are scanned.
            least += (await scenario.SearchAsync(request)).Cost.DistancesComputed;
            raised += (await scenario.SearchAsync(Cases.Efforts[option].Raise(request))).Cost.DistancesComputed;
        }

        Assert.True(least < raised, $"expected more than {least} distances, found {raised}");
        foreach (var (_, request) in s_searches.Where(s => s.Request is { Queries.IsEmpty: false, QueryCount: 1, Options.IsPage: false }))
        {
            var result = await scenario.SearchAsync(Cases.LeastEffort(request));
            var (found, most) = (World.Keys(result.Keys).Zip(result.Scores).ToList(), scenario.Reference.Search(request, 0).Count);
            var unmatched = found.ToList();
            var ranked = scenario.Reference.Rank(request, 0).Where(h => found.Contains((h.Row.Key, h.Score))).DistinctBy(h => h.Row.Id);
            AssertEqual(ranked.Select(h => (h.Row.Key, h.Score)).Where(unmatched.Remove).ToList(), found);
            Assert.InRange(found.Count, request.Options.Radius is null ? most : 1, most);
        }
    }

    [Fact]
    public void Every_option_and_metric_has_a_case()
    {
        var efforts = Cases.Efforts.Values.Select(e => e.Raise(Cases.LeastEffort(Cases.Targets[0])));
        // The collection is set by the scenario.
        Assert.Equal(["Collection"], NeverVaried(typeof(SearchRequest), [.. s_searches.Select(s => s.Request), .. efforts]));
        Assert.Equal(["Collection"], NeverVaried(typeof(RetrieveRequest), [.. Cases.Queries().Select(q => q.Request)]));
        Assert.Empty(Enum.GetValues<MetricType>().Except(Cases.Targets.Select(t => t.Metric)));
    }

    /// <summary>The properties that have the same value in all requests, including those of nested options.</summary>
    private static IEnumerable<string> NeverVaried(Type type, object?[] requests) =>
        type.GetProperties().Where(p => p.CanWrite).SelectMany(property =>
        {
            object?[] values = [.. requests.OfType<object>().Select(property.GetValue).Distinct()];
            var inner = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            var isNested = inner == typeof(ReadPoint) || (inner.Name.EndsWith("Options", StringComparison.Ordinal) && !inner.IsEnum);
            return isNested ? NeverVaried(inner, values) : values.Length > 1 ? [] : [property.Name];
        });

    private static async Task CompareAsync(
        Scenario scenario, IEnumerable<(string, SearchRequest)> searches, IEnumerable<(string, RetrieveRequest)> queries)
    {
        var failures = new List<string>();
        await RunAsync(searches, CompareSearchAsync);
        await RunAsync(queries, CompareQueryAsync);
        Assert.True(failures.Count == 0, $"{failures.Count} cases differ:\n{string.Join('\n', failures.Take(5))}");

        async Task RunAsync<T>(IEnumerable<(string, T)> cases, Func<Scenario, T, Task> compare)
        {
            foreach (var (name, request) in cases)
            {
                if (await Record.ExceptionAsync(() => compare(scenario, request)) is { } failure)
                {
                    failures.Add($"{name}: {(failure is Xunit.Sdk.XunitException ? failure.Message : failure.ToString())}");
                }
            }
        }
    }

    private static async Task CompareSearchAsync(Scenario scenario, SearchRequest request)
    {
        var queries = Enumerable.Range(0, request.QueryCount).Select(query => scenario.Reference.Search(request, query)).ToList();
        var (hits, found) = (queries.SelectMany(q => q).ToList(), await scenario.SearchAsync(request));
        AssertEqual(hits.Select(h => (h.Row.Key, h.Score)), World.Keys(found.Keys).Zip(found.Scores));
        AssertEqual(queries.Select(q => q.Count), found.Counts);
        AssertEqual(request.Options.IsByElement ? hits.Select(h => h.Element) : [], found.Elements);
        AssertOutput(scenario, hits.ConvertAll(h => h.Row), request.OutputFields, found.Columns);
        if (request.Options.IsPage && hits.Count > 0)
        {
            await CompareSearchAsync(scenario, Cases.NextPage(request, hits[^1]));
        }
    }

    private static async Task CompareQueryAsync(Scenario scenario, RetrieveRequest request)
    {
        var (rows, found) = (scenario.Reference.Retrieve(request), await scenario.RetrieveAsync(request));
        AssertOutput(scenario, rows, request.OutputFields, found.Columns);
        Assert.Equal(rows.Count, found.Count);
    }

    private static void AssertOutput(Scenario scenario, List<Row> rows, ImmutableArray<FieldId> fields, ImmutableArray<Column> columns)
    {
        AssertEqual(fields.Select(f => (f, rows.Count)), columns.Select(c => (c.Field, c.Count)));
        foreach (var found in columns)
        {
            var expected = found.Field != FieldId.Timestamp ? Dataset.ColumnOf(found.Field, rows)
                : new ScalarColumn<long>(found.Field, DataType.Int64, rows.Select(r => (long)scenario.At(r.Second).Value).ToArray());
            for (var i = 0; i < rows.Count; i++)
            {
                if (expected.IsNull(i) != found.IsNull(i) || !(expected.IsNull(i) || expected.HasSameValues(i, found, i, 1)))
                {
                    Assert.Fail($"field {found.Field} of key {rows[i].Key}: expected {expected.TextAt(i)}, found {found.TextAt(i)}");
                }
            }
        }
    }

    /// <summary>Calls xunit only to describe a difference, because its comparison is slower than the search.</summary>
    private static void AssertEqual<T>(IEnumerable<T> expected, IEnumerable<T> found)
    {
        if (!expected.SequenceEqual(found))
        {
            Assert.Equal(expected.ToList(), found.ToList());
        }
    }
}
