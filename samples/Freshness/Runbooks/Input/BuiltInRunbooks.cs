namespace MiniMilvus.Freshness.Runbooks;

/// <summary>
/// Each of the default runbooks fills a window of live rows and turns it over at full speed. It then continues at an arrival rate,
/// rests, and continues through a freeze and a kill. The runbooks differ in which rows leave the window.
/// </summary>
internal sealed record BuiltInRunbooks(int Window, int Turnovers, int Rate)
{
    public const string SlidingWindow = "sliding-window", TopicDrift = "topic-drift", Expiry = "expiry", Replacement = "replacement";
    public const string Burst = "burst", RandomUpserts = "random-upserts", SingleUpserts = "single-upserts";
    public const int WindowMin = 64;
    public static readonly string[] Defaults = [SlidingWindow, TopicDrift, Expiry, Replacement];
    public static readonly string[] Names = [.. Defaults, RandomUpserts, SingleUpserts];
    private const int RoundsPerTurnover = 8, PacedRounds = 8, RestRounds = 4;
    private const double RoundSecondsMax = 2.5, BurstRestSecondsMax = 30;

    /// <summary>The upserts are a single step, so that queued requests carry over from one second to the next.</summary>
    public static Runbook CreateBurst(int rows, int rate, int seconds) => new(Burst,
    [
        new(Operation.Insert, 0, rows) { Number = 1 },
        new(Operation.Replace, 0, rows) { Number = 2, FirstRow = rows, RandomWrites = rate * seconds, Rate = rate },
        new(Operation.Rest) { Number = 3, Seconds = Math.Min(seconds, BurstRestSecondsMax) },
    ])
    {
        IsBurst = true,
    };

    public Runbook Create(string name)
    {
        if (name is RandomUpserts or SingleUpserts)
        {
            return CreateUpserts(name);
        }

        var change = name switch
        {
            // Three quarters of the rows pass through a quarter of the window, so the others live nine times as long.
            Expiry => Expire((0.75, Window / 4), (0.25, Window - (Window / 4))),
            Replacement => Replace(),
            _ => Expire((1, Window)),
        };
        var steps = new List<Step>();
        for (var round = 0; round < (1 + Turnovers) * RoundsPerTurnover; round++)
        {
            steps.AddRange([.. change(Window / RoundsPerTurnover), new(Operation.Search)]);
        }

        var rows = (int)Math.Min(Window / RoundsPerTurnover, Rate * RoundSecondsMax);
        var seconds = (double)rows / Rate;
        steps.AddRange(
        [
            .. Enumerable.Range(0, PacedRounds).SelectMany(_ => Paced()),
            .. Enumerable.Repeat(new Step(Operation.Rest) { Seconds = seconds }, RestRounds),
            .. Paced(), new(Operation.Freeze) { IsConcurrent = true, After = seconds / 4, Seconds = seconds / 4 },
            .. Paced(),
            .. Paced(), new(Operation.Kill) { IsConcurrent = true, After = seconds / 2 },
            .. Paced(),
            .. Paced(),
        ]);
        return new(name, [.. steps.Select((step, i) => step with { Number = i + 1 })]);

        IEnumerable<Step> Paced() => change(rows).Select((step, i) => step with { Rate = step.Count / seconds, IsConcurrent = i > 0 });
    }

    /// <summary>All turnovers run at the arrival rate, because the cost of compaction depends on that rate.</summary>
    private Runbook CreateUpserts(string name)
    {
        var rows = Window / RoundsPerTurnover;
        Step[] steps =
        [
            new(Operation.Insert, 0, Window), new(Operation.Search),
            .. Enumerable.Range(0, Turnovers * RoundsPerTurnover).Select(round => new Step(Operation.Replace, 0, Window)
            {
                FirstRow = Window + (round * rows), RandomWrites = rows, Rate = Rate, IsRowByRow = name == SingleUpserts,
            }),
            .. Enumerable.Repeat(new Step(Operation.Rest) { Seconds = Math.Min(RoundSecondsMax, (double)rows / Rate) }, RestRounds),
        ];
        return new(name, [.. steps.Select((step, i) => step with { Number = i + 1 })]);
    }

    /// <summary>Divides new rows among first-in, first-out queues, and deletes the rows that overflow them.</summary>
    private static Func<int, List<Step>> Expire(params (double Share, int Capacity)[] classes)
    {
        var (next, queues) = (0, Array.ConvertAll(classes, _ => new Queue<int>()));
        return rows =>
        {
            var (first, deletes) = (next, new List<Step>());
            foreach (var (queue, (share, capacity)) in queues.Zip(classes))
            {
                for (var i = 0; i < Math.Round(rows * share); i++)
                {
                    queue.Enqueue(next++);
                }

                while (queue.Count > capacity)
                {
                    var key = queue.Dequeue();
                    if (deletes.Count == 0 || deletes[^1].End != key)
                    {
                        deletes.Add(new(Operation.Delete, key, key));
                    }

                    deletes[^1] = deletes[^1] with { End = key + 1 };
                }
            }

            return [.. deletes, new(Operation.Insert, first, next)];
        };
    }

    /// <summary>Fills the window, and then gives new vectors to random ranges of its keys.</summary>
    private Func<int, List<Step>> Replace()
    {
        var (next, random) = (0, new Random(1));
        return rows =>
        {
            var (first, key) = (next, random.Next(Window - rows + 1));
            next += rows;
            return [next <= Window ? new(Operation.Insert, first, next) : new(Operation.Replace, key, key + rows) { FirstRow = first }];
        };
    }
}
