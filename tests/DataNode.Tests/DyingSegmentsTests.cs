using MiniMilvus.Conformance.Support;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;

namespace MiniMilvus.DataNode.Tests;

public sealed class DyingSegmentsTests
{
    [Theory]
    [InlineData(1, 499, false), InlineData(1, 500, true), InlineData(32, 150, false), InlineData(32, 200, true)]
    public void Larger_segment_waits_after_fewer_deletes_but_not_forever(int mebibytes, int deletes, bool waits)
    {
        var time = new ManualTime();
        var dying = new DyingSegments(TimeSpan.FromSeconds(10), time);
        var segment = new SegmentRecord
        {
            Id = new(1),
            Collection = new(10),
            Partition = new(11),
            Channel = VChannel.Of(new PChannel("p0"), new(10), 0),
            State = SegmentState.Flushed,
            Rows = 1000,
            Bytes = mebibytes << 20,
        };
        DeleteFileRecord[] files = [new(2, segment.Channel, segment.Collection, "file", deletes, new(0, 1), new(0, 2), Timestamp.Max)];

        Assert.Equal(waits, dying.Contains(segment, files));
        time.Advance(DyingSegments.DelayMax);
        Assert.False(dying.Contains(segment, files));
    }
}
