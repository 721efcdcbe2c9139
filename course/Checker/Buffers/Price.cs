namespace MiniMilvus.Course.Checking;

/// <summary>A kind of buffer and its policy.</summary>
/// <param name="Rate">Messages per second, if the load is measured.</param>
internal sealed record Load(bool IsQuorum, FlushPolicy Policy, int Rate = 0)
{
    public string Buffer => IsQuorum ? "QuorumBuffer" : "MemoryBuffer";

    /// <summary>How long the first message of a block waits: until the interval ends or the block is full.</summary>
    public double WaitMs => Math.Min(Policy.IntervalMs, 1000.0 * Policy.BlockMessagesMax / Rate);

    public override string ToString() => $"{Rate:N0} messages/s to the {Buffer}, with an interval of {Policy.IntervalMs:N0} ms";
}

/// <summary>What a load costs, in requests to the bucket and in time until the acknowledgment.</summary>
/// <param name="Blocks">The number of messages in each object.</param>
internal sealed record Price(Load Load, double PutsPerSecond, double GetsPerSecond, double MeanMs, long MaxMs, int[] Blocks)
{
    /// <summary>Amazon S3 Standard, in US dollars.</summary>
    private const double PerPut = 0.005 / 1000, PerGet = 0.0004 / 1000;
    private const int SecondsPerMonth = 30 * 24 * 3600;

    public double Dollars => DollarsFor(PutsPerSecond, GetsPerSecond);

    public static double DollarsFor(double putsPerSecond, double getsPerSecond = 0) =>
        SecondsPerMonth * ((PerPut * putsPerSecond) + (PerGet * getsPerSecond));

    public static string Table(IEnumerable<Price> prices) => string.Concat(prices
        .Select(p => $"  {p.Load.Buffer}  {p.Load.Rate,10:N0}  {p.Load.Policy.IntervalMs,11:N0}  {p.PutsPerSecond,6:N1}  {p.Dollars,7:N0}  "
            + $"{p.MeanMs,7:N0}  {p.MaxMs,6:N0}\n")
        .Prepend("  buffer        messages/s  interval ms  puts/s  $/month  mean ms  max ms\n"));

    public override string ToString() =>
        $"runs the {Load.Buffer}: {PutsPerSecond:N1} puts/s, ${Dollars:N0} a month, {MeanMs:N0} ms per append (at most {MaxMs:N0})";
}
