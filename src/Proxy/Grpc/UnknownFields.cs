using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// Rejects a read or a <see cref="DestructiveRequests">destructive request</see> that has a field of a newer protocol, because the field
/// may select rows. Other requests ignore unknown fields, as in Milvus.
/// </summary>
internal static class UnknownFields
{
    private static readonly Dictionary<Type, MessageParser> s_parsers = DestructiveRequests.Parsers
        .Concat([QueryRequest.Parser, SearchRequest.Parser, HybridSearchRequest.Parser])
        .ToDictionary(parser => parser.ParseFrom(ByteString.Empty).GetType(), parser => parser.WithDiscardUnknownFields(true));

    public static bool AreChecked(Type request) => s_parsers.ContainsKey(request);

    public static T Parse<T>(DeserializationContext context)
    {
        var request = s_parsers[typeof(T)].ParseFrom(context.PayloadAsReadOnlySequence());
        if (request.CalculateSize() != context.PayloadLength)
        {
            // The Node SDK also encodes fields that are zero or empty, so a newer one would otherwise be unable to read at all.
            var allowsEmpty = !DestructiveRequests.Contains(typeof(T));
            var payload = context.PayloadAsReadOnlySequence().ToArray();
            Check(request.Descriptor, payload, 0, payload.Length, allowsEmpty);
        }

        return (T)request;
    }

    /// <summary>Checks the encoded message between two offsets of the payload, and the messages within it.</summary>
    private static void Check(MessageDescriptor message, byte[] payload, int start, int end, bool allowsEmpty)
    {
        using var input = new CodedInputStream(payload, start, end - start);
        while (!input.IsAtEnd)
        {
            var tag = input.ReadTag();
            var valueStart = (int)input.Position;
            input.SkipLastField();
            var valueEnd = (int)input.Position;
            var value = payload.AsSpan(valueStart..valueEnd);

            var number = WireFormat.GetTagFieldNumber(tag);
            var field = message.FindFieldByNumber(number);
            if (field is null && (!allowsEmpty || value.ContainsAnyExcept((byte)0)))
            {
                throw new RpcException(new Status(StatusCode.InvalidArgument,
                    $"{message.Name} has a field that this server does not know, number {number}; ignoring it could change the result"));
            }

            if (field?.FieldType == FieldType.Message && WireFormat.GetTagWireType(tag) == WireFormat.WireType.LengthDelimited)
            {
                // The value begins with its length, a varint, whose last byte is the first one below 0x80.
                var lengthBytes = value.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1;
                Check(field.MessageType, payload, valueStart + lengthBytes, valueEnd, allowsEmpty);
            }
        }
    }
}
