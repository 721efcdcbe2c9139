namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapter 12. The keys a, c and e belong to shard 0, and b, d and f to shard 1.</summary>
internal sealed record ShardChapter() : Chapter(12, "Share the log", [.. Enum.GetValues<Link>().Where(ShardNetwork.Has)])
{
    private static readonly Step s_search = new(Act.Search), s_flush = new(Act.Flush), s_wait = new(Act.Wait);
    private static readonly Step s_nap = new(Act.Sleep, Variant: IRetention.LeaseMs - 50);

    /// <summary>Long enough for every lease to expire.</summary>
    public static Step Sleep { get; } = new(Act.Sleep, Variant: (2 * IRetention.LeaseMs) + 100);

    public override int Seeds => 80;

    public override Simulation CreateWorld(RunOptions options) => new ShardWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        var random = new Random(seed);
        List<Step> steps = seed == 0
            ? [new(Act.Insert, Key: "b"), .. Slow(Link.Shard1, s_search, new(Act.Insert, Key: "a"), new(Act.Delete, Key: "b"))]
            : [.. Enumerable.Repeat(s_search, seed % 20 == 10 ? ProxyWatch.SearchesToSpread : 0)];
        for (var phrases = seed == 0 ? 0 : random.Next(2, 6); phrases > 0; phrases--)
        {
            // The seed chooses the last phrase, so that a short range of seeds has every one.
            var isHurried = random.Next(2) == 0;
            steps.AddRange(Phrase(phrases == 1 ? seed : random.Next(), random).Select(step => isHurried && random.Next(2) == 0
                ? step with { Events = random.Next(12), Jitter = random.Next() }
                : step));
        }

        steps.AddRange(seed % 10 == 5 ? Finale(seed / 10 % 4, Link.NodeA + random.Next(2)) : []);
        return [.. steps.Select((step, i) => step.Act is Act.Insert or Act.Search ? step with { Variant = i } : step)];
    }

    /// <summary>Lasting conditions: a node that is always slow (a workload step), or the calm after a failover.</summary>
    private static Step[] Finale(int number, Link node)
    {
        var other = node == Link.NodeA ? Link.NodeB : Link.NodeA;
        Step slow = new(Act.Workload, node), resume = new(Act.Resume), calm = Sleep with { Variant = ShardWorld.FailoverMs };
        return number switch
        {
            0 => [slow, slow with { Link = other }, s_search, Sleep, resume],
            1 => [slow, new(Act.Kill, other), s_search, Sleep, resume],
            _ =>
            [
                new(number == 2 ? Act.Kill : Act.Pause, node), s_search, s_search, Sleep, resume, calm,
                .. Enumerable.Repeat(s_search, ProxyWatch.SearchesToSpreadAgain),
            ],
        };
    }

    private static Step[] Phrase(int number, Random random)
    {
        var (shard, n) = (random.Next(2), random.Next(2));
        var (signal, node, tail, files) = (Link.Shard0 + shard, Link.NodeA + n, ShardNetwork.Tail(n, shard), Link.FilesA + n);
        Step insert = Insert(shard), delete = insert with { Act = Act.Delete }, another = Insert(shard), elsewhere = Insert(1 - shard);
        Step kill = new(Act.Kill, node), pause = new(Act.Pause, node), resume = new(Act.Resume, node);
        return (number % 21) switch
        {
            0 => [insert, another, Insert(shard), elsewhere, s_search, s_search],
            1 => [insert, s_flush, delete, s_search],

            // One shard answers much later than the other.
            2 => [insert, .. Slow(signal, s_search, elsewhere, delete)],
            3 => Slow(Link.Sync0 + shard, insert, elsewhere, s_search, s_wait with { Variant = 400 }),
            4 => Slow(node, s_search, insert, elsewhere, s_flush, Sleep),
            5 => [.. Outage(signal, s_search), Sleep],

            // One replica cannot answer, or neither can.
            6 => [insert, kill, s_search, elsewhere, another, Sleep, resume],
            7 => [insert, pause, s_search, s_search, Sleep, resume],
            8 => Slow(tail, insert, s_search, elsewhere, another, Sleep),
            9 => [.. Slow(node, s_search, s_search, kill), new(Act.Kill, Link.NodeB - n), insert, Sleep, s_wait, resume, Sleep],
            10 => [Lose(signal), Lose(node), Lose(tail), insert, s_search, elsewhere, another],
            11 => Slow(tail, Slow(ShardNetwork.Tail(1 - n, shard), insert, s_search, s_wait)),
            12 => Slow(tail, Slow(ShardNetwork.Tail(1 - n, 1 - shard), s_search, s_search, Sleep)),

            // A node loads files while the shard moves on.
            13 => [insert, s_flush, kill, resume with { Events = 4 }, .. Slow(files, delete, another, s_flush, s_search, s_wait)],
            14 => [insert, kill, s_flush, Sleep, .. Outage(files, resume), Lose(files), another, s_flush],
            15 => [insert, s_flush, kill, resume with { Events = random.Next(16) }, kill, delete, resume, s_search],

            // Truncation meets a reader that is slow, silent, or back at an earlier position.
            16 => [insert, s_nap, another, .. Slow(tail, delete, s_flush, s_nap)],
            17 => [insert, .. Slow(tail, another, delete, s_flush, Sleep), s_search],
            18 => [insert, pause, another, delete, s_flush, Sleep, s_search with { Events = 0 }, resume],
            19 => [insert, another, kill, resume with { Events = random.Next(8, 16) }, .. Slow(tail, s_flush)],
            _ => [insert, s_flush, s_search, .. Slow(files, [.. Slow(tail, another, delete, s_flush, Sleep), s_search])],
        };

        Step Insert(int into) => new(Act.Insert, Key: $"{(char)('a' + into + (2 * random.Next(3)))}");

        Step Lose(Link link) => new(link == signal || random.Next(2) == 0 ? Act.LoseRequest : Act.LoseReply, link);
    }

    /// <summary>Loses more requests than a bounded number of retries would cover.</summary>
    private static Step[] Outage(Link link, Step step) => [new(Act.StopStore, link), step, Sleep, Sleep, new(Act.StartStore, link)];

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, new(Act.Release, link)];
}
