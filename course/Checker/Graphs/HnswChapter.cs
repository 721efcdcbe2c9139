namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 9. Odd seeds build one large graph. Even seeds search a small one after each insert. Of every 32 seeds, one loads a graph with
/// a long way to descend, and two have 32 dimensions.
/// </summary>
internal sealed record HnswChapter() : Chapter(9, "An HNSW graph", [])
{
    /// <summary>With this seed, the solution's graph of the story has only four layers to draw.</summary>
    private const int FewLayers = 35;

    public override int Seeds => 19;

    public override Simulation CreateWorld(RunOptions options) => new HnswWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        var (random, kinds) = (new Random(seed == 0 ? FewLayers : seed), HnswWorld.Searches.Length);
        if (seed == 0)
        {
            return [Insert(6), Insert(34), Search(0), Insert(360), Search(0, IndexWorld.Sample), Search(0)];
        }

        if (seed % 32 == 17)
        {
            var atFarEnd = Insert(1) with { Point = new(99, 51) };
            return [new(Act.TakeOver, Variant: HnswWorld.LineExample), Search(0, IndexWorld.Sample), atFarEnd];
        }

        if (seed % 32 is 18 or 19)
        {
            return [new(Act.Workload, Variant: random.Next()), Insert(1000), .. EverySearch()];
        }

        if (seed % 2 == 0)
        {
            var steps = Enumerable.Range(0, 20).SelectMany(_ => new[] { Search(random.Next(kinds)), Insert(1) });
            return [.. steps, new(Act.TakeOver)];
        }

        var shape = (Shape)(seed / 2 % HnswWorld.ShapeCount);
        return [Insert(1000, shape), .. EverySearch()];

        IEnumerable<Step> EverySearch() => HnswWorld.Searches.Select((s, kind) => Search(kind, s.Budget is null ? 1 : IndexWorld.Sample));

        Step Insert(int count, Shape of = Shape.Uniform) =>
            new(Act.Insert, Variant: (random.Next(1_000_000) * HnswWorld.ShapeCount) + (int)of) { Count = count };

        Step Search(int kind, int count = 1) => new(Act.Search, Variant: (random.Next(1_000_000) * kinds) + kind) { Count = count };
    }
}
