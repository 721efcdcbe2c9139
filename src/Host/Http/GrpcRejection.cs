using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Transport;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Answers a gRPC call whose request has not been read, as its service would have. A status in the response tells an SDK that nothing
/// was written, which gRPC's own codes cannot.
/// </summary>
internal static class GrpcRejection
{
    public static void Write(HttpResponse response, IMethod method, MiniMilvusException error)
    {
        if (Encode(method, StatusMapper.Of(error)) is not { } message)
        {
            var failure = RpcErrors.ToRpc(error);
            GrpcRefusal.Write(response, failure.StatusCode, failure.Status.Detail);
            foreach (var trailer in failure.Trailers)
            {
                response.Headers[trailer.Key] = trailer.Value;
            }

            return;
        }

        Span<byte> prefix = stackalloc byte[5];
        prefix[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(prefix[1..], message.Length);
        response.ContentType = "application/grpc";
        response.AppendTrailer(GrpcRefusal.StatusHeader, "0");
        response.BodyWriter.Write(prefix);
        response.BodyWriter.Write(message);
    }

    /// <returns>Null unless the method belongs to a service for clients.</returns>
    public static MethodDescriptor? Describe(IMethod method)
    {
        var services = new[] { MilvusService.Descriptor, SubscriptionService.Descriptor };
        return services.FirstOrDefault(s => s.FullName == method.ServiceName)?.FindMethodByName(method.Name);
    }

    /// <returns>Null if the method's response has no place for a status.</returns>
    private static byte[]? Encode(IMethod method, WireStatus status)
    {
        var type = Describe(method)?.OutputType;
        if (type == WireStatus.Descriptor)
        {
            return status.ToByteArray();
        }

        if (type?.FindFieldByName("status") is not { FieldType: FieldType.Message } field
            || field.MessageType != WireStatus.Descriptor)
        {
            return null;
        }

        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            output.WriteTag(field.FieldNumber, WireFormat.WireType.LengthDelimited);
            output.WriteMessage(status);
        }

        return bytes.ToArray();
    }
}
