namespace MiniMilvus.DataNode.Garbage;

/// <summary>Tracks this node's uncommitted uploads by attempt number, so that garbage collection skips their files (S9).</summary>
internal sealed class LiveAttempts
{
    private readonly Lock _gate = new();
    private readonly HashSet<Attempt> _active = [];

    /// <summary>Call before allocating the attempt's number. Dispose the attempt once it is committed or abandoned.</summary>
    public Attempt Begin()
    {
        var attempt = new Attempt(this);
        lock (_gate)
        {
            _active.Add(attempt);
        }

        return attempt;
    }

    /// <summary>The numbers of the running attempts, or null if any is still unknown.</summary>
    public IReadOnlySet<long>? Numbers()
    {
        lock (_gate)
        {
            return _active.Any(a => a.Number is null) ? null : _active.Select(a => a.Number!.Value).ToHashSet();
        }
    }

    private void End(Attempt attempt)
    {
        lock (_gate)
        {
            _active.Remove(attempt);
        }
    }

    internal sealed class Attempt(LiveAttempts owner) : IDisposable
    {
        private long _number = -1;

        public long? Number => Interlocked.Read(ref _number) is >= 0 and var number ? number : null;

        public long Is(long number)
        {
            Interlocked.Exchange(ref _number, number);
            return number;
        }

        public void Dispose() => owner.End(this);
    }
}
