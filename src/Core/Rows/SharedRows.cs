namespace MiniMilvus.Core.Rows;

/// <summary>
/// Lets the query node and the data node of a process keep one copy of each unflushed segment. Readers that start at the same message
/// receive the same messages after it (T4), so whichever is ahead stores the rows. They are freed with the last lease.
/// </summary>
internal sealed class SharedRows
{
    private readonly Dictionary<(SegmentId, LogPosition), (SegmentRows Rows, int Leases)> _segments = [];

    /// <param name="firstInsert">The position of the first message that the caller will append.</param>
    public Lease Open(SegmentId segment, LogPosition firstInsert)
    {
        lock (_segments)
        {
            var key = (segment, firstInsert);
            var (rows, leases) = _segments.TryGetValue(key, out var found) ? found : (new SegmentRows(), 0);
            _segments[key] = (rows, leases + 1);
            return new Lease(rows, () => Close(key)?.Dispose());
        }
    }

    /// <returns>The rows, if this was their last lease.</returns>
    private SegmentRows? Close((SegmentId, LogPosition) key)
    {
        lock (_segments)
        {
            var (rows, leases) = _segments[key];
            _segments[key] = (rows, leases - 1);
            return leases == 1 && _segments.Remove(key) ? rows : null;
        }
    }

    public sealed class Lease(SegmentRows rows, Action close) : IDisposable
    {
        private Action? _close = close;

        public SegmentRows Rows => _close is null ? throw new ObjectDisposedException(nameof(Lease)) : rows;

        public void Dispose() => Interlocked.Exchange(ref _close, null)?.Invoke();
    }
}
