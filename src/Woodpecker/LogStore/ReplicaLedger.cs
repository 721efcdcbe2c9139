namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>A replica's decision about an incoming append.</summary>
internal enum Admission
{
    /// <summary>The append contains new bytes. The caller writes them, skipping any prefix that was accepted earlier.</summary>
    Accepted,

    /// <summary>All bytes were accepted earlier. They are durable once the earlier append is flushed.</summary>
    Duplicate,

    /// <summary>Preceding bytes have not arrived yet.</summary>
    OutOfOrder,

    /// <summary>A newer epoch has fenced the replica.</summary>
    Fenced,
}

/// <summary>
/// Decides which appends a replica accepts; performs no I/O. Replicas are byte-identical, so the file offset alone identifies a duplicate
/// or delayed append (W14).
/// </summary>
/// <param name="fence">The newest epoch that has written to or fenced the replica.</param>
/// <param name="end">The end offset of the durable bytes.</param>
internal sealed class ReplicaLedger(long fence, long end)
{
    /// <summary>The lowest epoch that may still append.</summary>
    public long Fence { get; private set; } = fence;

    /// <summary>The end offset of the accepted bytes.</summary>
    public long AcceptedEnd { get; private set; } = end;

    /// <summary>The end offset of the durable bytes.</summary>
    public long DurableEnd { get; private set; } = end;

    public Admission Admit(long epoch, long from, long until)
    {
        if (epoch < Fence)
        {
            return Admission.Fenced;
        }

        if (until <= AcceptedEnd)
        {
            return Admission.Duplicate;
        }

        if (from > AcceptedEnd)
        {
            return Admission.OutOfOrder;
        }

        AcceptedEnd = until;
        return Admission.Accepted;
    }

    /// <summary>Records a flush, then checks the epoch (W1). Returns false if the append was fenced and must not be acked.</summary>
    public bool SetDurable(long epoch, long until)
    {
        DurableEnd = Math.Max(DurableEnd, until);
        return epoch >= Fence;
    }

    /// <summary>Raises the fence to the epoch. Returns false if a newer epoch has already fenced the replica.</summary>
    public bool TryFence(long epoch)
    {
        if (epoch < Fence)
        {
            return false;
        }

        Fence = epoch;
        return true;
    }
}
