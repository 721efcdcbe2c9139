using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>W5 and W6, by enumeration.</summary>
public sealed class FenceDecisionTests
{
    private static readonly QuorumSize s_twoOfThree = new(3, 2);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Every_fence_state_of_up_to_five_replicas_keeps_all_acked_entries()
    {
        var states = 0;
        foreach (var size in from replicas in Enumerable.Range(
            1, 5) from acks in Enumerable.Range(1, replicas) select new QuorumSize(replicas, acks))
        {
            foreach (var ends in Vectors(size.Replicas, 4))
            {
                var acked = ends.OrderDescending().ElementAt(size.Acks - 1);
                for (var silent = 0; silent < 1 << size.Replicas; silent++)
                {
                    states++;
                    long?[] replies = [.. ends.Select((end, r) => (silent >> r & 1) == 1 ? (long?)null : end)];
                    var heard = replies.Count(r => r is not null);
                    var decision = FenceDecision.TryMake(size, replies);
                    Assert.Equal(heard >= Math.Max(size.FenceReplies, size.Acks), decision is not null);
                    if (decision is null)
                    {
                        continue;
                    }

                    Assert.InRange(decision.End, acked, ends.Max());
                    Assert.All(decision.Holders, r => Assert.True(replies[r] >= decision.End));
                    Assert.All(decision.Targets, r => Assert.True(replies[r] < decision.End));
                    Assert.True(decision.Holders.Count > 0 && decision.Holders.Count + decision.Targets.Count >= size.Acks);
                }
            }
        }

        Assert.Equal(Enumerable.Range(1, 5).Sum(n => n * (int)Math.Pow(4, n) * (1 << n)), states);
    }

    /// <summary>
    /// Two hold entry 0, the third is empty; one reply is lost. Counting the silent one as empty would cut an acked entry off.
    /// </summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(0, 2)]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    [InlineData(2, 0)]
    [InlineData(2, 1)]
    public void Silent_replica_is_not_counted_as_empty(int empty, int silent)
    {
        long?[] replies = [1, 1, 1];
        (replies[empty], replies[silent]) = (0, null);
        var decision = FenceDecision.TryMake(s_twoOfThree, replies)!;
        Assert.Equal(1, decision.End);
        Assert.Equal([3 - empty - silent], decision.Holders);
        Assert.Equal([empty], decision.Targets);
    }

    [Fact]
    public void One_reply_of_three_is_not_enough() => Assert.Null(FenceDecision.TryMake(s_twoOfThree, [null, 7, null]));

    [Fact]
    public void Entries_that_only_one_of_three_replies_has_are_dropped() =>
        Assert.Equal((5L, 2, 0),
            FenceDecision.TryMake(s_twoOfThree, [9, 5, 3]) is var d && d is not null ? (d.End, d.Holders.Count, d.Targets.Count) : default);

    [Fact]
    public void Entry_is_acked_when_two_of_three_replicas_have_it()
    {
        var acks = new QuorumAcks(s_twoOfThree);
        Assert.False(acks.SetDurable(0, 10));
        Assert.True(acks.SetDurable(2, 4));
        Assert.Equal(4, acks.Acked);
        acks.MarkExcluded(1);
        Assert.True(acks.CanAdvance);
        Assert.True(acks.SetDurable(2, 12));
        Assert.Equal(10, acks.Acked);
        acks.MarkExcluded(0);
        Assert.False(acks.CanAdvance);
        Assert.False(acks.SetDurable(2, 20));
        Assert.Equal(10, acks.Acked);
    }

    [Fact]
    public void Absence_needs_enough_replies()
    {
        Assert.Equal(UnionReadOutcome.TryAgain, UnionRead.Decide(s_twoOfThree, 1));
        Assert.Equal(UnionReadOutcome.NoData, UnionRead.Decide(s_twoOfThree, 2));
    }

    private static IEnumerable<long[]> Vectors(int length, int values)
    {
        for (var code = 0; code < Math.Pow(values, length); code++)
        {
            var rest = code;
            yield return [.. Enumerable.Range(0, length).Select(_ =>
            {
                var value = rest % values;
                rest /= values;
                return (long)value;
            })];
        }
    }
}
