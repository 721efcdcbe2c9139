using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>Any server that speaks the Milvus protocol, with one connection for writes and another for reads.</summary>
internal class Server(string address) : IAsyncDisposable
{
    public MilvusClient Writer { get; private set; } = Connect(address);

    public MilvusClient Reader { get; private set; } = Connect(address);

    public virtual bool IsRunning => true;

    protected string Address { get; set; } = address;

    /// <summary>Retries would hide the outages that the experiments measure. The timeout ends a trial whose server hangs.</summary>
    public static MilvusClient Connect(string address) =>
        MilvusClient.FromEnvironment(address, new MilvusClientOptions { Retry = MilvusRetryPolicy.None });

    /// <summary>Opens new connections. A gRPC channel whose server was down waits a second or more before it tries again.</summary>
    public void Reconnect()
    {
        var (writer, reader) = (Writer, Reader);
        (Writer, Reader) = (Connect(Address), Connect(Address));
        writer.Dispose();
        reader.Dispose();
    }

    public virtual ValueTask DisposeAsync()
    {
        Writer.Dispose();
        Reader.Dispose();
        return ValueTask.CompletedTask;
    }
}
