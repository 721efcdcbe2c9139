using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Rot;

/// <summary>
/// Fills a deployment, stops or kills it, and gives copies of its storage to <see cref="DamagedCopy"/>, each with another
/// <see cref="Damage"/>. A repaired log is then damaged once more.
/// </summary>
internal sealed class RotRun(int seed)
{
    public const string SecondRound = "a repaired log was damaged again";

    private const int Victims = 8;

    private static readonly string[] s_commonKinds =
    [
        "a block of a log", "the header of a block of a log", "a truncated block of a log", "the header of a truncated block of a log",
        "a last block", "a footer", "a lost file of a log", FileKinds.Column, FileKinds.DeleteFile, FileKinds.Mark,
    ];

    /// <summary>Few deployments have these, so they are tried whenever possible.</summary>
    private static readonly string[] s_localKinds = [FileKinds.IndexBlock, FileKinds.BlockTable];

    private static readonly string[] s_rareKinds =
    [
        "a block of a log, on one replica", "a block of a log, on all replicas", "a last block, on one replica", Damage.LostStore,
        "a block of a sealed copy", "the header or index of a sealed copy", "a metadata file", Damage.OldMetadata,
    ];

    private readonly Random _random = new(seed);
    private readonly List<SeedReport> _reports = [];
    private StorageImage? _earlier, _final;

    /// <summary>Chooses the damage instead of the random draw.</summary>
    public Func<StorageImage, Random, IEnumerable<Damage>>? Choose { get; init; }

    public static IReadOnlyList<string> Required(int seeds) =>
    [
        .. seeds < 4 ? [] : (string[])
        [
            DamagedCopy.Tolerated, DamagedCopy.Rejected, DamagedCopy.RowsLost, DamagedCopy.PartialBackup, SecondRound,
            DamagedCopy.RepairedBy(RotOperator.Log),
        ],
        .. seeds < 12 ? [] : (string[])
        [
            DamagedCopy.TornTail, DamagedCopy.RepairedBy(RotOperator.Cut), DamagedCopy.RepairedBy(RotOperator.Segments),
            DamagedCopy.TimeToLiveReturned, .. s_commonKinds.Select(NameOf), DamagedCopy.FoundBySearch, NameOf(FileKinds.BlockTable),
        ],
        .. seeds < 48 ? [] : (string[])[DamagedCopy.RepairedBy(RotOperator.Metadata), .. s_rareKinds.Select(NameOf)],
    ];

    public static SeedReport Run(int seed) => new RotRun(seed).Run();

    /// <summary>Damages each kind of file in turn, except for the segments of the logs.</summary>
    public static SeedReport RunOnEachFile(int seed) => new RotRun(seed) { Choose = ChooseEachFile }.Run();

    public static IReadOnlyList<string> RequiredOnEachFile(int seeds) => seeds < 8 ? [] : [.. FileKinds.Common.Select(NameOf)];

    public static string NameOf(string kind) => $"damaged: {kind}";

    private static IEnumerable<Damage> ChooseEachFile(StorageImage image, Random random) =>
        Damage.FindInFiles(image, random).Select(kind => kind.ElementAt(random.Next(kind.Count()))());

    /// <summary>Favors the kinds that each stand for one rule of the commands, so that few seeds cover them.</summary>
    private static int WeightOf(string kind) => kind is "a block of a log" or "a truncated block of a log" or FileKinds.Column
        or "a block of a log, on one replica" or "a last block" or Damage.OldMetadata ? 5 : 1;

    public SeedReport Run()
    {
        var (history, options) = (new RowHistory(), ChooseOptions());
        var world = new SimWorld(seed, options with { Seams = history });
        _reports.Add(world.Play(() => FillAsync(world, new(world, history)), isSupervised: false));
        if (!world.Violations.Any && Choose is not null)
        {
            foreach (var damage in Choose(_final!, _random))
            {
                Try(new(_final!, history, options), damage);
            }
        }
        else if (!world.Violations.Any)
        {
            var possible = Damage.FindAll(_final!, _earlier, _random);

            // RunOnEachFile covers the derived files. Here they would crowd out the damage of logs.
            var drawn = possible.Where(kind => !FileKinds.IsDerived(kind.Key)).OrderBy(kind => _random.Next() / WeightOf(kind.Key));
            foreach (var kind in drawn.Take(Victims).Concat(possible.Where(kind => s_localKinds.Contains(kind.Key))).ToList())
            {
                Try(new(_final!, history, options), Pick([.. kind])());
            }
        }

        var failed = _reports.FindAll(report => report.Violations.Count > 0);
        return new(
            $"{options.Deployment}, {_reports.Count - 1} damaged copies",
            _reports.Aggregate(0UL, (trace, report) => (trace * 31) ^ report.Trace),
            [.. failed.SelectMany(report => report.Violations)],
            [.. (failed.Count > 0 ? failed : _reports).SelectMany(report => report.Log)]);
    }

    private void Try(Original original, Damage damage)
    {
        Happened.Shared.Add(NameOf(damage.Kind));

        // A running log store would still read a lost file that it has open.
        var (restartsStores, serverFirst) = (_random.Next(2) == 0 || damage.IsLoss, _random.Next(2) == 0);
        var copy = new DamagedCopy(_random.Next(), original, damage, restartsStores);
        _reports.Add(copy.Examine(repairs: serverFirst));
        if (copy is { NeedsRepair: true, Served: var served } && !serverFirst)
        {
            copy = new(_random.Next(), original, damage, restartsStores);
            _reports.Add(copy.Repair(served));
        }

        if (copy.Repaired.Count > 0 && original.Repaired is null)
        {
            Happened.Shared.Add(SecondRound);
            var repaired = Pick(copy.Repaired);
            var kinds = Damage.FindAll(repaired.Image, earlier: null, _random).Where(kind => kind.Key.Contains("block")).ToList();
            Try(repaired, Pick([.. Pick(kinds)])());
        }
    }

    /// <summary>With the usual settings, the log would be truncated too soon to hold much that a server needs.</summary>
    public SimOptions ChooseOptions()
    {
        var options = SimOptions.Of(seed);
        options = options with
        {
            LostAppendReplies = 0,
            StepsClock = false,

            // The graphs have four times the usual M, and a quantized one alone would exceed the usual quota.
            QueryNode = options.QueryNode with { DeferredBytesMin = 0, GrowingBytesMax = 4 * options.QueryNode.GrowingBytesMax },
            VariesResidency = _random.Next(4) == 0,
            Proxy = options.Proxy with { ReadTimeout = TimeSpan.FromSeconds(5) },
            StreamingNode = options.StreamingNode with { BacklogBytesMax = 1 << 20, TruncationInterval = TimeSpan.FromSeconds(1) },
        };
        return _random.Next(4) == 0 ? options : options with
        {
            QueryNode = options.QueryNode with { GrowingBytesMax = 1 << 18 },
            DataNode = options.DataNode with
            {
                SealAgeMax = TimeSpan.FromMinutes(5),
                DeleteAgeMax = TimeSpan.FromMinutes(5),
                SealBacklogBytes = 1 << 19,
                BufferBytesMax = 1 << 16,
                SealPressureBytes = 1 << 16,
            },
        };
    }

    private async Task FillAsync(SimWorld world, RotServer server)
    {
        await server.StartLogStoresAsync();
        await server.StartAsync();
        await server.CreateAsync(RotServer.Collections[0]);
        await server.CreateAsync(RotServer.Collections[1]);
        await WriteAsync(8);
        await server.StopAsync(kills: _random.Next(2) == 0);
        _earlier = await StorageImage.TakeAsync(world);

        await server.StartAsync();
        await server.CreateAsync(RotServer.Collections[2]);
        await WriteAsync(10);
        Require(await server.FlushAsync(RotServer.Collections));
        await world.DelayAsync(TimeSpan.FromSeconds(4)); // The logs are truncated.
        await WriteAsync(Pick([2, 10, 20]));
        Require(await server.FlushAsync(RotServer.Collections.Where(_ => _random.Next(3) == 0).ToList()));
        await world.DelayAsync(TimeSpan.FromSeconds(Pick([0, 1, 3])));
        if (seed % 5 == 0)
        {
            // Metadata that is recent enough for `repair metadata` to accept, with a time to live that is then removed.
            await server.SetTimeToLiveAsync(RotServer.Collections[1], 86_400);
            await server.StopAsync(kills: true);
            _earlier = await StorageImage.TakeAsync(world);
            await server.StartAsync();
            await server.SetTimeToLiveAsync(RotServer.Collections[1], 0);
        }

        await WriteAsync(Pick([2, 10]));
        await server.StopAsync(kills: _random.Next(3) > 0);
        _final = await StorageImage.TakeAsync(world);

        // The read shows every entry to the history.
        async Task WriteAsync(int requests) => Require(await server.WriteAsync(requests) && (await server.ReadAsync()).Count > 0);

        void Require(bool holds) => _ = holds ? 0 : throw new TimeoutException(server.Failure);
    }

    private T Pick<T>(List<T> choices) => choices[_random.Next(choices.Count)];
}
