using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts.Subscriptions;
using MilvusStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Client.Tests;

/// <summary>How a subscription reacts to failures, with scripted responses and a manual clock.</summary>
public sealed class SubscriptionResumeTests
{
    private static readonly MilvusClientOptions s_noBackoff = new() { Retry = new() { InitialBackoff = TimeSpan.Zero } };
    private static readonly SubscribeResponse s_drop = new() { Events = { new Event { Op = Event.Types.Op.Drop, Token = "end" } } };
    private readonly ScriptedCalls _calls = new();

    [Fact]
    public async Task Stream_resumes_from_its_last_token_after_every_kind_of_transient_failure()
    {
        var retriable = new SubscribeResponse { Status = new MilvusStatus { Code = 1, Retriable = true } };
        var changes = Subscribe(
            s_noBackoff, [Broken()], [Events("a", "b"), Broken()], [retriable], [Events("c"), Broken(StatusCode.Internal)],
            [Events("d"), Broken(StatusCode.Cancelled)], [Events("e")], [s_drop]);

        Assert.Equal(["a", "b", "c", "d", "e", "end"], await changes.Select(c => c.Token).ToListAsync());
        Assert.Equal(["snapshot", "snapshot", "b", "b", "c", "d", "e"], _calls.Requests.Select(r => r.Snapshot ? "snapshot" : r.Token));
        Assert.All(_calls.Requests, r => Assert.Equal(("books", "reader"), (r.CollectionName, r.Subscription)));
        Assert.All(_calls.Streams, s => Assert.True(s.IsDisposed));
    }

    [Fact]
    public async Task First_connection_is_attempted_as_often_as_any_read()
    {
        await Assert.ThrowsAsync<RpcException>(() => Subscribe(s_noBackoff, [[Broken()]]).ToListAsync().AsTask());
        Assert.Equal(7, _calls.Requests.Count);
    }

    [Fact]
    public async Task First_connection_waits_for_the_restart_of_a_server_that_has_answered()
    {
        _calls.Scripts = new([[s_drop], .. Enumerable.Repeat<object[]>([Broken()], 20), [s_drop]]);
        using var client = new MilvusClient(s_noBackoff, new FakeServer().Intercept(_calls));

        await client.GetCollection("first").SubscribeAsync().ToListAsync();
        await client.GetCollection("second").SubscribeAsync().ToListAsync();

        Assert.Equal(22, _calls.Requests.Count);
    }

    [Fact]
    public async Task Running_stream_is_retried_until_the_default_timeout()
    {
        var time = new ManualTime();
        _calls.OnCall = () => time.Advance(TimeSpan.FromSeconds(10));
        var changes = Subscribe(s_noBackoff with { TimeProvider = time }, [Events("a"), Broken()], [Broken()]);

        await Assert.ThrowsAsync<RpcException>(() => changes.ToListAsync().AsTask());
        Assert.Equal(1 + 30, _calls.Requests.Count);
    }

    [Fact]
    public async Task Stream_is_not_resumed_without_a_retry_policy()
    {
        var changes = Subscribe(new() { Retry = MilvusRetryPolicy.None }, [Events("a"), Broken()], [s_drop]);
        await Assert.ThrowsAsync<RpcException>(() => changes.ToListAsync().AsTask());
    }

    [Fact]
    public async Task Too_old_and_a_revoked_privilege_end_the_stream()
    {
        var tooOld = Subscribe(s_noBackoff, [Events("a"), ScriptedStream.TooOld], [s_drop]);
        Assert.True((await Assert.ThrowsAsync<MilvusException>(() => tooOld.ToListAsync().AsTask())).IsTooOld);
        var revoked = Subscribe(s_noBackoff, [Events("a"), Broken(StatusCode.PermissionDenied)], [s_drop]);
        await Assert.ThrowsAsync<RpcException>(() => revoked.ToListAsync().AsTask());
    }

    [Fact]
    public async Task Cancellation_ends_the_wait_for_the_next_attempt()
    {
        using var cancel = new CancellationTokenSource();
        var time = new ManualTime();
        var reading = Subscribe(new() { TimeProvider = time }, [[Broken()]]).ToListAsync(cancel.Token).AsTask();
        await time.DueWithinAsync(TimeSpan.FromSeconds(1));
        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        Assert.Single(_calls.Requests);
    }

    private static RpcException Broken(StatusCode code = StatusCode.Unavailable) => new(new Status(code, "broken"));

    private static SubscribeResponse Events(params string[] tokens) =>
        new() { Events = { tokens.Select(token => new Event { Op = Event.Types.Op.Watermark, Token = token }) } };

    private IAsyncEnumerable<ChangeEvent> Subscribe(MilvusClientOptions options, params object[][] scripts)
    {
        _calls.Scripts = new(scripts);
        var client = new MilvusClient(options, new FakeServer().Intercept(_calls));
        return client.GetCollection("books").SubscribeAsync(SubscriptionStart.Snapshot, "reader");
    }

    /// <summary>Plays one script per call and repeats the last.</summary>
    private sealed class ScriptedCalls : Interceptor
    {
        public Queue<object[]> Scripts { get; set; } = [];
        public Action? OnCall { get; set; }
        public List<SubscribeRequest> Requests { get; } = [];
        public List<ScriptedStream> Streams { get; } = [];

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
            AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation)
        {
            Assert.InRange(Requests.Count, 0, 100);
            OnCall?.Invoke();
            Requests.Add((SubscribeRequest)(object)request);
            Streams.Add(new ScriptedStream(Scripts.Count > 1 ? Scripts.Dequeue() : Scripts.Peek()));
            return Streams[^1].AsCall<TResponse>();
        }
    }
}
