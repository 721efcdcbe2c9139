using System.Buffers.Binary;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Simulation.Exploration;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.Walks;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Simulation.Quorum;

/// <summary>
/// One seed's life of a log at three to five log stores: writers take it over from each other, also in the middle of a takeover, while
/// readers follow, old segments are truncated and moved to the object store, messages are lost, late and doubled, and stores die, lose
/// power or their disk.
/// </summary>
internal sealed class QuorumWalk
{
    private const string Name = "log";
    private const int Operations = 500;
    private const int WritersMax = 3;
    private const int AppendsMax = 7;
    private static readonly TimeSpan s_rest = TimeSpan.FromMilliseconds(100); // logs that nothing is appended to look at their stores
    private static readonly CancellationToken Never = CancellationToken.None;
    private readonly SimScheduler _scheduler;
    private readonly Random _random;
    private readonly SimProcess _director;
    private readonly SmallMeta _meta = new();
    private readonly SmallObjects _objects = new(knowsConditions: true);
    private readonly SimStores _stores;
    private readonly WalkLedger _ledger;
    private readonly List<Writer> _writers = [];
    private readonly SortedDictionary<string, long> _events;
    private readonly Queue<string> _failures = new();
    private readonly bool _replacesDisk;
    private int _operations;
    private int _number;
    private int _term;
    private int _faults;
    private bool _isReplaced;

    public QuorumWalk(int seed, SortedDictionary<string, long> events)
    {
        (Seed, _events, _scheduler, _random) = (seed, events, new SimScheduler(seed), new Random(seed));
        _director = new SimProcess(_scheduler, "director", TimeSpan.Zero);
        _ledger = new WalkLedger(Wrong);

        // What one disk lost has to be at two others: a seed that replaces a disk cuts no power beside it.
        _replacesDisk = seed % 3 == 0;
        _stores = new SimStores(_scheduler, _director, _random, seed % 4 == 0 ? 5 : 3, Options, fault =>
        {
            _faults++;
            Count(fault.ToString());
        }) { FaultRate = 0.02 };
    }

    /// <summary>What has to happen in the walks of a run, or they have proved nothing about it.</summary>
    public static IReadOnlyList<string> Required =>
        [.. Enum.GetNames<StoreFault>(), "acks", "opens", "opens beside another", "reads", "truncations", "writers killed",
            "append ended Fenced", "open ended Fenced", "open ended Unavailable", "sealed", "segments left at rest"];

    public int Seed { get; }

    public List<string> Wrong { get; } = [];

    private static WoodpeckerOptions Options => new()
    {
        Storage = WoodpeckerStorage.Quorum, StoreTimeMax = TimeSpan.FromMilliseconds(200), StoreRetryDelay = TimeSpan.FromMilliseconds(5),
            StoreLookInterval = TimeSpan.FromMilliseconds(2),
        BlockBytesMax = 40, FileBlockBytesMax = 40, GroupBytesMax = 100, EarlyGroupBytesMin = 40, SegmentBlocksMax = 12,
        SegmentBytesMax = 4096,
        PreallocateBytesFirst = 1024, PreallocateBytesMax = 1024, TailBytesMax = 60, ReadBytes = 4096, DiskUsedFractionMax = 1,
        DiskFreeBytesMin = 0, DiskSlowBytes = 0,
        ForeignPollInterval = TimeSpan.FromMilliseconds(20), ForeignPollsPerMetadataLook = 2,
        MetadataRetryDelay = TimeSpan.FromMilliseconds(1), ObjectRetryDelay = TimeSpan.FromMilliseconds(1),
        RetentionTime = TimeSpan.FromMilliseconds(50), ReaderLeaseTime = TimeSpan.FromSeconds(1),
        CollectionPause = TimeSpan.FromMilliseconds(1), CollectionRetryInterval = TimeSpan.FromMilliseconds(50),
        CompactionPartBytesMax = 150, CompactionGrace = TimeSpan.FromMilliseconds(50), CompactionRetryDelay = TimeSpan.FromMilliseconds(20),
        CompactionBytesPerSecondMax = 0, SealedReadBytes = 200,
    };

    public void Run()
    {
        try
        {
            _scheduler.Run(_director, WalkAsync, stepsMax: 100_000, TimeSpan.FromDays(1));
        }
        catch (Exception e) when (e is SimulationHangException or EscapedException)
        {
            Wrong.Add($"{e.Message}\nthe last failures:\n{string.Join('\n', _failures)}");
        }

        if (Wrong.Count == 0 && (_operations < Operations || _faults < 20))
        {
            Wrong.Add($"[a seed is full] {_operations} operations and {_faults} faults");
        }
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"seed {Seed}: {_operations} operations, {_ledger.Acked} acked, {_term} terms, {_faults} faults, "
        + $"{_scheduler.Steps} steps, trace {_scheduler.Trace:x16}");

    private async Task WalkAsync()
    {
        await using (var log = Start(_director, "creator"))
        {
            await log.CreateAsync(Name, Never);
        }

        while (_operations < Operations && Wrong.Count == 0)
        {
            await Task.Delay(_random.Next(30) == 0 ? s_rest : TimeSpan.FromMicroseconds(_random.Next(100, 4000)), _director.Time);
            _writers.ForEach(w => w.LookAtRest());
            var pick = _random.Next(1000);
            if (pick < 60)
            {
                TroubleStores(pick);
            }
            else if (_writers.All(w => w.HasEnded) || pick < 90)
            {
                Open();
            }
            else if (pick < 100 && _writers.Count > 0)
            {
                Count("writers killed");
                End(_writers[_random.Next(_writers.Count)]);
            }
            else if (_writers.Where(w => w.IsOpen).ToList() is { Count: > 0 } open)
            {
                _operations++;
                var writer = open[_random.Next(open.Count)];
                if (pick < 120)
                {
                    Do(writer, "truncate", writer.TruncateAsync);
                }
                else if (writer.Appends < AppendsMax)
                {
                    Do(writer, "append", () => AppendAsync(writer, ++_number));
                }
            }
        }

        await EndAsync();
    }

    private void TroubleStores(int pick)
    {
        var up = _stores.Machines.Where(m => m.Process is not null).ToList();
        var down = _stores.Machines.Except(up).ToList();
        var machine = up.Count == 0 ? null : up[_random.Next(up.Count)];
        if (down.Count > 0 && pick < 12)
        {
            _stores.Start(down[_random.Next(down.Count)]);
        }
        else if (pick < 20)
        {
            _stores.HealCuts();
        }
        else if (machine is null || down.Count > 1)
        {
            return;
        }
        else if (pick < 45)
        {
            _stores.Kill(machine, cutsPower: !_replacesDisk && _random.Next(2) == 0);
        }
        else if (pick < 55 && _writers.Count > 0)
        {
            _stores.CutOff(_writers[^1].Process.Name, machine);
        }
        else if (_replacesDisk && !_isReplaced)
        {
            _isReplaced = true;
            _stores.Replace(machine);
        }
    }

    private void Open()
    {
        _writers.Where(w => w.HasEnded).ToList().ForEach(End);
        if (_writers.Count >= WritersMax)
        {
            return;
        }

        Count(_writers.Count > 0 ? "opens beside another" : "opens");
        var writer = new Writer(this, ++_term);
        _writers.Add(writer);
        Do(writer, "open", async () =>
        {
            var opened = await writer.Log.OpenWriterAsync(Name, new Term(writer.Term), Never);
            await using var looker = Start(writer.Process, $"looker-{writer.Term}");
            _ledger.Opened(writer.Term, opened.Confirmed, await ReadAllAsync(looker, opened.Confirmed));
            (writer.Opened, writer.Acked, writer.Begun) = (opened, opened.Confirmed, opened.Confirmed);
            _events["sealed"] = _events.GetValueOrDefault("sealed");
            Do(writer, "read", () => FollowAsync(writer));
        });
    }

    private async Task AppendAsync(Writer writer, int number)
    {
        writer.Appends++;
        var entry = new byte[16];
        BinaryPrimitives.WriteInt32LittleEndian(entry, number);
        var pending = await writer.Opened!.EnqueueAsync(entry, Never);
        _ledger.Placed(number, writer.Term, pending.Position);
        await pending.Durable;
        _ledger.Ack(number);
        Count("acks");
        (writer.Acked, writer.Appends) = (pending.Position, writer.Appends - 1);
    }

    /// <summary>As a process elsewhere would.</summary>
    private async Task FollowAsync(Writer writer)
    {
        await using var log = Start(writer.Process, $"reader-{writer.Term}");
        await foreach (var entry in log.ReadAsync(Name, LogPosition.Beginning, LogPosition.Max, Never))
        {
            _ledger.Show($"the reader of term {writer.Term}", entry.Position, BinaryPrimitives.ReadInt32LittleEndian(entry.Bytes.Span));
            Count("reads");
        }
    }

    private void Do(Writer writer, string what, Func<Task> work) => _ = writer.Process.CallAsync(async () =>
    {
        try
        {
            await work();
        }
        catch (MiniMilvusException e)
        {
            Count($"{what} ended {e.Kind}");
            _failures.Enqueue($"{what} in term {writer.Term}: {e.Message}");
            if (_failures.Count > 5)
            {
                _failures.Dequeue();
            }

            if (e.Kind is not (ErrorKind.Fenced or ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
                && (what, e.Kind) is not (("read", ErrorKind.NotFound) or ("truncate", ErrorKind.Invalid)))
            {
                Wrong.Add($"{what} in term {writer.Term} ended {e.Kind}: {e.Message}");
            }

            writer.HasEnded |= what is "open" or "append";
        }

        return true;
    });

    private void End(Writer writer)
    {
        if (writer.Log.Compaction is { Sealed: > 0 } compaction)
        {
            _events["sealed"] = _events.GetValueOrDefault("sealed") + compaction.Sealed;
        }

        writer.Process.Kill();
        _writers.Remove(writer);
    }

    /// <summary>Everything is repaired: the log opens, and whatever was acked is there.</summary>
    private async Task EndAsync()
    {
        _writers.ToList().ForEach(End);
        _stores.Heal();
        await using var log = Start(_director, "last");
        try
        {
            var writer = await log.OpenWriterAsync(Name, new Term(_term + 1), Never);
            _ledger.Opened(_term + 1, writer.Confirmed, await ReadAllAsync(log, writer.Confirmed));
        }
        catch (MiniMilvusException e)
        {
            Wrong.Add($"[W1 the log opens again] {e.Kind}: {e.Message}");
        }
    }

    private QuorumWoodpecker Start(SimProcess process, string writer)
    {
        var actor = new Actor(process, new StepGate());
        return new(_stores.For(process), _objects.For(actor), null, _meta.For(actor), Options, process.Time, NoStations.Instance, writer);
    }

    private void Count(string what) => _events[what] = _events.GetValueOrDefault(what) + 1;

    private static async Task<List<(LogPosition, int)>> ReadAllAsync(IWoodpecker log, LogPosition until)
    {
        var found = new List<(LogPosition, int)>();
        await foreach (var entry in log.ReadAsync(Name, LogPosition.Beginning, until, Never))
        {
            found.Add((entry.Position, BinaryPrimitives.ReadInt32LittleEndian(entry.Bytes.Span)));
        }

        return found;
    }

    private sealed class Writer
    {
        private readonly QuorumWalk _walk;

        public Writer(QuorumWalk walk, int term)
        {
            (_walk, Term) = (walk, term);
            Process = new SimProcess(walk._scheduler, $"writer-{term}", TimeSpan.Zero);
            Log = walk.Start(Process, Process.Name);
        }

        public int Term { get; }

        public SimProcess Process { get; }

        public QuorumWoodpecker Log { get; }

        public ILogWriter? Opened { get; set; }

        public LogPosition Acked { get; set; }

        /// <summary>Where the last segment began that was begun without an append.</summary>
        public LogPosition Begun { get; set; }

        public int Appends { get; set; }

        public bool HasEnded { get; set; }

        public bool IsOpen => Opened is not null && !HasEnded;

        /// <summary>An append takes the first place of a segment at once; else its writer went there because of its stores.</summary>
        public void LookAtRest()
        {
            if (Opened is LogWriter { Tail: { Entry: 0 } now } && now > Begun)
            {
                Begun = now;
                _walk.Count("segments left at rest");
            }
        }

        public async Task TruncateAsync()
        {
            var until = Acked;
            _walk._ledger.Truncated(until); // it may happen whatever its caller hears
            await Log.TruncateAsync(Name, until, Never);
            _walk.Count("truncations");
        }
    }
}
