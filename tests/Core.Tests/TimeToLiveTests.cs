using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Tests;

public sealed class TimeToLiveTests
{
    /// <summary>The rows that an earlier release has revived must stay, and a subscriber must learn of them (C3).</summary>
    [Theory]
    [InlineData(true, 90)]
    [InlineData(false, 0)]
    public void Removed_time_to_live_is_final_unless_an_earlier_release_removed_it(bool isFinal, int expiredUntilSecond)
    {
        var collection = new CollectionRecord
        {
            Id = default,
            Database = "default",
            Name = "c",
            Schema = new CollectionSchema { Name = "c", Fields = [] },
            State = DdlState.Created,
            Channels = [],
            Partitions = [],
            CreatedAt = At(1),
            UpdatedAt = At(100),
            FormerTimesToLive = [new FormerTimeToLive("10", Until: At(100)) { IsFinal = isFinal }],
        };

        Assert.Equal(At(expiredUntilSecond), TimeToLive.ExpiredAt(collection, At(200)));
        Assert.Equal(isFinal ? [] : [At(100)], TimeToLive.Revivals(collection));
    }

    private static Timestamp At(int second) => Timestamp.FromUnixMilliseconds(1000L * second);
}
