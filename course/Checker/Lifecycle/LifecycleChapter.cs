namespace MiniMilvus.Course.Checking;

/// <summary>The schedules of chapter 11. An insert without a key takes new keys, and a delete the oldest of those.</summary>
internal sealed record LifecycleChapter()
    : Chapter(11, "The segment lifecycle", [Link.QueryTail, Link.QueryFiles, Link.QueryCatalog, .. DataLinks])
{
    /// <summary>More than the requests and replies of any job of the solution, in the schedules that crash at each of them.</summary>
    private const int JobEvents = 16;
    private static readonly Step s_insert = new(Act.Insert), s_delete = new(Act.Delete), s_search = new(Act.Search), s_kill = new(Act.Kill);
    private static readonly Step s_seal = new(Act.Flush), s_index = new(Act.BuildIndexes), s_compact = new(Act.Compact);
    private static readonly Step s_collect = new(Act.Collect), s_handOff = new(Act.HandOff), s_wait = new(Act.Wait, Variant: 200);

    public static readonly Step[] Jobs = [s_seal, s_index, s_compact, s_handOff, s_collect];

    private static readonly Step[] s_story =
    [
        s_insert with { Count = 150 }, s_seal, s_index, s_handOff, s_delete with { Count = 100 }, s_search,
        s_seal, s_compact, s_handOff, s_collect, s_kill, s_search,
    ];

    /// <summary>Two states that call for a compaction. Row a is live in both.</summary>
    private static readonly Step[] s_mostlyDeleted = [.. Inserts("abcde"), s_seal, .. Deletes("cde"), s_seal];
    private static readonly Step[] s_fragmented = Sealed("bc de fg h a");

    /// <summary>Seeds 1 and up: the races that chance would rarely find, and a crash at every step.</summary>
    private static readonly Step[][] s_directed =
    [
        [.. Inserts("ab"), s_seal, s_handOff, .. Deletes("a"), .. Inserts("a"), s_index, s_handOff, s_search],
        [.. s_mostlyDeleted, s_index, s_handOff],
        [.. s_fragmented, s_handOff],
        [new(Act.Workload)],
        [.. Inserts("a"), .. Slow(Link.DataFiles, [s_seal, .. Inserts("b")])],
        Slow(Link.QueryTail, [.. Inserts("a"), s_seal, s_handOff]),
        Sealed("a b c d e f g h i"),
        [.. Sealed("abbcccc dee gbfff"), .. Deletes("cf"), s_seal, s_compact, .. Deletes("be")],
        [.. Sealed("a bc def ghi j"), s_compact, .. Sealed("klm")],
        [.. Inserts("aab"), s_seal, .. Deletes("aa"), s_seal, .. Deletes("ab")],
        [.. s_mostlyDeleted, .. Slow(Link.IndexFiles, [s_compact, .. Deletes("a"), .. Inserts("a"), s_seal, s_collect, s_wait])],
        [.. s_fragmented, .. Slow(Link.IndexFiles, [s_compact, .. Deletes("ah"), s_seal, s_collect, s_wait])],
        [.. Inserts("ab"), s_seal, .. Slow(Link.IndexFiles, [s_index, .. Deletes("a"), s_seal, s_wait])],
        [.. s_mostlyDeleted, .. Slow(Link.IndexFiles, s_compact, s_index)],
        [.. s_mostlyDeleted, .. Slow(Link.IndexFiles, s_index, s_compact)],
        [.. s_mostlyDeleted, .. Deletes("a"), .. Inserts("f"), .. Slow(Link.Commit, s_compact, s_seal, s_index)],
        [.. s_mostlyDeleted, .. Deletes("a"), .. Inserts("f"), .. Slow(Link.Commit, s_index, s_seal, s_compact)],
        [.. s_mostlyDeleted, .. Slow(Link.QueryFiles, s_handOff, s_compact, s_collect, s_wait)],
        .. from job in Jobs[..3]
           from schedule in new Step[][]
           {
               [new(Act.LoseReply, Link.Commit), job, .. Deletes("a"), job], [new(Act.LoseReply, Link.Commit), job, job],
               [new(Act.LoseRequest, Link.Commit), job], Slow(Link.Commit, job, s_collect, s_wait, s_collect, s_wait),
               [new(Act.Hold, Link.Garbage), s_collect, .. Slow(Link.Commit, job, Release(Link.Garbage))],
           }
           select (Step[])[.. s_mostlyDeleted, .. Inserts("f"), .. schedule],

        // A commit or a retry overtakes the collector at each of its steps, and the collector runs between an upload and its reply.
        .. from events in Enumerable.Range(0, 6)
           from schedule in new Step[][]
           {
               [new(Act.Hold, Link.Commit), s_seal, s_collect with { Events = events }, .. Slow(Link.DataCatalog, Release(Link.Commit))],
               [s_seal with { Events = events }, .. Slow(Link.DataFiles, s_collect)],
               [s_seal, s_index with { Events = events }, .. Slow(Link.IndexFiles, s_collect)],
               [s_seal, new(Act.LoseRequest, Link.Commit), s_index, s_collect with { Events = events }, .. Slow(Link.Garbage, s_index)],
           }
           select (Step[])[.. Inserts("a"), .. schedule],
        .. from job in Enumerable.Range(0, Jobs.Length)
           from events in Enumerable.Range(1, JobEvents)
           select (Step[])
           [
               .. Inserts("abc"), s_seal, .. Deletes("bc"), .. Inserts("d"), .. Jobs[..job],
               Jobs[job] with { Events = events }, s_kill with { Events = events }, s_kill,
           ],
    ];

    public override int Seeds => s_directed.Length + 120;

    private static Link[] DataLinks => [Link.DataFiles, Link.IndexFiles, Link.DataCatalog, Link.Commit, Link.Garbage];

    public override Simulation CreateWorld(RunOptions options) => new LifecycleWorld(this, options);

    public override List<Step> Schedule(int seed)
    {
        if (seed <= s_directed.Length)
        {
            return [.. seed == 0 ? s_story : s_directed[seed - 1]];
        }

        var random = new Random(seed);
        List<Step> steps = [.. random.Next(3) switch { 0 => s_mostlyDeleted, 1 => s_fragmented, _ => Inserts("ab") }];
        for (var phrases = random.Next(3, 8); phrases > 0; phrases--)
        {
            steps.AddRange(Phrase(random).Select(step => step with
            {
                Key = $"{(char)('a' + random.Next(5))}",
                Events = random.Next(3) == 0 ? random.Next(JobEvents) : Step.UntilQuiet,
                After = random.Next(3) / 2,
                Jitter = seed % 2 * random.Next(),
            }));
        }

        return seed % 10 == 0 ? [.. steps, .. Overtaken(seed / 10 % 3)] : steps;
    }

    /// <summary>One of the <see cref="Jobs"/> loses the race to commit more often than a bounded number of retries would cover.</summary>
    private static Step[] Overtaken(int job)
    {
        Step[] seals = Sealed(string.Join(' ', "ijklmnopqrstuvwxyz".AsEnumerable()));
        Step[] race = [new(Act.Pause, Variant: job), Jobs[job]];
        return Jobs[job] == s_seal
            ? [.. seals, .. Inserts("a"), .. race, s_index, new(Act.Resume)]
            : [.. s_mostlyDeleted, .. race, .. seals, new(Act.Resume)];
    }

    private static Step[] Phrase(Random random)
    {
        var (job, other) = (Jobs[random.Next(Jobs.Length)], Jobs[random.Next(Jobs.Length)]);
        Link[] links = job == s_handOff ? [Link.QueryFiles, Link.QueryCatalog] : DataLinks;
        var link = links[random.Next(links.Length)];
        Step[][] phrases =
        [
            [s_insert, s_delete, s_seal], [s_delete, s_insert, job, other], [job, s_handOff, s_search], [job, s_kill],
            Slow(link, job, s_delete, s_insert, s_seal, other), [job, .. Slow(link, other, s_collect, s_wait)],
            Slow(Link.QueryTail, s_insert, s_delete, s_seal, job, s_handOff),
            [job, .. Slow(Link.QueryFiles, s_handOff, s_delete, s_insert)],
            [s_insert, new(Act.LoseRequest, link), job, other], [s_insert, new(Act.LoseReply, link), job, other],
            [job, new(Act.StopStore, link), other, s_wait, new(Act.StartStore, link)],
            [s_insert, new(Act.StopStore, link), job, s_wait, new(Act.StartStore, link)],
            [job, new(Act.LoseReply, Link.QueryFiles), s_handOff], [new(Act.LoseRequest, link), s_kill, s_delete, job],
        ];
        return phrases[random.Next(phrases.Length)];
    }

    private static Step[] Inserts(string keys) => [.. keys.Select(key => new Step(Act.Insert, Key: $"{key}"))];

    private static Step[] Deletes(string keys) => [.. keys.Select(key => new Step(Act.Delete, Key: $"{key}"))];

    /// <summary>One sealed segment for each word.</summary>
    private static Step[] Sealed(string words) => [.. words.Split(' ').SelectMany(keys => Inserts(keys).Append(s_seal))];

    private static Step Release(Link link) => new(Act.Release, link);

    private static Step[] Slow(Link link, params Step[] steps) => [new(Act.Hold, link), .. steps, Release(link)];
}
