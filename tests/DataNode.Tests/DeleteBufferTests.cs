using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Tests.Support;

namespace MiniMilvus.DataNode.Tests;

/// <summary>A delete file says from where its deletes can be read again, should it be damaged.</summary>
public sealed class DeleteBufferTests
{
    [Fact]
    public void Delete_file_that_begins_in_a_transaction_starts_at_its_begin()
    {
        var body = World.Delete(VChannel.Of(World.PChannel, new CollectionId(10), 0), 1);
        var message = new LogMessage
        {
            Term = new Term(1), TimeTick = new Timestamp(7), CommitTick = new Timestamp(9), Transaction = new Timestamp(6), Body = body,
            Position = new LogPosition(2, 5), ResumePosition = new LogPosition(2, 4),
        };
        using var buffer = new DeleteBuffer(MemoryBudget.Unbounded.Charge());
        buffer.Add(message, body, 0);
        var pending = buffer.TakeBatch();
        Assert.Equal((new LogPosition(2, 4), new LogPosition(2, 6)), (pending.From, pending.Until));
    }
}
