using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host.Tests.Compatibility;

namespace MiniMilvus.Host.Tests;

/// <summary>What a server reports about its reads, and which of them reach the log and the trace.</summary>
public sealed class SlowReadTests
{
    private const string Rows = """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 0], "t": "a"}, {"id": 2, "vector": [0, 1]}]}""";

    private readonly FinishedReads _reads = new();

    [Theory]
    [InlineData("search", """ "data": [[1, 0]], "filter": "t == 'a'" """, "Search", 2, 1)]
    [InlineData("hybrid_search", """ "search": [{"data": [[1, 0]], "annsField": "vector", "limit": 5}], "limit": 5 """,
        "HybridSearch", 0, 2)]
    [InlineData("query", """ "filter": "t == 'a'" """, "Query", 2, 1)]
    [InlineData("get", """ "id": [1] """, "Query", 0, 0)]
    [Trait("Speed", "Slow")]
    public Task Read_through_an_alias_reports_its_collection_and_rows(
        string route, string members, string operation, long filtered, long searched) => RunAsync(new(), async server =>
    {
        await server.GetAsync("aliases/create", """{"collectionName": "c", "aliasName": "a"}""");
        await server.GetAsync($"entities/{route}", $$"""{"collectionName": "a", {{members}}}""");
        var read = await _reads.NextAsync();
        Assert.Equal((operation, "c", ReadOutcome.Completed), (read.Operation, read.Collection?.Name, read.Outcome));
        Assert.Equal((filtered, searched), (read.Times.FilteredRows, read.Times.SearchedRows));
        Assert.NotEqual(TimeSpan.Zero, read.Times.Searching);
        Assert.Equal(filtered > 0, read.Times.Filtering > TimeSpan.Zero);
    });

    [Fact]
    public Task Read_that_times_out_is_reported_as_such() => RunAsync(new() { ReadTimeout = TimeSpan.FromSeconds(0.3) }, async server =>
    {
        var query = new SampleRequests("c").Query();
        query.GuaranteeTimestamp = Timestamp.FromUnixMilliseconds(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() + 25_000).Value;
        Assert.NotEqual(0, (await server.Grpc.QueryAsync(query)).Status.Code);
        Assert.Equal(ReadOutcome.TimedOut, (await _reads.NextAsync()).Outcome);
    });

    [Fact]
    [Trait("Speed", "Slow")]
    public Task Read_that_its_deadline_ends_is_reported_with_its_wait_for_the_log() => RunAsync(new(), async server =>
    {
        await server.GetAsync("entities/get", """{"collectionName": "c", "id": [1]}"""); // Opens the shard.
        await _reads.NextAsync();
        var query = new SampleRequests("c").Query();
        var now = TimeProvider.System.GetUtcNow();
        query.GuaranteeTimestamp = Timestamp.FromUnixMilliseconds(now.ToUnixTimeMilliseconds() + 25_000).Value;
        await Assert.ThrowsAsync<RpcException>(() => server.Grpc.QueryAsync(query, deadline: now.UtcDateTime.AddSeconds(3)).ResponseAsync);
        var read = await _reads.NextAsync();
        Assert.Equal(ReadOutcome.Cancelled, read.Outcome);
        Assert.NotEqual(TimeSpan.Zero, read.Times.Log);
    });

    [Fact]
    public void Log_omits_fast_reads_and_limits_the_rate_of_each_operation_and_outcome()
    {
        var (lines, time) = (new Lines(), new ManualTime());
        var log = new SlowReadLog(TimeSpan.FromSeconds(1), lines, time);
        log.Finish(Read(ReadOutcome.Completed, 999));
        log.Finish(Read(ReadOutcome.Failed, 999));
        Assert.Empty(lines);

        log.Finish(Read(ReadOutcome.Completed, 1000));
        log.Finish(Read(ReadOutcome.Completed, 2000));
        log.Finish(Read(ReadOutcome.TimedOut, 20));
        log.Finish(Read(ReadOutcome.TimedOut, 20) with { Operation = "Query" });
        time.Advance(TimeSpan.FromSeconds(10));
        var partial = Read(ReadOutcome.Completed, 3000);
        log.Finish(partial with { Times = partial.Times with { Unreported = TimeSpan.FromSeconds(2) } });

        const string Phases = "waiting for the log 1, loading 2, filtering 3, searching 4";
        const string Scanned = "rows scanned: 5 by filters, 6 by searches";
        string[] expected =
        [
            $"Search on an unknown collection completed after 1000 ms: {Phases}, other 990; {Scanned}",
            $"Search on an unknown collection timed out after 20 ms: {Phases}, other 10; {Scanned}",
            $"Query on an unknown collection timed out after 20 ms: {Phases}, other 10; {Scanned}",
            $"Search on an unknown collection completed after 3000 ms: {Phases}, other 990; {Scanned}. These figures omit 2000 ms on "
                + "query nodes that sent none; see their logs (1 similar messages were suppressed)",
        ];
        Assert.Equal(expected, lines);
    }

    [Fact]
    public void Span_has_the_figures_of_the_log_line()
    {
        using var span = new Activity("Search") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
        new SlowReadLog(TimeSpan.FromSeconds(1), new Lines(), new ManualTime()).Finish(Read(ReadOutcome.Cancelled, 20));
        Assert.Equal(
            "outcome=Cancelled log_ms=1 loading_ms=2 filtering_ms=3 searching_ms=4 other_ms=10 unreported_ms=0 "
                + "filtered_rows=5 searched_rows=6",
            string.Join(' ', span.TagObjects.Select(tag => $"{tag.Key["minimilvus.read.".Length..]}={tag.Value}")));
    }

    private static FinishedRead Read(ReadOutcome outcome, int milliseconds) => new(
        "Search", null, outcome, new ReadTimes(Ms(milliseconds), Ms(1), Ms(2), Ms(3), Ms(4)) { FilteredRows = 5, SearchedRows = 6 });

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private async Task RunAsync(Proxy.ProxyOptions proxy, Func<RestServer, Task> test)
    {
        await using var server = new RestServer();
        await server.StartAsync(TestHost.In(server.Folder) with { Proxy = proxy }, new() { Stations = _reads });
        await server.GetAsync("collections/create", """{"collectionName": "c", "dimension": 2}""");
        await server.GetAsync("entities/insert", Rows);
        await test(server);
    }

    private sealed class Lines : List<string>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}
