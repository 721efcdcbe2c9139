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

    public static IEnumerable<MessageBody> BodiesFromWire(Append append) => append.Messages.Select(BodyFromWire).Select(body =>
        body is DeleteBody delete && append.HasIfUnchangedSince
            ? delete with
            {
                IfUnchangedSince = new Timestamp(append.IfUnchangedSince),
                Footprint = append.Footprint is { } footprint ? new FilterFootprint([.. footprint.Terms]) : null,
            }
            : body);

    public static AppendAttempt AttemptFromWire(Append append) =>
        new(new AppendId(append.Client, append.Number), append.HasRepeatedSince ? new Timestamp(append.RepeatedSince) : null)
        {
            Trace = ActivityContext.TryParse(append.Traceparent, null, isRemote: true, out var trace) ? trace : default,
            Key = append.Idempotency is not { } key ? null : new AppendKey(WriteReceipt.Decode(key.Receipt.Span))
            {
                SentAfter = key.HasSentAfter ? new Timestamp(key.SentAfter) : null,
                IsLookup = key.IsLookup,
                User = key.User.Length > 0 ? key.User : null,
            },
        };

    public static Idempotency ToWire(AppendKey key)
    {
        var wire = new Idempotency { Receipt = ToWire(key.Receipt), IsLookup = key.IsLookup, User = key.User ?? "" };
        if (key.SentAfter is { } sentAfter)
        {
            wire.SentAfter = sentAfter.Value;
        }

        return wire;
    }

    public static ByteString ToWire(WriteReceipt receipt)
    {
        var bytes = new ArrayBufferWriter<byte>(receipt.EncodedBytes);
        receipt.Encode(bytes);
        return UnsafeByteOperations.UnsafeWrap(bytes.WrittenMemory);
    }

    public static Failure ToWire(MiniMilvusException e) =>
        new() { Kind = (int)e.Kind, Reason = (int)e.Reason, Message = e.Message };

    public static MiniMilvusException FromWire(Failure f) => RpcErrors.Decode(f.Kind, f.Reason, f.Message);
}
