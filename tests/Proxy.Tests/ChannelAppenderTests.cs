using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Streaming;

namespace MiniMilvus.Proxy.Tests;

public sealed class ChannelAppenderTests
{
    private static readonly VChannel Shard = VChannel.Of(new PChannel("p0"), new CollectionId(1), 0);
    private static readonly ImmutableArray<MessageBody> Messages = [new DropCollectionBody(new CollectionId(1))];

    private readonly ManualTime _time = new() { Jumps = true };
    private readonly Owner _owner = new();
    private readonly RecordedStations _stations = new();

    private ChannelAppender Appender =>
        new(_owner, client: 5, new ProxyOptions { AppendAttemptsMax = 3 }, _time, _stations, NullLoggerFactory.Instance);

    [Fact]
    public async Task Append_is_sent_to_the_owner_in_its_term()
    {
        var result = await Appender.AppendAsync(Shard, Messages, default);
        Assert.Equal(new Timestamp(9), result.Tick);
        Assert.Equal([1L], _owner.Terms);
        Assert.Equal(4, (int)Assert.Single(_stations.Events).Station);
    }

    [Fact]
    public async Task Append_refused_by_a_former_owner_is_sent_to_the_next_one()
    {
        _owner.Fate = term => term == 1 ? MiniMilvusException.Fenced("not mine") : null;
        await Appender.AppendAsync(Shard, Messages, default);
        Assert.Equal([1L, 2L], _owner.Terms);
        Assert.Equal([1L], _owner.Invalidated);
    }

    [Fact]
    public async Task Owner_that_is_still_opening_its_log_is_asked_again_at_once()
    {
        _owner.Fate = _ => _owner.Attempts.Count == 1 ? new MiniMilvusException(ErrorKind.Fenced, ErrorReason.NotReady, "opening") : null;
        await Appender.AppendAsync(Shard, Messages, default);
        Assert.Equal([1L, 1L], _owner.Terms);
        Assert.Empty(_owner.Invalidated);
    }

    [Fact]
    public async Task Refused_append_that_was_not_written_is_left_to_the_caller_to_retry()
    {
        _owner.Fate = _ => MiniMilvusException.Unavailable("no room");
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => Appender.AppendAsync(Shard, Messages, default).AsTask());
        Assert.True(failure.IsRetriable);
        Assert.Equal([1L], _owner.Terms);
    }

    [Fact]
    public async Task Append_with_a_lost_reply_is_repeated_under_its_id()
    {
        var appender = Appender;
        var heard = (await appender.AppendAsync(Shard, Messages, default)).Tick;
        var fates = new Queue<MiniMilvusException?>(
            [MiniMilvusException.OutcomeUnknown("connection lost"), MiniMilvusException.Unavailable("no room"), null]);
        _owner.Fate = _ => fates.Dequeue();
        var append = appender.AppendAsync(Shard, Messages, default).AsTask();
        _time.Advance(TimeSpan.FromMilliseconds(60));
        _time.Advance(TimeSpan.FromMilliseconds(60));
        await append;
        Assert.Equal([null, null, heard, heard], _owner.Attempts.Select(a => a.RepeatedSince));
        Assert.Equal(new AppendId(5, 1), _owner.Attempts[0].Id);
        Assert.Equal([new AppendId(5, 2)], _owner.Attempts.Skip(1).Select(a => a.Id).Distinct());
    }

    [Fact]
    public async Task Append_without_an_answer_in_time_has_an_unknown_outcome()
    {
        _owner.Fate = _ =>
            _owner.Attempts.Count == 1 ? MiniMilvusException.OutcomeUnknown("connection lost") : MiniMilvusException.Fenced("not mine");
        var append = Appender.AppendAsync(Shard, Messages, default).AsTask();
        _time.Advance(TimeSpan.FromMilliseconds(60));
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => append);
        Assert.Equal((ErrorKind.OutcomeUnknown, false), (failure.Kind, failure.IsRetriable));
        Assert.Contains("connection lost", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Append_that_its_owner_cannot_deduplicate_is_not_repeated()
    {
        _owner.Fate = _ => MiniMilvusException.OutcomeUnknown(ErrorReason.CannotDeduplicate, "forgotten");
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => Appender.AppendAsync(Shard, Messages, default).AsTask());
        Assert.Equal((ErrorReason.CannotDeduplicate, 1), (failure.Reason, _owner.Attempts.Count));
    }

    [Fact]
    public async Task Append_gives_up_after_repeated_refusals()
    {
        _owner.Fate = _ => MiniMilvusException.Fenced("not mine");
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => Appender.AppendAsync(Shard, Messages, default).AsTask());
        Assert.Equal(ErrorKind.Unavailable, failure.Kind);
        Assert.Contains("nothing was written", failure.Message, StringComparison.Ordinal);
        Assert.Equal(3, _owner.Terms.Count);
    }

    [Fact]
    public async Task Append_to_an_unresponsive_owner_has_an_unknown_outcome()
    {
        _owner.Stalls = true;
        var append = Appender.AppendAsync(Shard, Messages, default).AsTask();
        await _owner.Asked.Task;
        _time.Advance(TimeSpan.FromSeconds(16));
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => append);
        Assert.Equal((ErrorKind.OutcomeUnknown, false), (failure.Kind, failure.IsRetriable));
    }

    /// <summary>The node holds each request for 5 s and then rejects it, as it does while two of three log stores are down.</summary>
    [Theory]
    [InlineData(int.MaxValue, ErrorKind.Unavailable, 2)]
    [InlineData(3, null, 3)]
    public async Task Append_is_reported_as_not_written_unless_its_log_opens_in_time(int opensAtRequest, ErrorKind? error, int appends)
    {
        _owner.Fate = _ =>
        {
            if (_owner.Terms.Count >= opensAtRequest)
            {
                return null;
            }

            _owner.Stalls = _owner.Terms.Count == 3; // The timeout expires during this request.
            _time.Advance(TimeSpan.FromSeconds(5));
            return _owner.Stalls ? null : MiniMilvusException.Fenced("not open yet");
        };
        var failure = await Record.ExceptionAsync(() => Appender.AppendAsync(Shard, Messages, default).AsTask());
        Assert.Equal<ErrorKind?>(error, failure is null ? null : Assert.IsType<MiniMilvusException>(failure).Kind);
        Assert.Equal(appends, _owner.Attempts.Count);
    }

    [Fact]
    public async Task Cancelled_call_cancels_its_append()
    {
        _owner.Stalls = true;
        using var caller = new CancellationTokenSource();
        var append = Appender.AppendAsync(Shard, Messages, caller.Token).AsTask();
        await _owner.Asked.Task;
        caller.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => append);
    }

    [Fact]
    public async Task Signal_is_repeated_after_a_lost_reply()
    {
        var lost = true;
        _owner.Fate = _ =>
        {
            var failure = lost ? MiniMilvusException.Unavailable("connection lost") : null;
            lost = false;
            return failure;
        };
        var signal = Appender.SignalAsync(new PChannel("p0"), new Timestamp(5), default).AsTask();
        _time.Advance(TimeSpan.FromMilliseconds(60));
        Assert.Equal(new Timestamp(5), await signal);
        Assert.Equal(2, _owner.Terms.Count);
    }

    /// <summary>One channel whose term rises each time somebody reports it wrong.</summary>
    private sealed class Owner : IAssignmentResolver, IStreamingHandler
    {
        private long _term = 1;

        public List<long> Terms { get; } = [];
        public List<AppendAttempt> Attempts { get; } = [];
        public List<long> Invalidated { get; } = [];
        public Func<long, MiniMilvusException?> Fate { get; set; } = _ => null;
        public bool Stalls { get; set; }
        public TaskCompletionSource Asked { get; } = new();

        public ValueTask<(ChannelAssignment Assignment, IStreamingHandler Handler)> ResolveAsync(PChannel channel, CancellationToken ct) =>
            ValueTask.FromResult((new ChannelAssignment(channel, new Term(_term), 1, ""), (IStreamingHandler)this));

        public ValueTask InvalidateAsync(ChannelAssignment assignment, CancellationToken ct)
        {
            Invalidated.Add(assignment.Term.Value);
            _term++;
            return ValueTask.CompletedTask;
        }

        public async ValueTask<AppendOutcome> AppendAsync(PChannel pchannel, Term term, VChannel channel,
            ImmutableArray<MessageBody> messages, AppendAttempt attempt, CancellationToken ct)
        {
            Attempts.Add(attempt);
            await AnswerAsync(term, ct);
            return new Written(new Timestamp(9), LogPosition.Beginning, []);
        }

        public async ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct)
        {
            await AnswerAsync(term, ct);
            return atLeast;
        }

        public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
            VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<TailSubscription> SubscribeAsync(PChannel channel, LogPosition from, CancellationToken ct) =>
            throw new NotSupportedException();

        private async Task AnswerAsync(Term term, CancellationToken ct)
        {
            Terms.Add(term.Value);
            if (Fate(term.Value) is { } failure)
            {
                throw failure;
            }

            if (Stalls)
            {
                Asked.SetResult();
                await Task.Delay(Timeout.Infinite, ct);
            }
        }
    }
}
