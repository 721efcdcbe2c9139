using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// The read point of one attempt at a request. The first read may run later than the point; that pins it, so all further reads see the
/// same rows (Q1). They must therefore not start before the first has finished.
/// </summary>
internal sealed class ReadSnapshot(ReadPoint point)
{
    public ReadPoint Point { get; private set; } = point;

    public bool IsRetry { get; init; }

    /// <summary>Whether an iterator reads the present, because the timestamp of its first page is no longer retained.</summary>
    public bool HasLeftFirstPage { get; init; }

    public void Pin(Timestamp reached)
    {
        if (!Point.IsExact)
        {
            Point = ReadPoint.Exactly(reached);
        }
    }
}

/// <summary>
/// A query node cannot read at the given point: a compaction has passed it (Q7). Asking again would not help, so the request must choose
/// another point.
/// </summary>
internal sealed class UnreadablePointException(MiniMilvusException error) : Exception(error.Message, error)
{
    public MiniMilvusException Error => error;
}

/// <summary>The rows of a search cannot be fetched by their addresses, so the request must search again.</summary>
internal sealed class StaleAddressException : Exception;
