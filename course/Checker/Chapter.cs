namespace MiniMilvus.Course.Checking;

/// <summary>What is checked in a chapter.</summary>
/// <param name="Shown">The links whose requests appear in a trace.</param>
internal abstract record Chapter(int Number, string Title, Link[] Shown)
{
    /// <summary>In the order of their numbers.</summary>
    public static IReadOnlyList<Chapter> All => field ??=
    [
        .. LogChapter.Chapters,
        new HnswChapter(),
        new FreshChapter(),
        new LifecycleChapter(),
        new ShardChapter(),
        new BufferChapter(),
        new DatabaseChapter(),
    ];

    /// <summary>A check runs the seeds from 0 to this one.</summary>
    public virtual int Seeds => 300;

    public static Chapter Get(int number) => All.First(chapter => chapter.Number == number);

    /// <summary>Seed 0 is the story: the failure that opens the chapter.</summary>
    public abstract List<Step> Schedule(int seed);

    public abstract Simulation CreateWorld(RunOptions options);

    public virtual Simulation Run(RunOptions options, List<Step> schedule) => CreateWorld(options).Run(schedule);
}
