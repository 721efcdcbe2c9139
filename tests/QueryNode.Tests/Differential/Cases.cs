using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests.Differential;

/// <summary>
/// The requests of the differential test. A new option needs a row in <see cref="Searches"/> or <see cref="Queries"/> and its meaning in
/// <see cref="PlainScan"/>. If it only trades recall for time, it needs a row in <see cref="Efforts"/> instead.
/// </summary>
internal static class Cases
{
    private const string ByAge = "age < 60", ByKey = "id in [3, 40, 84, 120, 122, 130, 132, 161, 170, 180, 208, 251, 9999]";

    public static readonly ImmutableArray<VChannel> Channels =
        [.. Enumerable.Range(0, 2).Select(shard => VChannel.Of(new PChannel("p"), World.Collection, shard))];

    public static readonly Dictionary<string, Func<Row, bool>> Filters = new()
    {
        [""] = _ => true,
        [ByAge] = r => r.Age < 60,
        [ByKey] = r => r.Key is 40 or 84 or 120 or 122 or 130 or 132 or 161 or 170 or 180 or 208 or 251,
        ["color == \"red\" or age is null"] = r => r.Color == "red" || r.Age is null,
        ["text_match(body, \"fox\")"] = r => r.Text == "quick fox",
        ["phrase_match(body, \"fox quick\", 2) or phrase_match(body, \"dog lazy\", 1)"] = r => r.Text == "quick fox",
        ["tag != 1 and not (tag > 1 or json_contains(tag, 2))"] = r => r.Tag is not ("1" or "1.0" or "2" or "[1,2]"),
        [$"{ByAge} and (id == 40 or id == 122 or 170 == id or id in [208, 251, 40])"] =
            r => r.Age < 60 && r.Key is 40 or 122 or 170 or 208 or 251,
        ["not (id == 170 or id == 251 or tag == 1 or tag == true)"] =
            r => r.Key is not (170 or 251) && r.Tag is not ("1" or "1.0" or "true"),
        ["serial < 0"] = _ => false,
    };

    /// <summary>A search for each kind of vector and metric, with enough effort for every index to be exact.</summary>
    public static readonly SearchRequest[] Targets =
    [
        Target(Dataset.Euclidean, MetricType.L2), Target(Dataset.Product, MetricType.IP), Target(Dataset.Angular, MetricType.Cosine),
        Target(Dataset.Optional, MetricType.L2), Target(Dataset.Bits, MetricType.Hamming), Target(Dataset.Bits, MetricType.Jaccard),
        Target(Dataset.Sparse, MetricType.IP), Target(Dataset.Terms, MetricType.BM25), Target(Dataset.Lists, MetricType.MaxSimIP),
        Target(Dataset.Lists, MetricType.MaxSimL2), Target(Dataset.Lists, MetricType.MaxSimCosine),
        Target(Dataset.Lists, MetricType.IP, isByElement: true),
    ];

    /// <summary>Each row raises one option above <see cref="LeastEffort"/>, and lists the states that must then do more work.</summary>
    public static readonly Dictionary<string, (Func<SearchRequest, SearchRequest> Raise, State[] States)> Efforts = new()
    {
        ["ef"] = (r => r with { Options = r.Options with { Ef = 512 } },
        [
            State.GrowingGraph, State.InterimGraph, State.Graph, State.QuantizedGraph, State.Resident,
            State.ColdIndex, State.Forked,
        ]),
        ["probes"] = (r => r with { Options = r.Options with { Probes = 2 } }, [State.Lists]),
        ["many probes"] = (r => r with { Options = r.Options with { Probes = 127 } }, [State.Lists, State.ColdLists]),
    };

    private static readonly Dictionary<ReadFilter, Func<Row, bool>> s_meanings = Filters.ToDictionary(f => Where(f.Key), f => f.Value);

    private static ImmutableArray<FieldId> AllFields => [FieldId.Timestamp, .. Dataset.Schema.Fields.Select(f => f.Id).Reverse()];

    public static Func<Row, bool> MeaningOf(ReadFilter filter) => s_meanings[filter];

    private static ReadFilter Where(string text) => World.Where(text, Dataset.Schema);

    public static SearchRequest LeastEffort(SearchRequest request) =>
        request with { Options = request.Options with { Ef = 1, Probes = 1 } };

    public static IEnumerable<(string Name, SearchRequest Request)> Searches(SearchRequest r)
    {
        // Bounds are scores that occur, so that it matters whether they are inclusive.
        var scores = new PlainScan(Dataset.Rows, [], []).Rank(r, 0).Select(h => h.Score).Distinct().ToList();
        var (near, far) = (scores[1], scores[Math.Max(3, scores.Count / 3)]);
        foreach (var filter in Filters.Keys)
        {
            yield return ($"filter '{filter}'", r with { Where = Where(filter) });
        }

        yield return ("top 1", r with { TopK = 1 });
        yield return ("more hits than rows", r with { TopK = 1000 });
        yield return ("several queries", WithQueries(r, 3));
        yield return ("radius", r with { TopK = 200, Options = r.Options with { Radius = far } });
        yield return ("range filter", r with { Options = r.Options with { RangeFilter = near } });
        yield return ("range and filter",
            WithQueries(r, 2) with { Where = Where(ByAge), TopK = 30, Options = r.Options with { Radius = far, RangeFilter = near } });
        yield return ("partition", r with { Partitions = [World.Other] });
        yield return ("shard", r with { Channels = [Channels[1]] });
        yield return ("ignore growing", r with { Options = r.Options with { IgnoreGrowing = true } });
        yield return ("no output", r with { OutputFields = [] });
        yield return ("all output", r with { OutputFields = AllFields, SchemaVersion = 2 });
        yield return ("old guarantee", r with { Point = ReadPoint.AtLeast(At(12)) });
        yield return ("exactly at an insert", r with { Point = ReadPoint.Exactly(At(12)) });
        yield return ("exactly at an upsert", r with { Point = ReadPoint.Exactly(At(21)), TopK = 50 });
        yield return ("cut", r with { Point = Cut(0, 21), TopK = 50 });
        if (!r.Options.IsByElement)
        {
            var page = r with { TopK = 90, Options = r.Options with { IsPage = true } };
            yield return ("pages", page);
            yield return ("pages of several scans", page with { TopK = 4, Where = Where(ByAge) });
            yield return ("pages of a range",
                page with { TopK = 25, Where = Where(ByAge), Options = page.Options with { Radius = far, RangeFilter = near } });
            yield return ("pages after a score",
                page with { Options = page.Options with { After = new SearchPlace(near, null), Radius = far } });
        }
    }

    public static IEnumerable<(string Name, RetrieveRequest Request)> Queries()
    {
        var r = new RetrieveRequest
        {
            Collection = World.Collection, Channels = Channels, Point = ReadPoint.AtLeast(At(Dataset.LastSecond)),
            OutputFields = [Dataset.Serial],
        };
        (string Name, RetrieveRequest Request)[] scopes =
        [
            ("all", r),
            ("partition", r with { Partitions = [World.Other] }),
            ("shard", r with { Channels = [Channels[1]] }),
            ("ignore growing", r with { IgnoreGrowing = true }),
            ("old guarantee", r with { Point = ReadPoint.AtLeast(At(12)) }),
            ("exactly at an insert", r with { Point = ReadPoint.Exactly(At(12)) }),
            ("exactly at an upsert", r with { Point = ReadPoint.Exactly(At(21)) }),
            ("cut at an insert", r with { Point = Cut(1, 12) }),
            ("cut at an upsert", r with { Point = Cut(0, 21) }),
        ];
        (string Name, RetrieveRequest Request)[] shapes =
        [
            .. scopes,
            .. scopes.Select(s => ($"count of {s.Name}", s.Request with { CountOnly = true, OutputFields = [] })),
            ("limit", r with { Limit = 5 }),
            ("offset", r with { Offset = 4 }),
            ("offset and limit", r with { Offset = 3, Limit = 60 }),
            ("offset beyond the end", r with { Offset = 1000, Limit = 5 }),
            ("all output", r with { OutputFields = AllFields, SchemaVersion = 2, Limit = 70 }),
            ("order with nulls last", r with { Order = Order(new OrderTerm(World.Age, IsDescending: true)), Offset = 2, Limit = 9 }),
            ("order with nulls first", r with { Order = Order(new OrderTerm(World.Age, NullsFirst: true)), Limit = 50 }),
            ("order of insertion", r with { Order = Order(new OrderTerm(Dataset.Serial)), Limit = 90, Point = Cut(0, 21) }),
            ("order by two fields", r with { Order = Order(new(Dataset.Text, IsDescending: true), new(Dataset.Serial)), Limit = 4 }),
            ("order without a limit", r with { Order = Order(new OrderTerm(Dataset.Text)), OutputFields = AllFields, SchemaVersion = 2 }),
            ("page that ends by size", r with { PageBytes = 900, Limit = 1000 }),
            ("page that ends by limit", r with { PageBytes = 1 << 20, Limit = 50 }),
        ];
        return Filters.Keys.SelectMany(
            filter => shapes.Select(s => ($"{s.Name}, filter '{filter}'", s.Request with { Where = Where(filter) })));
    }

    public static SearchRequest NextPage(SearchRequest request, ScoredRow last) =>
        request with
        {
            Options = request.Options with { After = new(last.Score, new PrimaryKey(last.Row.Key), Dataset.PartitionOf(last.Row.Segment)) },
        };

    public static float[] QueryOf(SearchRequest request, int query) =>
        Dataset.VectorOf(request.VectorField, 1000 + (4 * query) + (request.Options.IsByElement ? 1 : 3));

    private static SearchRequest WithQueries(SearchRequest r, int count)
    {
        var queries = Enumerable.Range(0, count).Select(query => QueryOf(r, query));
        return Dataset.Schema.Find(r.VectorField)!.Type == DataType.FloatVector
            ? r with { QueryCount = count, Queries = queries.SelectMany(q => q).ToArray() }
            : r with { QueryCount = count, ByteQueries = [.. queries.Select(q => Dataset.Encode(r.VectorField, q))] };
    }

    private static RowOrder Order(params OrderTerm[] terms) => new([.. terms]);

    private static ReadPoint Cut(int shard, int second) =>
        new(At(Dataset.LastSecond), new(ReadCut.None.Confirmed.Add(Channels[shard], At(second))));

    private static Timestamp At(int second) => new(Dataset.TickOf(second));

    private static SearchRequest Target(FieldId field, MetricType metric, bool isByElement = false) => WithQueries(new SearchRequest
    {
        Collection = World.Collection, Channels = Channels, Point = ReadPoint.AtLeast(At(Dataset.LastSecond)),
        OutputFields = [Dataset.Serial],
        VectorField = field, Metric = metric, TopK = 12, Queries = default, QueryCount = 0,
        Options = new() { IsByElement = isByElement, Ef = 512, Probes = 64 },
    }, 1);
}
