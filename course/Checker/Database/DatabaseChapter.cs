namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapter 14. They are short, because later writes would make up for a job that was forgotten.</summary>
internal sealed record DatabaseChapter() : Chapter(14, "Your database", [.. Transfers, Link.Commit])
{
    private static readonly Step s_insert = new(Act.Insert), s_kill = new(Act.Kill);

    /// <summary>Long enough for every retry and every job.</summary>
    public static Step Sleep { get; } = new(Act.Sleep, Variant: 5_000);

    /// <summary>The links to the files and the manifest.</summary>
    public static Link[] Storage { get; } = [.. Transfers, Link.Commit, Link.DataCatalog, Link.QueryCatalog];

    public override int Seeds => 300;

    private static Link[] Transfers => [Link.DataFiles, Link.IndexFiles, Link.QueryFiles, Link.Garbage];

    public override Simulation CreateWorld(RunOptions options) => new DatabaseWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        if (seed == 0)
        {
            return [s_insert with { Count = 20 }, s_kill];
        }

        var random = new Random((int)(BitOperations.Crc32C(0, (uint)seed) >> 1));
        var (steps, hasJitter) = (new List<Step>(), random.Next(2) == 0);

        // A job may begin up to a second late. A patient schedule lets it meet the fault before the next step.
        var isPatient = seed % 2 == 0;
        for (var phrases = random.Next(1, 5); phrases > 0; phrases--)
        {
            // The seed chooses the last phrase, so that a short range of seeds has every one.
            steps.AddRange(Phrase(phrases == 1 ? seed : random.Next(), random)
                .Select(step => hasJitter && step != Sleep ? step with { Jitter = random.Next() } : step)
                .SelectMany(step => isPatient && step is { Count: > 1, Events: Step.UntilQuiet } ? [step, Sleep] : new[] { step }));
        }

        return steps;
    }

    private static Step[] Phrase(int number, Random random)
    {
        var (link, tail) = (Storage[random.Next(Storage.Length)], random.Next(3) == 0 ? Link.DataTail : Link.QueryTail);
        var (search, delete) = (new Step(Act.Search, Variant: random.Next(4)), new Step(Act.Delete) { Count = random.Next(1, 12) });
        var purge = delete with { Count = DatabaseWorld.SealChanges + random.Next(4) };
        var crash = random.Next(2) == 0 ? s_kill : new(Act.PowerCut, Variant: random.Next(1000));
        Step[][] phrases =
        [
            [Burst(), search], [Burst(), delete, delete, search], [Begun(Burst()), Begun(search), Begun(Burst()), search, s_insert],
            [Burst(), Burst(), Burst(), Burst(), Burst()], [new(Act.Insert) { Count = 40 }, s_insert],

            // A crash interrupts a write, a job or a restart, and a search arrives before the log has been replayed.
            [Begun(Burst()), crash], [Burst(), Begun(delete), Begun(crash), crash], [s_insert, .. Slow(tail, crash, search)],
            Slow(link, Burst(), delete, crash), [Burst(), Lose(link), crash, search], [Burst(), .. Down(link, crash, Sleep)],
            [new(Act.FailDisk, Link.Disk) { After = random.Next(8) }, Burst(), search],

            // A reader lags, or a search must ask for its tick again.
            Slow(tail, s_insert, search, Sleep), Slow(tail, Burst(), search, Burst()), Down(Link.Signal, s_insert, search, Sleep),

            // A seal of deletes uploads nothing, so its checkpoint can overtake a search that is slow to wake up.
            [Burst(), Sleep, .. Slow(tail, search, purge), Sleep],

            // A job fails, or more work arrives while it is running.
            [Lose(link), Burst()], [Burst(), Lose(link), Lose(link), purge], Down(link, Burst(), search, Sleep, Sleep, Sleep),
            Slow(link, Burst(), Burst(), s_insert, search, Sleep), Slow(link, Burst(), delete, s_insert),
            Slow(Link.IndexFiles, Burst(), Sleep, Burst(), Sleep), [Burst(), .. Down(link, purge, Sleep)],
        ];
        return phrases[number % phrases.Length];

        Step Burst() => new(Act.Insert, Variant: random.Next(4)) { Count = DatabaseWorld.SealChanges + random.Next(4) };

        Step Begun(Step step) => step with { Events = random.Next(random.Next(2) == 0 ? 12 : 80) };

        Step Lose(Link on) => new(random.Next(2) == 0 ? Act.LoseRequest : Act.LoseReply, on) { After = random.Next(3) / 2 };
    }

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, new(Act.Release, link)];

    private static Step[] Down(Link link, params Step[] steps) => [new(Act.StopStore, link), .. steps, new(Act.StartStore, link)];
}
