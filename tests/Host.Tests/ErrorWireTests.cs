using MiniMilvus.Core.Errors;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class ErrorWireTests
{
    /// <summary>A proxy of release 0.8.0 reads at a later timestamp, or stops repeating an append, only if it gets the number 28.</summary>
    [Theory]
    [InlineData(ErrorKind.Unavailable, ErrorReason.RowsPurged, 28)]
    [InlineData(ErrorKind.Invalid, ErrorReason.HistoryNotRetained, 28)]
    [InlineData(ErrorKind.OutcomeUnknown, ErrorReason.CannotDeduplicate, 28)]
    [InlineData(ErrorKind.OutcomeUnknown, ErrorReason.Unspecified, 0)]
    [InlineData(ErrorKind.Conflict, ErrorReason.WriteConflict, 39)]
    [InlineData(ErrorKind.Invalid, ErrorReason.SnapshotPinned, 43)]
    public void Reason_travels_with_the_number_of_the_previous_release(ErrorKind kind, ErrorReason reason, int number)
    {
        var error = new MiniMilvusException(kind, reason, "error");

        var call = RpcErrors.ToRpc(error);
        var append = StreamingWire.ToWire(error);

        Assert.Equal($"{number}", call.Trailers.GetValue("minimilvus-reason"));
        Assert.Equal(number, append.Reason);
        Assert.All([RpcErrors.FromRpc(call), StreamingWire.FromWire(append)], e => Assert.Equal((kind, reason), (e.Kind, e.Reason)));
    }
}
