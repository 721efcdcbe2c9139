namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapters 1 to 8.</summary>
/// <param name="Story">Seed 0: the failure that opens the chapter.</param>
/// <param name="Phrases">The other seeds are random sequences of these, with random keys and timing, or drills.
/// In a phrase, <see cref="Step.Events"/> and <see cref="Step.After"/> are upper bounds.</param>
internal sealed record LogChapter(int Number, string Title, LogKind Log, Link[] Shown, Step[] Story, Step[][] Phrases)
    : Chapter(Number, Title, Shown)
{
    private static readonly Step s_insert = new(Act.Insert), s_delete = new(Act.Delete), s_search = new(Act.Search);
    private static readonly Step s_flush = new(Act.Flush), s_cut = new(Act.PowerCut), s_kill = new(Act.Kill);
    private static readonly Step s_pause = new(Act.Pause), s_resume = new(Act.Resume), s_takeOver = new(Act.TakeOver);
    private static readonly Step s_late = new(Act.InsertAtOldServer), s_failSync = new(Act.LoseRequest, Link.Disk);
    private static readonly Step s_wait = new(Act.Wait), s_failDisk = new(Act.FailDisk, Link.Disk) { After = 5 };

    /// <summary>An insert that runs to its end, and one that stops within its first few calls.</summary>
    private static readonly Step s_whole = Whole(s_insert), s_begun = Within(5, s_insert);

    private const int SeedsPerDrill = 4, RecoveryEvents = 13;

    /// <summary>The variant of a power cut that loses the last 11 unsynced bytes.</summary>
    public const int TornTail = 82;

    /// <summary>In a phrase, this link stands for a store that is chosen at random.</summary>
    private const Link AnyStore = Link.Store1;

    private static readonly Step[][] s_takeovers =
    [
        [s_insert], [s_insert], [s_kill], [s_resume], [s_late], [s_takeOver, s_late], [s_insert, s_takeOver],
        [s_insert, s_pause, s_takeOver, s_resume], [s_pause, s_takeOver, s_insert, s_resume, s_late],
        [s_insert, s_takeOver, s_pause, s_takeOver, s_insert, s_resume], [s_pause, s_takeOver, s_insert, s_flush, s_resume, s_late],
        [s_search], [s_whole, s_begun, s_pause, Whole(s_takeOver), s_wait, s_resume],
        [s_insert, Within(RecoveryEvents, s_kill), Within(2 * RecoveryEvents, s_kill), s_kill],
        [s_begun, s_pause, Within(RecoveryEvents, s_takeOver), s_pause, s_takeOver, s_wait, s_resume],
    ];

    public static readonly LogChapter[] Chapters =
    [
        new(1, "A durable append", LogKind.File, [Link.Disk],
            [Insert("a"), s_cut, Insert("b") with { Events = 2 }, s_cut with { Variant = TornTail }, Insert("c")],
        [
            [s_insert], [s_insert, s_cut], [s_insert, s_cut, s_insert], [s_insert, s_kill], [s_insert, s_kill, s_cut],
            [s_failSync, s_insert], [s_failDisk, s_insert, s_kill], [s_failDisk, Whole(s_kill), s_insert, s_cut],
            [s_whole, s_whole, s_insert, new(Act.Damage), s_kill], Stalled(Link.Disk, s_begun), [Within(RecoveryEvents, s_kill), s_cut],
            [s_whole, Within(3, s_insert), Within(RecoveryEvents, s_cut), Within(RecoveryEvents, s_kill), s_cut],
            [s_whole, s_failDisk with { After = 0 }, s_whole, Within(8, s_kill), Within(8, s_kill), Within(RecoveryEvents, s_kill), s_cut],
        ]),
        new(2, "Group commit", LogKind.File, [Link.Disk], [.. "abcdefgh".Select(key => Insert($"{key}") with { Events = 0 })],
        [
            [s_insert], [s_insert, s_insert], [s_insert, s_insert, s_insert], [s_cut], [s_failSync, s_insert, s_insert],
            Stalled(Link.Disk, s_insert, s_insert),
        ]),
        new(3, "Reading the log", LogKind.File, [Link.QueryTail], [Insert("a")],
        [
            [s_insert], [s_insert], [s_delete], [s_delete, s_insert], [s_search], [s_kill], Slow(Link.QueryTail, s_insert, s_delete),
            [new(Act.LoseRequest, Link.QueryTail), s_insert], [new(Act.LoseReply, Link.QueryTail), s_insert],
            Stalled(Link.QueryTail, s_insert), Outage(Link.QueryTail, s_insert),
        ]),
        new(4, "Timeticks", LogKind.File, [Link.QueryTail, Link.Signal], [.. Slow(Link.QueryTail, Insert("a"), s_search), s_search],
        [
            [s_insert], [s_delete], [s_search], [s_search, s_search], [s_kill], [s_search, s_insert], [s_failSync, s_insert, s_search],
            Slow(Link.QueryTail, s_insert, s_insert, s_insert, s_insert, s_search), Slow(Link.Disk, s_insert, s_search, s_insert),
            [new(Act.LoseRequest, Link.Signal), s_search], Outage(Link.Signal, s_search), Stalled(Link.QueryTail, s_whole, s_search),
            Stalled(Link.Disk, s_insert, s_search),
        ]),
        new(5, "Flush and handoff", LogKind.Disk, [Link.QueryTail, Link.QueryFiles, Link.DataFiles, Link.DataCatalog],
            [Insert("a"), Insert("b"), s_flush, s_search, s_cut],
        [
            [s_insert], [s_insert], [s_delete], [s_search], [s_flush], [s_flush, s_search], [s_flush, s_cut],
            Slow(Link.DataFiles, s_flush, s_insert, s_delete), Slow(Link.QueryFiles, s_flush, s_delete, s_search),
            Slow(Link.QueryTail, s_insert, s_delete, s_flush), [new(Act.LoseRequest, Link.DataFiles), s_flush],
            [new(Act.LoseReply, Link.DataFiles), s_flush], [s_whole, s_flush, s_insert], Slow(Link.DataTail, s_insert, s_delete, s_flush),
            Stalled(Link.DataCatalog, s_whole, s_flush, s_insert), Stalled(Link.DataFiles, s_whole, s_flush),
            Stalled(Link.QueryFiles, s_whole, s_flush, s_insert), Outage(Link.DataFiles, s_whole, s_flush, s_insert),
            [.. Outage(Link.QueryFiles, s_whole, s_flush), s_flush],
            [s_whole, Whole(s_flush), new(Act.LoseRequest, Link.QueryFiles) { After = 1 }, s_kill, s_search],
            [s_whole, Whole(s_kill), s_failDisk with { After = 0 }, s_flush, s_flush],
        ]),
        new(6, "Fencing", LogKind.Disk, [Link.Disk, Link.Metadata],
            [Insert("a"), Insert("b") with { Events = 1 }, s_pause, s_takeOver, s_resume],
        [
            .. s_takeovers, [s_cut], [s_failDisk, s_takeOver, s_late], [Whole(s_takeOver), s_failDisk, s_late],
            .. Enumerable.Repeat<Step[]>([s_whole, Within(3, s_insert), s_pause, Whole(s_takeOver), s_wait, s_resume], 5),
        ]),
        new(7, "The log on object storage", LogKind.Bucket, [Link.Bucket, Link.Disk], [Insert("a"), s_kill, s_flush],
        [
            .. s_takeovers, [new(Act.LoseRequest, Link.Bucket), s_insert], [new(Act.LoseReply, Link.Bucket), s_insert],
            [s_insert, new(Act.LoseReply, Link.Bucket), s_takeOver], Outage(Link.Bucket, s_insert), Stalled(Link.Bucket, s_insert),
            [s_whole, s_kill, .. Outage(Link.Bucket)], [new(Act.LoseReply, Link.Bucket) { After = 6 }, s_kill, s_flush],
        ]),
        new(8, "The quorum log", LogKind.Quorum, [Link.Store1, Link.Store2, Link.Store3, Link.Bucket],
            [Insert("a"), .. Down(Insert("b")), new(Act.StopStore, Link.Store2), s_kill],
        [
            .. s_takeovers, Down(s_insert), Down(s_kill), Down(s_insert, s_kill), Down(Down(s_kill)), Slow(AnyStore, s_insert, s_kill),
            [.. Down(s_insert), .. Down(s_kill)], [new(Act.LoseRequest, AnyStore), s_insert], [new(Act.LoseReply, AnyStore), s_kill],
            Stalled(AnyStore, Stalled(AnyStore, s_insert)), [.. Down(Down(s_whole)), s_kill, .. Down(s_kill)],
            [s_whole, .. Down(s_kill, s_flush)],
        ]),
    ];

    public bool HasSearches => Number >= 3;

    /// <summary>From chapter 7 on, each server has its own disk.</summary>
    public bool SharesDisk => Log <= LogKind.Disk;

    public override Simulation CreateWorld(RunOptions options) => new World(this, options);

    public override Simulation Run(RunOptions options, List<Step> schedule) =>
        (schedule is [{ Act: Act.Drill }] ? CreateDrill(options) : CreateWorld(options)).Run(schedule);

    public override List<Step> Schedule(int seed)
    {
        if (seed == 0)
        {
            return [.. Story.Select((step, i) => step.Act == Act.Insert ? step with { Variant = i } : step)];
        }

        // Consecutive seeds would start with similar numbers.
        var random = new Random((int)(BitOperations.Crc32C(0, (uint)seed) >> 1));
        if (seed % SeedsPerDrill == 0 && Number is <= 8 and not 5)
        {
            return [new(Act.Drill, Variant: random.Next())];
        }

        var (keys, hasJitter) = (0, random.Next(4) > 0);
        Step[] faults = [s_kill, s_cut, Number < 6 ? s_kill : s_takeOver];
        List<Step> steps = random.Next(4) > 0 ? [] : [new(Act.FirstStart, Events: random.Next(RecoveryEvents)), faults[random.Next(3)]];
        for (var phrases = random.Next(2, 9); phrases > 0; phrases--)
        {
            var stopped = new Stack<Link>();
            foreach (var step in Phrases[random.Next(Phrases.Length)])
            {
                var isNewKey = step.Act is Act.Insert or Act.InsertAtOldServer && (!HasSearches || random.Next(3) > 0);
                var link = step.Link != AnyStore ? step.Link
                    : step.Act is Act.StartStore or Act.Release ? stopped.Pop()
                    : stopped.TryPeek(out var other) ? AnyStore + ((other - AnyStore + random.Next(1, 3)) % 3)
                    : AnyStore + random.Next(3);
                if (step.Link == AnyStore && step.Act is Act.StopStore or Act.Hold)
                {
                    stopped.Push(link);
                }

                var key = (char)('a' + ((isNewKey ? keys++ : random.Next(Math.Max(1, keys))) % 26));
                steps.Add(Vary(step, random) with { Link = link, Key = $"{key}", Jitter = hasJitter ? random.Next() : 0 });
            }
        }

        return steps;
    }

    private static Step Vary(Step step, Random random) => step with
    {
        After = random.Next(step.After + 1),
        Events = step.Events != Step.UntilQuiet ? random.Next(step.Events + 1)
            : random.Next(5) switch { 0 or 1 => random.Next(7), 2 => random.Next(24), _ => Step.UntilQuiet },
        Variant = step.Act switch
        {
            Act.PowerCut or Act.Damage => random.Next(1000),
            Act.Wait => random.Next(8) == 0 ? 200 : 0,
            _ => random.Next(12), // Few vectors, so that distances tie.
        },
    };

    private Drill CreateDrill(RunOptions options) => Number switch
    {
        1 => new RecordFileDrill(this, options),
        2 => new GroupCommitDrill(this, options),
        3 => new ReadingDrill(this, options),
        4 => new WaitingDrill(this, options),
        _ => new SegmentStoreDrill(this, options),
    };

    private static Step Within(int events, Step step) => step with { Events = events };

    private static Step Whole(Step step) => Within(Step.UntilQuiet - 1, step);

    private static Step Insert(string key) => new(Act.Insert, Key: key);

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, new(Act.Release, link)];

    private static Step[] Stalled(Link link, params Step[] steps) => Slow(link, [.. steps, s_wait]);

    private static Step[] Outage(Link link, params Step[] steps) => [new(Act.StopStore, link), .. steps, s_wait, new(Act.StartStore, link)];

    private static Step[] Down(params Step[] steps) => [new(Act.StopStore, AnyStore), .. steps, new(Act.StartStore, AnyStore)];
}
