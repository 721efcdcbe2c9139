using MiniMilvus.Core.Errors;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class ErrorWireTests
{
    [Fact]
    public void Every_reason_reaches_another_process() => Assert.All(Enum.GetValues<ErrorReason>(), reason =>
    {
        var error = new MiniMilvusException(ErrorKind.Invalid, reason, "error");

        MiniMilvusException[] received = [RpcErrors.FromRpc(RpcErrors.ToRpc(error)), StreamingWire.FromWire(StreamingWire.ToWire(error))];

        Assert.All(received, e => Assert.Equal((ErrorKind.Invalid, reason), (e.Kind, e.Reason)));
    });
}
