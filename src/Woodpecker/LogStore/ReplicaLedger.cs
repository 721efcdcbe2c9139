namespace MiniMilvus.Woodpecker.LogStore;

internal enum Admission
{
    /// <summary>Accepted. Write the bytes from the previous <see cref="ReplicaLedger.Next"/> onward; earlier ones are duplicates.</summary>
    Taken,

    /// <summary>A duplicate, which is durable as soon as the original is.</summary>
    Known,

    /// <summary>Preceding bytes have not arrived yet.</summary>
    Early,

    Fenced,
}

/// <summary>
/// Decides which appends a replica accepts; performs no I/O. Replicas are byte-identical, so the file offset alone identifies a duplicate
/// or delayed append (W14).
/// </summary>
/// <param name="fence">The newest epoch that has written or fenced.</param>
/// <param name="end">The end offset of the durable bytes.</param>
internal sealed class ReplicaLedger(long fence, long end)
{
    public long Fence { get; private set; } = fence;

    /// <summary>The end offset of the accepted bytes.</summary>
    public long Next { get; private set; } = end;

    /// <summary>The end offset of the durable bytes.</summary>
    public long Durable { get; private set; } = end;

    public Admission Admit(long epoch, long from, long until)
    {
        if (epoch < Fence)
        {
            return Admission.Fenced;
        }

        if (until <= Next)
        {
            return Admission.Known;
        }

        if (from > Next)
        {
            return Admission.Early;
        }

        Next = until;
        return Admission.Taken;
    }

    /// <summary>Records a flush, then checks the epoch (W1). Returns false if the append was fenced and must not be acked.</summary>
    public bool SetDurable(long epoch, long until)
    {
        Durable = Math.Max(Durable, until);
        return epoch >= Fence;
    }

    /// <summary>False when a newer epoch has fenced already.</summary>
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
