using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

public sealed class ReplicaLedgerTests
{
    [Fact]
    public void Duplicate_and_early_appends_are_recognised_by_their_offset()
    {
        var ledger = new ReplicaLedger(fence: 1, end: 64);
        Assert.Equal(Admission.OutOfOrder, ledger.Admit(1, 100, 130));
        Assert.Equal(Admission.Accepted, ledger.Admit(1, 64, 100));
        Assert.Equal(Admission.Duplicate, ledger.Admit(1, 64, 100));
        Assert.Equal(Admission.Accepted, ledger.Admit(1, 80, 130));
        Assert.Equal((130L, 64L), (ledger.AcceptedEnd, ledger.DurableEnd));
    }

    [Fact]
    public void Append_that_becomes_durable_after_a_fence_is_not_acked()
    {
        var ledger = new ReplicaLedger(1, 0);
        Assert.Equal(Admission.Accepted, ledger.Admit(1, 0, 10));
        Assert.True(ledger.TryFence(2));
        Assert.False(ledger.SetDurable(1, 10));
        Assert.Equal(Admission.Fenced, ledger.Admit(1, 0, 10));
        Assert.False(ledger.TryFence(1));
        Assert.True(ledger.TryFence(2));
        Assert.Equal(Admission.Accepted, ledger.Admit(2, 10, 20));
    }
}
