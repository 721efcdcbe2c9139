using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

public sealed class ErrorReasonTests
{
    [Theory]
    [InlineData(ErrorKind.Unavailable, ErrorReason.RowsPurged, 1, true)]
    [InlineData(ErrorKind.Invalid, ErrorReason.HistoryNotRetained, 1100, false)]
    [InlineData(ErrorKind.OutcomeUnknown, ErrorReason.CannotDeduplicate, 10001, false)]
    public void Internal_reason_has_the_documented_code(ErrorKind kind, ErrorReason reason, int code, bool isRetriable)
    {
        var status = StatusMapper.Of(new MiniMilvusException(kind, reason, "error"));

        Assert.Equal((code, isRetriable), (status.Code, status.Retriable));
    }

    [Theory]
    [InlineData(ErrorKind.Unavailable, ErrorReason.RateLimited, 10001)]
    [InlineData(ErrorKind.OutcomeUnknown, ErrorReason.CannotDeduplicate, 10001)]
    [InlineData(ErrorKind.Invalid, ErrorReason.MessageTooLarge, 1100)]
    [InlineData(ErrorKind.Conflict, ErrorReason.SchemaMismatch, 65535)]
    public void Write_that_only_one_shard_applied_is_partly_applied_and_not_retriable(ErrorKind kind, ErrorReason reason, int code)
    {
        var failure = new MiniMilvusException(kind, reason, "error");

        var progress = new WriteProgress();
        progress.Add(WriteTo(0), default);
        var error = progress.ErrorOf([(WriteTo(1), failure)]);

        var status = StatusMapper.Of(error);
        Assert.Equal((ErrorReason.PartlyApplied, code, false), (error.Reason, status.Code, status.Retriable));
    }

    [Fact]
    public void Write_that_no_shard_applied_keeps_the_reason_of_its_first_shard()
    {
        var first = MiniMilvusException.Unavailable(ErrorReason.RateLimited, "first");
        var second = MiniMilvusException.Unavailable("second");

        var error = new WriteProgress().ErrorOf([(WriteTo(0), first), (WriteTo(1), second)]);

        Assert.Equal((ErrorReason.RateLimited, true), (error.Reason, error.IsRetriable));
    }

    private static ShardWrite WriteTo(int shard)
    {
        var collection = new CollectionId(1);
        return new ShardWrite(VChannel.Of(new PChannel("p0"), collection, shard), [new DropCollectionBody(collection)], 1);
    }
}
