namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapters 1 to 8.</summary>
/// <param name="Story">Seed 0: the failure that opens the chapter.</param>
/// <param name="Phrases">The other seeds are random sequences of these, with random keys and timing.</param>
internal record LogChapter(int Number, string Title, LogKind Log, Link[] Shown, Step[] Story, Step[][] Phrases)
    : Chapter(Number, Title, Shown)
{
    private static readonly Step s_insert = new(Act.Insert), s_delete = new(Act.Delete), s_search = new(Act.Search);
    private static readonly Step s_flush = new(Act.Flush), s_cut = new(Act.PowerCut), s_kill = new(Act.Kill);
    private static readonly Step s_pause = new(Act.Pause), s_resume = new(Act.Resume), s_takeOver = new(Act.TakeOver);
    private static readonly Step s_late = new(Act.InsertAtOldServer), s_failSync = new(Act.LoseRequest, Link.Disk);

    /// <summary>The variant of a power cut that loses the last 11 unsynced bytes.</summary>
    private const int TornTail = 82;

    /// <summary>In a phrase, this link stands for a store that is chosen at random.</summary>
    private const Link AnyStore = Link.Store1;

    private static readonly Step[][] s_takeovers =
    [
        [s_insert], [s_insert], [s_kill], [s_resume], [s_late], [s_takeOver, s_late], [s_insert, s_takeOver],
        [s_insert, s_pause, s_takeOver, s_resume], [s_pause, s_takeOver, s_insert, s_resume, s_late],
        [s_insert, s_takeOver, s_pause, s_takeOver, s_insert, s_resume], [s_pause, s_takeOver, s_insert, s_flush, s_resume, s_late],
        [s_search],
    ];

    public static readonly LogChapter[] Chapters =
    [
        new(1, "A durable append", LogKind.File, [Link.Disk],
            [Insert("a"), s_cut, Insert("b") with { Events = 2 }, s_cut with { Variant = TornTail }, Insert("c")],
        [
            [s_insert], [s_insert, s_cut], [s_insert, s_cut, s_insert], [s_insert, s_kill], [s_insert, s_kill, s_cut],
            [s_failSync, s_insert], [s_insert, s_insert, s_insert, new(Act.Damage)],
        ]),
        new(2, "Group commit", LogKind.File, [Link.Disk], [.. "abcdefgh".Select(key => Insert($"{key}") with { Events = 0 })],
            [[s_insert], [s_insert, s_insert], [s_insert, s_insert, s_insert], [s_cut], [s_failSync, s_insert, s_insert]]),
        new(3, "Reading the log", LogKind.File, [Link.QueryTail], [Insert("a")],
        [
            [s_insert], [s_insert], [s_delete], [s_delete, s_insert], [s_search], [s_kill], Slow(Link.QueryTail, s_insert, s_delete),
            [new(Act.LoseRequest, Link.QueryTail), s_insert], [new(Act.LoseReply, Link.QueryTail), s_insert],
        ]),
        new(4, "Timeticks", LogKind.File, [Link.QueryTail, Link.Signal], [.. Slow(Link.QueryTail, Insert("a"), s_search), s_search],
        [
            [s_insert], [s_delete], [s_search], [s_search, s_search], [s_kill], [s_search, s_insert], [s_failSync, s_insert, s_search],
            Slow(Link.QueryTail, s_insert, s_insert, s_insert, s_insert, s_search), Slow(Link.Disk, s_insert, s_search, s_insert),
            [new(Act.LoseRequest, Link.Signal), s_search],
        ]),
        new(5, "Flush and handoff", LogKind.Disk, [Link.QueryTail, Link.QueryFiles, Link.DataFiles, Link.DataCatalog],
            [Insert("a"), Insert("b"), s_flush, s_search, s_cut],
        [
            [s_insert], [s_insert], [s_delete], [s_search], [s_flush], [s_flush, s_search], [s_flush, s_cut],
            Slow(Link.DataFiles, s_flush, s_insert, s_delete), Slow(Link.QueryFiles, s_flush, s_delete, s_search),
            Slow(Link.QueryTail, s_insert, s_delete, s_flush), [new(Act.LoseRequest, Link.DataFiles), s_flush],
            [new(Act.LoseReply, Link.DataFiles), s_flush],
        ]),
        new(6, "Fencing", LogKind.Disk, [Link.Disk, Link.Metadata],
            [Insert("a"), Insert("b") with { Events = 1 }, s_pause, s_takeOver, s_resume], [.. s_takeovers, [s_cut]]),
        new(7, "The log on object storage", LogKind.Bucket, [Link.Bucket, Link.Disk], [Insert("a"), s_kill, s_flush],
        [
            .. s_takeovers, [new(Act.LoseRequest, Link.Bucket), s_insert], [new(Act.LoseReply, Link.Bucket), s_insert],
            [s_insert, new(Act.LoseReply, Link.Bucket), s_takeOver],
        ]),
        new(8, "The quorum log", LogKind.Quorum, [Link.Store1, Link.Store2, Link.Store3, Link.Bucket],
            [Insert("a"), .. Down(Insert("b")), new(Act.StopStore, Link.Store2), s_kill],
        [
            .. s_takeovers, Down(s_insert), Down(s_kill), Down(s_insert, s_kill), Down(Down(s_kill)), Slow(AnyStore, s_insert, s_kill),
            [.. Down(s_insert), .. Down(s_kill)], [new(Act.LoseRequest, AnyStore), s_insert], [new(Act.LoseReply, AnyStore), s_kill],
        ]),
    ];

    public bool HasSearches => Number >= 3;

    /// <summary>From chapter 7 on, each server has its own disk.</summary>
    public bool SharesDisk => Log <= LogKind.Disk;

    public override Simulation CreateWorld(RunOptions options) => new World(this, options);

    public override List<Step> Schedule(int seed)
    {
        if (seed == 0)
        {
            return [.. Story.Select((step, i) => step.Act == Act.Insert ? step with { Variant = i } : step)];
        }

        var random = new Random(seed);
        var (steps, keys) = (new List<Step>(), 0);
        for (var phrases = random.Next(2, 9); phrases > 0; phrases--)
        {
            var stopped = new Stack<Link>();
            foreach (var step in Phrases[random.Next(Phrases.Length)])
            {
                var isNewKey = step.Act is Act.Insert or Act.InsertAtOldServer && (!HasSearches || random.Next(3) > 0);
                var link = step.Link != AnyStore ? step.Link
                    : step.Act is Act.StartStore or Act.Release ? stopped.Pop()
                    : AnyStore + random.Next(3);
                if (step.Link == AnyStore && step.Act is Act.StopStore or Act.Hold)
                {
                    stopped.Push(link);
                }

                var key = (char)('a' + ((isNewKey ? keys++ : random.Next(Math.Max(1, keys))) % 26));
                var events = random.Next(5) switch { 0 or 1 => random.Next(7), 2 => random.Next(24), _ => Step.UntilQuiet };
                steps.Add(new(step.Act, link, $"{key}", events, step.Act is Act.PowerCut or Act.Damage ? random.Next(1000) : steps.Count));
            }
        }

        // At most three messages are lost, so that a bounded number of retries is enough.
        var losses = 0;
        return steps.FindAll(step => step.Act is not (Act.LoseRequest or Act.LoseReply) || ++losses <= 3);
    }

    private static Step Insert(string key) => new(Act.Insert, Key: key);

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, new(Act.Release, link)];

    private static Step[] Down(params Step[] steps) => [new(Act.StopStore, AnyStore), .. steps, new(Act.StartStore, AnyStore)];
}
