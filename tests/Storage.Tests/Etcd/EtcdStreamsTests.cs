using Grpc.Core;
using MiniMilvus.Storage.Etcd;

namespace MiniMilvus.Storage.Tests.Etcd;

public sealed class EtcdStreamsTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connection_that_breaks_during_a_write_is_an_outage(bool isGoAway)
    {
        var stream = new BrokenStream(isGoAway ? new HttpRequestException("aborted") : new IOException("aborted"));
        var e = await Assert.ThrowsAsync<RpcException>(() => EtcdStreams.SendAsync(stream, "watch"));
        Assert.Equal(EtcdFault.Unavailable, EtcdErrors.FaultOf(e));
    }

    private sealed class BrokenStream(Exception error) : IClientStreamWriter<string>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(string message) => Task.FromException(error);

        public Task CompleteAsync() => Task.CompletedTask;
    }
}
