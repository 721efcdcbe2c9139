using System.Collections.Concurrent;

namespace MiniMilvus.Experiments;

/// <summary>A request that takes effect at some moment between its two times. If it fails, it may take effect later, or never.</summary>
internal sealed class Write(double sent)
{
    public double Sent => sent;

    public double Acknowledged { get; set; } = double.PositiveInfinity;
}

/// <summary>What one write made of a key.</summary>
/// <param name="row">The number from which the content is computed, or null for a delete.</param>
internal sealed class RowVersion(long? row, Write write, RowVersion? previous)
{
    public long? Row => row;

    public Write Write => write;

    public RowVersion? Previous => previous;

    /// <summary>From 1.</summary>
    public int Number { get; } = (previous?.Number ?? 0) + 1;
}

/// <summary>
/// Every version of every key, which decides what a Strong read may return. A version is obsolete once a write that began after it has
/// been acknowledged. Writes that overlap may take effect in either order.
/// <code>
///   v1 ├──┤    v2 ├─────┤
///                  v3 ├─────┤    v4 ├───────      a read sent at ▲ may return v2, v3 or v4
///                                       ▲
/// </code>
/// </summary>
internal sealed class Ledger
{
    private readonly ConcurrentDictionary<long, RowVersion> _latest = [];

    public IReadOnlyDictionary<long, RowVersion> Latest => _latest;

    /// <summary>Records a version before its write is sent.</summary>
    /// <param name="rowOf">Receives the number of the version.</param>
    public RowVersion Begin(long key, Write write, Func<int, long?> rowOf) =>
        _latest.AddOrUpdate(key, _ => new(rowOf(1), write, null), (_, last) => new(rowOf(last.Number + 1), write, last));

    /// <summary>The rows that a read which was sent at the given time may return. Null stands for no row.</summary>
    public IEnumerable<long?> Visible(long key, double sent)
    {
        var obsoleteBefore = double.NegativeInfinity;
        for (var version = Latest.GetValueOrDefault(key); version is not null; version = version.Previous)
        {
            if (version.Write.Acknowledged is var acknowledged && acknowledged >= obsoleteBefore)
            {
                obsoleteBefore = acknowledged < sent ? Math.Max(obsoleteBefore, version.Write.Sent) : obsoleteBefore;
                yield return version.Row;
            }
        }

        if (double.IsNegativeInfinity(obsoleteBefore))
        {
            yield return null;
        }
    }
}
