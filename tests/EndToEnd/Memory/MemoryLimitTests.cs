using MiniMilvus.Contracts.Wire.Common;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Tries each stated limit just below and just above, on a heap of 256 MiB, of which one call may use a third (Q11, Q21). No request
/// exhausts the memory, and another collection accepts every write meanwhile.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class MemoryLimitTests(LimitRequests requests) : IClassFixture<LimitRequests>
{
    private const int MiB = 1 << 20;
    private const int Backpressure = 8, AtCapacity = 250, Invalid = 1100, TooLarge = 1102;

    private static readonly Dictionary<string, Limit> s_limits = new()
    {
        // What the memory limits.
        ["bytes of a REST body"] = new((r, n) => r.PadRestAsync(n), 28 * MiB, 29 * MiB),
        ["bytes of a gRPC request"] = new((r, n) => r.PadGrpcAsync(n, isCompressed: false), 16 * MiB, 18 * MiB),
        ["bytes of a compressed request"] = new((r, n) => r.PadGrpcAsync(n, isCompressed: true), 12 * MiB, 14 * MiB),
        ["texts of a REST insert"] = new((r, n) => r.InsertTextsOverRestAsync(n), 3_450, 3_800),
        ["texts of a gRPC insert"] = new((r, n) => r.InsertTextsAsync(n), 3_450, 3_800),
        ["short rows of an insert"] = new((r, n) => r.InsertShortRowsAsync(n), 345_000, 435_000),
        ["rows with versions"] = new((r, n) => r.InsertVersionsAsync(n), 65_000, 90_000),
        ["arrays of small numbers"] = new((r, n) => r.InsertArraysAsync(n), 930, 1_100),
        ["keys in a filter"] = new((r, n) => r.CountAsync($"id in [{string.Join(',', Enumerable.Range(0, n))}]"), 365_000, 400_000),
        ["keys in a REST template"] = new((r, n) => r.QueryKeysOverRestAsync(n), 250_000, 295_000),
        ["conditions in a filter"] = new((r, n) => r.CountAsync(Repeat("id==1", n, " or ")), 115_000, 127_000),
        ["texts of a result"] = new((r, n) => r.QueryAsync(LimitRequests.Texts, $"id < {n}", "t"), 1_400, 1_500),
        ["rows of an ordering"] = new((r, n) => r.QueryAsync(LimitRequests.Numbers, $"id < {n}", "id", "id:desc"), 145_000, 170_000),
        ["hits of a search"] = new((r, n) => r.SearchAsync(queries: n, limit: 16_384), 24, 27),
        ["hits of a range search"] = new((r, n) => r.SearchAsync(queries: n, limit: 16_384, isRange: true), 24, 1_000),
        ["hits of a hybrid search"] = new((r, n) => r.HybridSearchAsync(searches: n, limit: 16_384), 23, 37),
        ["vertices of a star"] = new((r, n) => r.RelateAsync(Star(n)), 600, 630),

        // Fixed limits. Where the memory is less, it rejects both requests.
        ["characters of a filter"] = new((r, n) => r.CountAsync("id==1".PadRight(n)), 1 << 24, (1 << 24) + 1) { BelowGets = TooLarge },
        ["list values"] = new((r, n) => r.CountAsync($"id in [{Repeat("1", n, ",")}]"), 1 << 21, (1 << 21) + 1) { BelowGets = TooLarge },
        ["levels of a filter"] = new((r, n) => r.CountAsync(Repeat("not ", n) + "(id==1)"), 190, 201) { AboveGets = Invalid },
        ["limit of a search"] = new((r, n) => r.SearchAsync(queries: 1, limit: n), 16_384, 16_385) { AboveGets = Invalid },
        ["queries of a search"] = new((r, n) => r.SearchAsync(queries: n, limit: 1), 16_384, 16_385) { AboveGets = Invalid },
        ["searches of a hybrid search"] = new((r, n) => r.HybridSearchAsync(searches: n, limit: 1), 1_024, 1_025) { AboveGets = Invalid },
        ["characters of a text"] = new((r, n) => r.AnalyzeAsync(Repeat("a ", n / 2)), 1 << 20, (1 << 20) + 2) { AboveGets = Invalid },
        ["tokens, in 1,024s"] = new((r, n) => r.AnalyzeAsync([.. Enumerable.Repeat(Repeat("a ", 1024), n)]), 600, 1_025),
        ["bytes of a row"] = new((r, n) => r.InsertWideRowAsync(n), (4 * MiB) - 65_536, (4 * MiB) + 65_536),
        ["text of phrase_match"] = new((r, n) => r.MatchAsync("phrase_match", Words(n)), 1 << 16, (1 << 16) + 1) { AboveGets = Invalid },
        ["text of text_match"] = new((r, n) => r.MatchAsync("text_match", Words(n)), 1 << 20, (1 << 20) + 1) { AboveGets = Invalid },
        ["word of text_match"] = new((r, n) => r.MatchAsync("text_match", new('a', n)), 1 << 16, (1 << 16) + 1) { AboveGets = Invalid },
        ["crossings"] = new((r, n) => r.RelateAsync(Star(n)), 1_030, 1_050) { BelowGets = TooLarge, AboveGets = Invalid },
        ["triangles at a point"] = new((r, n) => r.RelateAsync(Fan(n)), 150, 170) { AboveGets = Invalid },
        ["nearby edges"] = new((r, n) => r.RelateAsync(Hatching(n)), 4_400, 4_500) { AboveGets = Invalid },
        ["subscribers"] = new((r, n) => r.SubscribeAsync(n, areNamed: false), 256, 257) { AboveGets = AtCapacity },
        ["named subscriptions"] = new((r, n) => r.SubscribeAsync(n, areNamed: true), 64, 65) { AboveGets = AtCapacity },
        ["rows of a delete"] = new((r, n) => r.DeleteAsync(n), 1_000_000, 1_000_001),
        ["rows of a query"] = new((r, n) => r.QueryManyAsync(n), 1_000_000, 1_000_001) { BelowGets = TooLarge },

        // The schema. A collection that is accepted gets a row of the largest size.
        ["fields"] = new((r, n) => r.InsertFieldsAsync(n), 64, 65) { AboveGets = Invalid },
        ["shards"] = new((r, n) => r.InsertIntoShardsAsync(n), 16, 17) { AboveGets = Invalid },
        ["partitions"] = new((r, n) => r.CreatePartitionsAsync(n, nameLength: 5), 1_024, 1_025) { AboveGets = AtCapacity },
        ["characters of a name"] = new((r, n) => r.CreatePartitionsAsync(2, nameLength: n), 255, 256) { AboveGets = Invalid },
        ["vector fields"] = new((r, n) => r.InsertVectorsAsync(fields: n, dim: 32_768), 10, 11) { AboveGets = Invalid },
        ["dimensions"] = new((r, n) => r.InsertVectorsAsync(fields: 2, dim: n), 32_768, 32_769) { AboveGets = Invalid },
        ["bytes of a text"] = new((r, n) => r.InsertValueAsync("VarChar", new string('x', n)), 65_535, 65_536) { AboveGets = Invalid },
        ["bytes of JSON"] = new((r, n) => r.InsertValueAsync("JSON", new int[n / 2]), 65_534, 65_538) { AboveGets = Invalid },
        ["elements of an array"] = new((r, n) => r.InsertValueAsync("Array", new int[n]), 4_096, 4_097) { AboveGets = Invalid },

        // Jobs.
        ["files of an import"] = new((r, n) => r.ImportFilesAsync(n), 1_024, 1_025) { AboveGets = Invalid },
        ["bytes of a CSV row"] = new((r, n) => r.ImportRowAsync("csv", n), 3 * MiB, 5 * MiB) { AboveGets = LimitRequests.JobFailed },
        ["bytes of a JSON row"] = new((r, n) => r.ImportRowAsync("json", n), 3 * MiB, 9 * MiB) { AboveGets = LimitRequests.JobFailed },
        ["bytes of a Parquet page"] = new((r, n) => r.ImportPageAsync(n), 60 * MiB, 65 * MiB) { AboveGets = LimitRequests.JobFailed },
        ["bytes of a default value"] = new((r, n) => r.ImportDefaultsAsync(n), 30_000, 65_536) { AboveGets = Invalid },
    };

    public static TheoryData<string> Names => [.. s_limits.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Limit_is_a_rejection_that_spares_other_collections(string name)
    {
        var limit = s_limits[name];
        foreach (var (size, expected) in new[] { (limit.Above, limit.AboveGets), (limit.Below, limit.BelowGets) })
        {
            var answering = expected == 0 ? SendUntilAcceptedAsync(limit, size) : limit.Send(requests, size);
            do
            {
                await requests.WriteToNeighborAsync();
            }
            while (await Task.WhenAny(answering, Task.Delay(50)) != answering);

            var answer = await answering;
            Assert.True(answer.Code == expected, $"{size}: expected code {expected}, found {answer}");
            await requests.Server.AssertReleasedAsync();
        }
    }

    /// <summary>The rows of earlier cases can cause backpressure, which must end.</summary>
    private async Task<Status> SendUntilAcceptedAsync(Limit limit, int size)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var answer = await limit.Send(requests, size);
        while (answer.Code == Backpressure && !deadline.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            answer = await limit.Send(requests, size);
        }

        return answer;
    }

    private static string Words(int characters) => string.Join(' ', Enumerable.Range(0, characters / 3))[..characters];

    /// <summary>A line that crosses itself about 0.46 times the square of its vertices.</summary>
    private static string Star(int vertices)
    {
        var points = Enumerable.Range(0, vertices).Select(i => FormattableString.Invariant($"{Math.Cos(2.9 * i)} {Math.Sin(2.9 * i)}"));
        return $"LINESTRING ({string.Join(", ", points)})";
    }

    /// <summary>Parallel lines whose bounding boxes all overlap, which takes about the square of their number in comparisons.</summary>
    private static string Hatching(int lines) =>
        $"MULTILINESTRING ({string.Join(", ", Enumerable.Range(0, lines).Select(i => $"({i}e-3 0, {i + 50_000}e-3 50)"))})";

    private static string Fan(int triangles) =>
        $"MULTIPOLYGON ({string.Join(", ", Enumerable.Range(0, triangles).Select(i => $"((0 0, {2 * i} 9, {(2 * i) + 1} 9, 0 0))"))})";

    private static string Repeat(string text, int count, string separator = "") => string.Join(separator, Enumerable.Repeat(text, count));

    private sealed record Limit(Func<LimitRequests, int, Task<Status>> Send, int Below, int Above)
    {
        public int BelowGets { get; init; }

        public int AboveGets { get; init; } = TooLarge;
    }
}
