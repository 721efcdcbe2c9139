using System.Collections.Concurrent;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>An acknowledged write of a range of keys. It took effect at some moment between its two times.</summary>
/// <param name="FirstRow">The row of the data set that the first key got; null for a delete.</param>
internal sealed record Write(int Start, int End, int? FirstRow, double Sent, double Acknowledged);

/// <param name="Due">Latency counts from here.</param>
/// <param name="Sent">When the successful attempt began.</param>
internal sealed record Search(int Step, int Query, double Due, double Sent, double Answered, IReadOnlyList<long> Keys);

/// <summary>What the client did and observed in one trial. Times are seconds since its start.</summary>
internal sealed class History
{
    /// <summary>The writes of each key are in order and do not overlap in time.</summary>
    public ConcurrentQueue<Write> Writes { get; } = new();

    public ConcurrentQueue<Search> Searches { get; } = new();
}
