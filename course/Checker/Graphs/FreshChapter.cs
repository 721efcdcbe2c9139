namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 10. Most seeds write a few keys many times. Every twentieth has enough rows to tell a graph from a scan, and every 101st has
/// 32 dimensions, where even a good graph misses rows.
/// </summary>
internal sealed record FreshChapter() : Chapter(10, "Fresh search", [])
{
    private static readonly Step s_pause = new(Act.Pause), s_resume = new(Act.Resume), s_save = new(Act.Flush);
    private static readonly Act[] s_acts =
    [
        Act.Insert, Act.Insert, Act.Insert, Act.Insert, Act.Delete, Act.Delete, Act.Search, Act.Pause, Act.Resume, Act.Flush, Act.Kill,
        Act.TakeOver,
    ];

    public override int Seeds => 101;

    public override Simulation CreateWorld(RunOptions options) => new FreshWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        var random = new Random(seed);
        var spot = seed == 0 ? new(60, 45) : Shapes.Anywhere(random);
        var search = new Step(Act.Search) { Point = spot };
        if (seed == 0)
        {
            return
            [
                Many(Act.Insert, 40), s_pause, Many(Act.Insert, 6), new(Act.Insert, Key: "a") { Point = spot + new Vector2(4, 3) }, search,
                s_resume, Many(Act.Delete, 8) with { Point = spot }, search, s_save,
            ];
        }

        if (seed % 101 == 0)
        {
            return
            [
                new(Act.Workload, Variant: random.Next()), Many(Act.Insert, 600), Many(Act.Delete, 20) with { Point = spot }, search,
                s_pause, Many(Act.Insert, 100), Many(Act.Search, IndexWorld.Sample), s_resume, s_save, Many(Act.Search, IndexWorld.Sample),
            ];
        }

        if (seed % 20 == 0)
        {
            return
            [
                Many(Act.Insert, 800), s_save, Many(Act.Search, IndexWorld.Sample), Many(Act.Delete, 150) with { Point = spot }, search,
                Many(Act.Insert, random.Next(100, 300)) with { Events = random.Next(4) }, s_pause, Many(Act.Search, IndexWorld.Sample),
                s_resume, Many(Act.Search, IndexWorld.Sample),
            ];
        }

        return
        [
            .. random.GetItems(s_acts, random.Next(4, 20)).Select(act => Many(act, act == Act.Insert && random.Next(12) == 0 ? 17 : 1) with
            {
                Key = $"{"abA"[random.Next(3)]}",
                Point = random.Next(6) == 0 ? spot : null,
                Events = random.Next(2) == 0 ? random.Next(2) : Step.UntilQuiet,
            }),
        ];

        Step Many(Act act, int count) => new(act, Variant: random.Next()) { Count = count };
    }
}
