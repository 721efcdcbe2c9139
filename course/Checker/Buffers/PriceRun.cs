namespace MiniMilvus.Course.Checking;

/// <summary>Sends a steady load without faults, and compares its price with the budgets of chapter 13.</summary>
internal static class PriceRun
{
    private const int Blocks = 10, DurationMsMin = 1_000, PutMs = 100, SlackMs = 50, QuorumMsMax = 50;

    /// <param name="world">A new world, which gets the failure if there is one.</param>
    /// <returns>Null if the load was not acknowledged.</returns>
    public static Price? Measure(BufferWorld world, Load load)
    {
        world.Start();
        world.Play(new(Act.Configure) { Load = load });
        var (segment, policy) = (world.Segments[0], load.Policy);
        var durationMs = (int)Math.Max(DurationMsMin, Blocks * Math.Max(load.WaitMs, 1000.0 / load.Rate));
        var count = load.Rate * durationMs / 1000;
        for (var i = 0; i < count && !world.IsOver; i++)
        {
            world.RunFor((int)((1000L * i / load.Rate) - world.Scheduler.Now));
            world.Scheduler.Run(() => segment.Append(1));
        }

        world.RunFor(policy.IntervalMs + (4 * PutMs));
        var uploaded = world.Stored(Link.Bucket).SelectMany(block => block.Timestamps).Distinct().Count();
        world.Settle();
        if (world.IsOver)
        {
            return null;
        }

        var requests = world.Requests.Count;
        var price = new Price(load, PerSecond("puts"), PerSecond("gets"), segment.Latencies.Average(), segment.Latencies.Max(),
            [.. world.Stored(Link.Bucket).Select(block => block.Timestamps.Length)]);
        world.RunFor((3 * policy.IntervalMs) + DurationMsMin);

        // One put per interval, one for each block that fills before its interval ends, and one for the edges of the measurement.
        var fills = load.Rate * policy.IntervalMs >= 1000 * (policy.BlockMessagesMax - 1);
        var puts = Math.Ceiling((double)durationMs / policy.IntervalMs) + (fills ? count / policy.BlockMessagesMax : 0) + 1;
        var dollarsMax = Price.DollarsFor(1000 * Math.Min(count, puts) / durationMs);
        var (ms, msMax) = segment.Latencies.Select((latency, i) => (Ms: latency, Max: BudgetMs(i))).MaxBy(each => each.Ms - each.Max);
        var (rule, explanation) = price switch
        {
            _ when world.Requests.Count > requests => (Rules.Price, $"An idle log must cost nothing, but it {world.Requests[^1].Text}."),
            _ when price.Dollars > dollarsMax =>
                (Rules.Price, $"The log costs ${price.Dollars:N0} a month. The budget is ${dollarsMax:N0}. "
                    + $"The first blocks have {string.Join(", ", price.Blocks.Take(6))} messages."),
            _ when ms > msMax => (Rules.Price, $"An acknowledgment took {ms:N0} ms. "
                + $"With blocks of up to {policy.BlockMessagesMax} messages, the budget is {msMax:N0} ms."),
            _ when uploaded < count => ("S3", $"Well after the last interval, the bucket had only {uploaded} of {count} messages."),
            _ => (null, ""),
        };
        if (rule is not null)
        {
            world.Fail(rule, explanation);
        }

        segment.RequireFreeStores();
        return price;

        // The load may end before the last block is full.
        int BudgetMs(int message) => load.IsQuorum ? QuorumMsMax
            : (message > count - policy.BlockMessagesMax ? policy.IntervalMs : (int)load.WaitMs) + PutMs + SlackMs;

        double PerSecond(string verb) =>
            1000.0 * world.Requests.Count(r => r.Link == Link.Bucket && r.Text.StartsWith(verb, StringComparison.Ordinal)) / durationMs;
    }
}
