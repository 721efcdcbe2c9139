using System.Buffers;
using System.Diagnostics;
using Google.Protobuf;
using MiniMilvus.Contracts.Internal.Streaming;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Transport;

/// <summary>Log messages and positions on the wire between a streaming node and its clients.</summary>
internal static class StreamingWire
{
    public static Contracts.Internal.Streaming.LogPosition ToWire(Core.LogPosition p) => new() { Segment = p.Segment, Entry = p.Entry };

    public static Core.LogPosition FromWire(Contracts.Internal.Streaming.LogPosition? p) => p is null ? default : new(p.Segment, p.Entry);

    /// <summary>A body in the log's own encoding, in a message that has no place and no tick yet.</summary>
    public static ByteString ToWire(VChannel channel, MessageBody body) =>
        ToWire(new LogMessage { Term = Term.None, TimeTick = Timestamp.Zero, Channel = channel, Body = body });

    public static ByteString ToWire(LogMessage message) => UnsafeByteOperations.UnsafeWrap(MessageCodec.Encode(message));

    public static LogMessage FromWire(ByteString message, Core.LogPosition position) => MessageCodec.Decode(message.Memory, position);

    /// <summary>What a client asks to append. Bytes that are no message are its mistake: nothing stored is damaged.</summary>
    public static MessageBody BodyFromWire(ByteString message)
    {
        try
        {
            return FromWire(message, default).Body;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Invalid($"append: expected a log message: {e.Message}");
        }
    }

    public static AppendAttempt AttemptFromWire(Append append) =>
        new(new AppendId(append.Client, append.Number), append.HasRepeatedSince ? new Timestamp(append.RepeatedSince) : null)
        {
            Trace = ActivityContext.TryParse(append.Traceparent, null, isRemote: true, out var trace) ? trace : default,
            Condition = append.Condition is { } condition ? FromWire(condition) : null,
            Key = append.Idempotency is { } key ? FromWire(key) : null,
        };

    public static Condition ToWire(AppendCondition condition) => new()
    {
        ReadAt = condition.ReadAt.Value,
        Against = (int)condition.Against,
        Scope = (int)condition.Scope,
        Filter = ToWire(condition.Filter),
        WaitsSince = condition.WaitsSince.Value,
    };

    public static Idempotency ToWire(AppendKey key)
    {
        var wire = new Idempotency { Receipt = ToWire(key.Receipt), IsOriginal = key.IsOriginal, User = key.User ?? "" };
        if (key.SentAfter is { } sentAfter)
        {
            wire.SentAfter = sentAfter.Value;
        }

        return wire;
    }

    public static AppendKey FromWire(Idempotency key) => new(WriteReceipt.Decode(key.Receipt.Span))
    {
        SentAfter = key.HasSentAfter ? new Timestamp(key.SentAfter) : null,
        IsOriginal = key.IsOriginal,
        User = key.User.Length > 0 ? key.User : null,
    };

    public static Claim ToWire(VChannel shard, KeyClaim claim) => new()
    {
        Vchannel = shard.Name,
        Partition = claim.Partition.Value,
        Keys = QueryWire.Encode(claim.Keys),
        Tenants = claim.Tenants is null ? ByteString.Empty : QueryWire.Encode(claim.Tenants),
        Scope = (int)claim.Scope,
    };

    public static KeyClaim FromWire(Claim claim) => new(
        new PartitionId(claim.Partition), QueryWire.Decode(claim.Keys), claim.Tenants.IsEmpty ? null : QueryWire.Decode(claim.Tenants),
        (KeyScope)claim.Scope);

    public static Reservation ToWire(VChannel shard, Turn turn) => new()
    {
        Vchannel = shard.Name,
        WaitsSince = turn.WaitsSince.Value,
        Filter = ToWire(turn.Filter),
        Milliseconds = (long)turn.Duration.TotalMilliseconds,
    };

    public static Turn FromWire(Reservation turn) =>
        new(new Timestamp(turn.WaitsSince), FromWire(turn.Filter), TimeSpan.FromMilliseconds(turn.Milliseconds));

    public static ProduceResponse ToWire(AppendOutcome outcome) => outcome switch
    {
        Written written => new()
        {
            Tick = written.Tick.Value,
            Position = ToWire(written.Position),
            SealedSegments = { written.Sealed.Select(segment => segment.Value) },
        },
        Repeated repeated => new() { Tick = repeated.Tick.Value, EarlierReceipt = ToWire(repeated.Receipt) },
        Stale stale => new() { StaleCause = (int)stale.Cause, StaleMessage = stale.Message },
    };

    public static AppendOutcome OutcomeOf(ProduceResponse response) => response switch
    {
        { HasStaleCause: true } => new Stale((StaleCause)response.StaleCause, response.StaleMessage),
        { EarlierReceipt.IsEmpty: false } => new Repeated(new Timestamp(response.Tick), WriteReceipt.Decode(response.EarlierReceipt.Span)),
        _ => new Written(new(response.Tick), FromWire(response.Position), [.. response.SealedSegments.Select(s => new SegmentId(s))]),
    };

    public static ByteString ToWire(WriteReceipt receipt)
    {
        var bytes = new ArrayBufferWriter<byte>(receipt.EncodedBytes);
        receipt.Encode(bytes);
        return UnsafeByteOperations.UnsafeWrap(bytes.WrittenMemory);
    }

    public static Failure ToWire(MiniMilvusException e) =>
        new() { Kind = (int)e.Kind, Reason = (int)e.Reason, Message = e.Message };

    public static MiniMilvusException FromWire(Failure f) => RpcErrors.Decode(f.Kind, f.Reason, f.Message);

    private static AppendCondition FromWire(Condition condition) => new(new Timestamp(condition.ReadAt), (Against)condition.Against)
    {
        Scope = (KeyScope)condition.Scope,
        Filter = FromWire(condition.Filter),
        WaitsSince = new Timestamp(condition.WaitsSince),
    };

    private static Footprint? ToWire(FilterFootprint? filter) => filter is null ? null : new Footprint { Terms = { filter.Terms } };

    private static FilterFootprint? FromWire(Footprint? filter) => filter is null ? null : new FilterFootprint([.. filter.Terms]);
}
