using Grpc.Core;

namespace MiniMilvus.Storage.Etcd;

/// <summary>One message out, one message in, on streams whose end is a failure.</summary>
internal static class EtcdStreams
{
    public static async Task SendAsync<T>(IClientStreamWriter<T> stream, T message)
    {
        try
        {
            await stream.WriteAsync(message);
        }
        catch (RpcException)
        {
            // The call has ended: reading it tells why.
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            throw Broken(e);
        }
    }

    public static async Task<T> ReceiveAsync<T>(IAsyncStreamReader<T> stream)
        where T : class =>
        await stream.MoveNext()
            ? stream.Current
            : throw Ended();

    /// <summary>gRPC does not convert the exception if a broken connection or a stopping server's GOAWAY interrupts a write.</summary>
    public static RpcException Broken(Exception e) => new(new Status(StatusCode.Unavailable, e.Message, e));

    public static RpcException Ended() => new(new Status(StatusCode.Unavailable, "the server ended the stream"));
}
