namespace MiniMilvus.QueryNode.Segments;

/// <summary>
/// Counts the references to a resource. The count starts at 1 for the owner, and each read adds one. When the last reference is released,
/// the resource is freed (Q4) and cannot be acquired again.
/// </summary>
internal sealed class ReferenceCount(Action onZero)
{
    private int _count = 1;

    /// <summary>Returns false if the resource has been freed.</summary>
    public bool TryAcquire()
    {
        while (true)
        {
            var count = Volatile.Read(ref _count);
            if (count == 0)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _count, count + 1, count) == count)
            {
                return true;
            }
        }
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _count) == 0)
        {
            onZero();
        }
    }
}
