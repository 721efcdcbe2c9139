namespace MiniMilvus.DataNode.Garbage;

/// <summary>Tracks this node's uncommitted uploads by attempt number, so that garbage collection skips their files (S9).</summary>
internal sealed class LiveAttempts
{
    private readonly Lock _lock = new();
    private readonly HashSet<Attempt> _active = [];

    /// <summary>Call before allocating the attempt's number. Dispose the attempt once it is committed or abandoned.</summary>
    public Attempt Begin()
    {
        var attempt = new Attempt(this);
        lock (_lock)
        {
            _active.Add(attempt);
        }

        return attempt;
    }

    /// <summary>The numbers of the running attempts, or null if any attempt has not been assigned its number yet.</summary>
    public IReadOnlySet<long>? Numbers()
    {
        lock (_lock)
        {
            return _active.Any(a => a.Number is null) ? null : _active.Select(a => a.Number!.Value).ToHashSet();
        }
    }

    private void End(Attempt attempt)
    {
        lock (_lock)
        {
            _active.Remove(attempt);
        }
    }

    internal sealed class Attempt(LiveAttempts owner) : IDisposable
    {
        private long _number = -1;

        public long? Number => Interlocked.Read(ref _number) is >= 0 and var number ? number : null;

        public long SetNumber(long number)
        {
            Interlocked.Exchange(ref _number, number);
            return number;
        }

        public void Dispose() => owner.End(this);
    }
}
