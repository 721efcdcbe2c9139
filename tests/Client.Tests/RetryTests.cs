using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MilvusStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Client.Tests;

/// <summary>Retries and timeouts, with scripted replies and a manual clock.</summary>
public sealed class RetryTests
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(1);
    private static readonly MilvusClientOptions s_noBackoff = new() { Retry = new() { InitialBackoff = TimeSpan.Zero } };
    private static readonly RpcException s_broken = new(new Status(StatusCode.Unavailable, "connection lost"));
    private readonly FakeServer _server = new();
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Rate_limited_write_is_retried_until_it_succeeds_and_each_retry_is_logged()
    {
        var log = new RecordingLogger();
        _server.Reply("Insert", Reply(8, retriable: true), Reply(1, retriable: true), Reply(0));
        await InsertAsync(s_noBackoff with { LoggerFactory = log });
        Assert.Equal(3, _server.Requests.Count);
        Assert.Equal([LogLevel.Warning, LogLevel.Warning, LogLevel.Debug], log.Entries.Select(e => e.Level));
        Assert.Equal("Insert: attempt 1 failed; retrying in 0 ms: error 8", log.Entries.First().Message);
    }

    [Theory]
    [InlineData(1100, false)]
    [InlineData(10001, false)]
    [InlineData(10001, true)]
    public async Task Invalid_write_or_unknown_outcome_is_not_retried(int code, bool retriable)
    {
        _server.Reply("Insert", Reply(code, retriable), Reply(0));
        Assert.Equal(code, (await Assert.ThrowsAsync<MilvusException>(() => InsertAsync(s_noBackoff))).ErrorCode);
        Assert.Single(_server.Requests);
    }

    [Theory]
    [InlineData(StatusCode.Unavailable, 7)]
    [InlineData(StatusCode.Unauthenticated, 1)]
    [InlineData(StatusCode.ResourceExhausted, 1)]
    public async Task Transport_error_is_retried_only_for_a_repeatable_request_to_an_unavailable_server(StatusCode code, int reads)
    {
        using var client = _server.Connect(s_noBackoff);
        var books = client.GetCollection("books");
        await CheckAsync("Query", reads, () => books.QueryAsync("id > 0"));
        await CheckAsync("Search", reads, () => books.SearchAsync("words", ["fox"], 1));
        await CheckAsync("HybridSearch", reads, () => books.HybridSearchAsync([], new RrfReranker(), 1));
        await CheckAsync("DescribeCollection", reads, () => books.DescribeAsync());
        await CheckAsync("AlterAlias", reads, () => client.AlterAliasAsync("books", "library"));
        await CheckAsync("RenameCollection", 1, () => books.RenameAsync("novels"));
        await CheckAsync("CheckHealth", 1, () => client.HealthAsync());
        await CheckAsync("Insert", 1, () => books.InsertAsync(RealServer.Rows(1)));
        await CheckAsync("Upsert", 1, () => books.UpsertAsync(RealServer.Rows(1)));
        await CheckAsync("Delete", 1, () => books.DeleteAsync("id > 0", null));
        await CheckAsync("DropCollection", 1, () => books.DropAsync());

        async Task CheckAsync(string method, int attempts, Func<Task> call)
        {
            _server.Reply(method, new RpcException(new Status(code, "failed")));
            Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(call)).StatusCode);
            Assert.Equal((method, attempts), (method, _server.Requests.Count(r => r.Method == method)));
        }
    }

    [Fact]
    public async Task Unknown_outcome_is_retried_under_one_key_if_the_server_deduplicates()
    {
        _server.Reply("AllocTimestamp", s_broken, Timestamp(deduplicates: true));
        _server.Reply("Insert", Reply(8, retriable: true), Reply(10001), s_broken, Reply(0));
        await InsertAsync(s_noBackoff);
        Assert.Equal([null, null, "first", "first", "42", "42"], _server.Headers.Select(h => h.GetValue(IdempotencyHeaders.SentAfter)));
        Assert.NotNull(Assert.Single(_server.Headers.Skip(2).Select(h => h.GetValue(IdempotencyHeaders.Key)).Distinct()));
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    public async Task Callers_key_is_sent_unchanged_and_retried_only_if_the_server_deduplicates(bool deduplicates, int attempts)
    {
        _server.Reply("AllocTimestamp", Timestamp(deduplicates)).Reply("Insert", Reply(10001), Reply(0));
        using var client = _server.Connect(s_noBackoff);

        await Record.ExceptionAsync(
            () => client.GetCollection("books").InsertAsync(RealServer.Rows(1), new InsertParameters { IdempotencyKey = "order 7" }));

        Assert.Equal(Enumerable.Repeat("order 7", attempts), _server.Headers.Skip(1).Select(headers => Assert.Single(headers).Value));
    }

    [Fact]
    public async Task Server_that_has_answered_is_awaited_through_its_restart()
    {
        object[] restart = [.. Enumerable.Repeat(s_broken, 20), .. Enumerable.Repeat(Reply(1, retriable: true), 20)];
        _server.Reply("AllocTimestamp", Timestamp(deduplicates: true)).Reply("Insert", [.. restart, Reply(8, retriable: true), Reply(0)]);
        await InsertAsync(s_noBackoff);
        Assert.Equal(42, _server.Requests.Count(r => r.Method == "Insert"));
    }

    [Fact]
    public async Task Server_that_stays_down_is_awaited_until_the_timeout()
    {
        _server.Reply("AllocTimestamp", Timestamp(deduplicates: true)).Reply("Insert", s_broken);
        var time = new SkippingTime();

        var error = await Assert.ThrowsAsync<RpcException>(() => InsertAsync(new MilvusClientOptions { TimeProvider = time }));

        Assert.Same(s_broken, error);
        Assert.InRange(time.Delays.Sum(delay => delay.TotalSeconds), 298, 300);
    }

    [Fact]
    public async Task Explicit_limit_of_attempts_also_applies_to_a_restart()
    {
        _server.Reply("AllocTimestamp", Timestamp(deduplicates: true)).Reply("Insert", s_broken, s_broken, s_broken, Reply(0));
        var options = s_noBackoff with { Retry = s_noBackoff.Retry with { MaxAttempts = 3 } };
        await Assert.ThrowsAsync<RpcException>(() => InsertAsync(options));
        Assert.Equal(3, _server.Requests.Count(r => r.Method == "Insert"));
    }

    [Fact]
    public async Task Rejected_retry_does_not_hide_an_unknown_outcome()
    {
        _server.Reply("AllocTimestamp", Timestamp(deduplicates: true)).Reply("Insert", Reply(10001), Reply(8, retriable: true));
        Assert.True((await Assert.ThrowsAsync<MilvusException>(() => InsertAsync(s_noBackoff))).IsOutcomeUnknown);
    }

    [Fact]
    public async Task Server_gets_no_key_and_no_retry_until_it_states_that_it_deduplicates()
    {
        _server.Reply("AllocTimestamp", Timestamp(deduplicates: false), Timestamp(deduplicates: true));
        _server.Reply("Insert", Reply(10001), Reply(0));
        using var client = _server.Connect(s_noBackoff with { TimeProvider = _time });
        var books = client.GetCollection("books");
        await Assert.ThrowsAsync<MilvusException>(() => books.InsertAsync(RealServer.Rows(1)));
        _time.Advance(TimeSpan.FromSeconds(11));
        await books.InsertAsync(RealServer.Rows(1));
        await books.InsertAsync(RealServer.Rows(1));
        Assert.Equal(["AllocTimestamp", "Insert", "AllocTimestamp", "Insert", "Insert"], _server.Requests.Select(r => r.Method));
        var keys = _server.Headers.Select(h => h.GetValue(IdempotencyHeaders.Key)).ToList();
        Assert.Null(keys[1]);
        Assert.NotEqual(keys[3], keys[4]);
    }

    [Fact]
    public async Task Backoff_doubles_up_to_its_maximum_and_the_last_error_is_thrown()
    {
        _server.Reply("Insert", Reply(8, retriable: true));
        var time = new SkippingTime();
        var options = new MilvusClientOptions { TimeProvider = time, DefaultTimeout = Timeout.InfiniteTimeSpan };
        Assert.True((await Assert.ThrowsAsync<MilvusException>(() => InsertAsync(options))).IsRetriable);
        int[] ceilings = [100, 200, 400, 800, 1600, 2000];
        Assert.Equal(ceilings.Length, time.Delays.Count);
        Assert.All(time.Delays, (delay, i) => Assert.InRange(delay.TotalMilliseconds, ceilings[i] / 2, ceilings[i]));
        Assert.Equal(7, _server.Requests.Count);
    }

    [Fact]
    public async Task Retry_that_would_start_after_the_timeout_is_not_attempted()
    {
        _server.Reply("Insert", Reply(8, retriable: true));
        var insert = InsertAsync(new MilvusClientOptions { TimeProvider = _time, DefaultTimeout = TimeSpan.FromMilliseconds(40) });
        await Assert.ThrowsAsync<MilvusException>(() => insert.WaitAsync(s_patience));
        Assert.Single(_server.Requests);
    }

    [Fact]
    public async Task Unanswered_write_times_out_after_five_minutes_and_is_not_resent()
    {
        _server.Hang("Insert");
        var insert = InsertAsync(new MilvusClientOptions { TimeProvider = _time });
        _time.Advance(TimeSpan.FromSeconds(299));
        Assert.Equal(1, _time.Armed);
        _time.Advance(TimeSpan.FromSeconds(1));
        var error = await Assert.ThrowsAsync<RpcException>(() => insert.WaitAsync(s_patience));
        Assert.Equal(StatusCode.DeadlineExceeded, error.StatusCode);
        Assert.Single(_server.Requests);
    }

    [Fact]
    public async Task Wait_of_many_requests_may_exceed_the_timeout()
    {
        _server.Reply("GetLoadingProgress", new GetLoadingProgressResponse(), new GetLoadingProgressResponse { Progress = 100 });
        using var client = _server.Connect(new MilvusClientOptions { TimeProvider = _time });
        var wait = client.GetCollection("books").WaitForCollectionLoadAsync(waitingInterval: TimeSpan.FromHours(1));
        _time.Advance(TimeSpan.FromHours(1));
        await wait.WaitAsync(s_patience);
        Assert.Equal(2, _server.Requests.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cancellation_is_reported_as_by_gRPC_during_a_request_and_during_backoff(bool hangs)
    {
        _server.Reply("Insert", Reply(8, retriable: true));
        if (hangs)
        {
            _server.Hang("Insert");
        }
        using var cancel = new CancellationTokenSource();
        var insert = InsertAsync(new MilvusClientOptions { TimeProvider = _time }, cancel.Token);
        await cancel.CancelAsync();
        Assert.Equal(StatusCode.Cancelled, (await Assert.ThrowsAsync<RpcException>(() => insert.WaitAsync(s_patience))).StatusCode);
    }

    [Fact]
    public void Options_are_validated_and_printed_without_the_password()
    {
        using var channel = GrpcChannel.ForAddress("http://127.0.0.1"); // Never connects.
        using MilvusClient withoutUser = new(channel, null), withOptions = new(channel, s_noBackoff);
        Assert.Throws<ArgumentOutOfRangeException>(
            "DefaultTimeout", () => new MilvusClient(channel, s_noBackoff with { DefaultTimeout = TimeSpan.Zero }));
        Assert.Throws<ArgumentOutOfRangeException>(
            "Retry.MaxAttempts", () => new MilvusClient(channel, s_noBackoff with { Retry = new() { MaxAttempts = 0 } }));
        Assert.DoesNotContain("secret", (s_noBackoff with { Password = "secret" }).ToString(), StringComparison.Ordinal);
    }

    private static Contracts.Wire.Milvus.MutationResult Reply(int code, bool retriable = false) =>
        new() { Status = new MilvusStatus { Code = code, Retriable = retriable, Reason = $"error {code}" } };

    private static AllocTimestampResponse Timestamp(bool deduplicates) =>
        new() { Status = new() { ExtraInfo = { [deduplicates ? IdempotencyHeaders.Supported : "other"] = "1" } }, Timestamp = 42 };

    private async Task InsertAsync(MilvusClientOptions options, CancellationToken ct = default)
    {
        using var client = _server.Connect(options);
        await client.GetCollection("books").InsertAsync(RealServer.Rows(1), cancellationToken: ct);
    }

    /// <summary>Records each delay and ends it immediately. Its clock is the sum of the delays.</summary>
    private sealed class SkippingTime : TimeProvider
    {
        public List<TimeSpan> Delays { get; } = [];

        public override long GetTimestamp() => (long)(Delays.Sum(delay => delay.TotalSeconds) * TimestampFrequency);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime != Timeout.InfiniteTimeSpan && state is not CancellationTokenSource)
            {
                Delays.Add(dueTime);
                dueTime = TimeSpan.Zero;
            }
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
