namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapter 13. The first half of the seeds is for the MemoryBuffer. Every tenth seed measures a load.</summary>
internal sealed record BufferChapter() : Chapter(13, "The price of a log", [Link.Bucket, Link.Store1, Link.Store2, Link.Store3])
{
    private static readonly Step s_kill = new(Act.Kill), s_takeOver = new(Act.TakeOver), s_pause = new(Act.Pause);
    private static readonly Step s_resume = new(Act.Resume), s_sleep = new(Act.Sleep, Variant: 2_500);

    public override int Seeds => 300;

    public override Simulation CreateWorld(RunOptions options) => new BufferWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        if (seed == 0)
        {
            return [Measure(false, 100, 500), Measure(false, 100, 50), Measure(false, 3_500, 500), Measure(true, 100, 500)];
        }

        var random = new Random((int)(BitOperations.Crc32C(0, (uint)seed) >> 1));
        var isQuorum = (seed - 1) % Seeds >= Seeds / 2;
        if (seed % 10 == 0)
        {
            return [Measure(isQuorum, random.GetItems([2, 30, 400, 1_500], 1)[0], random.GetItems([70, 200, 1_000], 1)[0], 60)];
        }

        var policy = new FlushPolicy(IntervalMs: 20, BlockMessagesMax: random.Next(1, 5), RequestsMax: random.Next(2, 5));
        List<Step> steps = [new(Act.Configure) { Load = new(isQuorum, policy) }];
        if (seed % 10 == 5 && isQuorum)
        {
            // What stays on the stores depends on where the last chunk ends.
            return [.. steps, new(Act.Insert) { Count = (policy.BlockMessagesMax * random.Next(2, 7)) + random.Next(1, 4) }];
        }

        var hasJitter = random.Next(3) > 0;
        for (var phrases = random.Next(2, 6); phrases > 0; phrases--)
        {
            steps.AddRange(Phrase(random, isQuorum).Select(step => step with { Jitter = hasJitter ? random.Next() : 0 }));
        }

        return steps;
    }

    public static Step Measure(bool isQuorum, int rate, int intervalMs, int blockMessagesMax = 100) =>
        new(Act.Workload) { Load = new(isQuorum, new(intervalMs, blockMessagesMax, RequestsMax: 4), rate) };

    private static Step[] Phrase(Random random, bool isQuorum)
    {
        var store = random.Next(3);
        var (one, another) = (Link.Store1 + store, Link.Store1 + ((store + 1) % 3));
        var late = Burst() with { Act = Act.InsertAtOldServer };
        Step[][] bucket =
        [
            [Burst()], [Burst(), s_sleep, Begun(Burst()), s_kill], [Begun(Burst()), Begun(s_takeOver), late, late],
            [s_takeOver, s_sleep, late],

            // A hole, which the writer may still fill before, during or after the recovery.
            [Lose(Act.LoseRequest), Begun(Burst()), s_kill], [Lose(Act.LoseRequest), Begun(Burst()), Begun(s_takeOver), late],
            [Lose(Act.LoseRequest), Begun(Burst()), s_pause, s_takeOver, s_sleep, s_resume, late],
            [Begun(Burst()), s_pause, Begun(s_takeOver), s_resume, s_sleep],

            [Lose(Act.LoseReply), Burst()], [Burst(), Lose(Act.LoseReply), s_takeOver], [Burst(), Lose(Act.LoseRequest), s_kill],
            [Begun(Burst()), Begun(s_takeOver), Begun(s_takeOver), late, s_kill],

            // The request that should clear up a timeout or a taken name times out too.
            [Lose(Act.LoseReply), Lose(Act.LoseRequest), Lose(Act.LoseReply), Burst(), s_sleep],
            [s_takeOver, s_sleep, Lose(Act.LoseRequest), Lose(Act.LoseRequest), late with { Count = 1 }, s_sleep],
            [Begun(Burst()), Lose(Act.LoseRequest), Lose(Act.LoseReply), Lose(Act.LoseRequest), s_takeOver, s_sleep],

            Down(Link.Bucket, Burst(), s_sleep), [Burst(), .. Down(Link.Bucket, s_kill, s_sleep)],
            Slow(Link.Bucket, Burst(), Burst(), s_sleep),
        ];
        Step[][] stores =
        [
            Down(one, Burst()), [.. Down(one, Burst()), .. Down(another, s_kill, s_sleep)], Slow(one, Begun(Burst()), s_kill),
            [Burst(), .. Down(one, Down(another, s_kill, s_sleep))], [.. Down(one, Down(another, Burst(), s_sleep)), Burst()],
            Slow(Link.Bucket, Burst(), Begun(Burst()), s_kill),
            [.. Down(Link.Bucket, Burst(), s_pause), s_takeOver, s_sleep, s_resume, late],
            [Begun(Burst()), .. Slow(one, Slow(another, s_takeOver, s_sleep)), late],

            // The end of the log is only on the stores, and they fail before or during the recovery.
            [.. Slow(Link.Bucket, Burst(), s_kill), .. Down(one, Down(another, s_kill, s_sleep))],
            [.. Slow(Link.Bucket, Burst(), s_kill), Begun(s_kill), .. Down(one, Down(another, s_sleep))],
        ];
        return random.GetItems(isQuorum && random.Next(2) == 0 ? stores : bucket, 1)[0];

        Step Burst() => new(Act.Insert, Variant: random.Next(4)) { Count = random.Next(1, 11) };

        Step Begun(Step step) => step with { Events = random.Next(isQuorum ? 30 : 10) };

        Step Lose(Act what) => new(what, Link.Bucket) { After = random.Next(3) };
    }

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, new(Act.Release, link, Events: 0)];

    private static Step[] Down(Link link, params Step[] steps) => [new(Act.StopStore, link), .. steps, new(Act.StartStore, link)];
}
