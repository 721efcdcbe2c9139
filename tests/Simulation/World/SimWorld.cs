using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.World;

/// <summary>
/// A deployment: its machines, stores and network, and its processes, each of which runs the real <c>Server</c>. A <i>life</i>
/// lasts from one start of all processes until the first proxy dies, which ends the others too. Within a life, any other process that dies
/// is restarted alone. No request of an earlier life can still be in a process, which lets the model resolve unknown outcomes.
/// </summary>
internal sealed class SimWorld
{
    /// <summary>Appends are refused while less is free, and slowed while less than twice as much is.</summary>
    public const long FullBelowBytes = 1 << 20;

    public const string Etcd = "etcd", Bucket = "bucket";

    /// <summary>The most by which the clocks of two machines differ.</summary>
    public const int SkewMilliseconds = 100;

    private static readonly TimeSpan Startup = TimeSpan.FromSeconds(60);
    private TimeSpan _clockOffset;
    private TimeSpan _clockStep;
    private TaskCompletionSource _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Exception? _failure;
    private bool _isStopping;

    public SimWorld(int seed, SimOptions? options = null)
    {
        Happened.Shared.Begin();
        (Seed, Random, Options, Scheduler) = (seed, new Random(seed ^ 0x5EED), options ?? new SimOptions(), new SimScheduler(seed));
        Director = new SimProcess(Scheduler, "director", TimeSpan.Zero);
        Violations = new Violations(Scheduler.ToString);
        Log = new SimLog(Scheduler) { ChannelFailed = text => ReportDamage("a log that nobody damages is read whole", text) };
        Violations.OnFound = text => Log.Add("VIOLATION " + text);
        Scheduler.Dump = () => string.Join('\n', Log.Lines.TakeLast(30));
        Leadership = new LeadershipChecker(Violations);
        Levels = new Levels(Options.For(Roles.All, seed, ""), Violations) { RunningQueryNode = () => Running?.Host?.QueryNode?.Role };
        Stations = new SimStations(Scheduler, Violations, Levels, LowestCheckpoint, IsRead, Options.IsCluster);
        Ledgers = [.. Options.PChannels.Select(p => new LogLedger(p, Violations))];

        Network = new SimNetwork(Random, text => Violations.Add("a call ends with a status", text));
        var (etcd, bucket, shared) = (Director.Start(Etcd), Director.Start(Bucket), new SimMachine(this));
        Array.ForEach([etcd, bucket], store => Network.Listen(new(store, _ => throw new NotSupportedException())));
        Meta = new MemoryMetaStore(etcd.Time);
        Nodes =
        [
            .. from kind in Options.Processes
               from number in Enumerable.Range(1, kind.Count)
               select new SimNode(this, kind.Roles, number, Options.IsCluster ? new SimMachine(this) : shared),
        ];
        Front = NodesOf(Roles.Proxy)[0];
    }

    public int Seed { get; }

    public Random Random { get; }

    public SimOptions Options { get; }

    public SimScheduler Scheduler { get; }

    /// <summary>Where clients and checkers run; it never dies.</summary>
    public SimProcess Director { get; }

    public SimNetwork Network { get; }

    /// <summary>The contents of etcd.</summary>
    public MemoryMetaStore Meta { get; }

    /// <summary>The contents of the bucket.</summary>
    public MemoryObjectStore Objects { get; } = new();

    public List<SimNode> Nodes { get; }

    /// <summary>The commands that a <see cref="SimOperator"/> is running.</summary>
    public List<(SimProcess Process, SimMachine Machine, IFaultPlan Faults)> Commands { get; } = [];

    /// <summary>The node whose code is running, unless its roles have not started.</summary>
    public SimNode? Running => Nodes.Find(n => n.Host is not null && n.Process == SimProcess.Running);

    /// <summary>The first proxy.</summary>
    public SimNode Front { get; }

    /// <summary>Whether somebody sets the machine's clock now and then.</summary>
    public bool StepsClock => Options.StepsClock && !Options.IsCluster && Seed % 3 == 0;

    /// <summary>Every write that was acked: when, of which collection, at which tick.</summary>
    public List<(long At, string Collection, ulong Tick)> Acks { get; } = [];

    public SimLog Log { get; }

    public Violations Violations { get; }

    public SimStations Stations { get; }

    public Levels Levels { get; }

    public LeadershipChecker Leadership { get; }

    public LateCommits LateCommits { get; } = new();

    public IReadOnlyList<LogLedger> Ledgers { get; }

    public IFaultPlan Faults { get; set; } = NoFaults.Instance;

    /// <summary>Changes the settings of the servers that start from now on.</summary>
    public Func<HostOptions, HostOptions> Reconfigure { get; set; } = options => options;

    /// <summary>Which flushes do nothing: a mutant of the disk.</summary>
    public Func<string, bool> IgnoresFlush { get; set; } = _ => false;

    /// <summary>The running server, or one that was killed at this instant. Null during a restart.</summary>
    public SimCluster? Current { get; private set; }

    /// <summary>Lives so far. It stays 0 if the story starts the processes itself.</summary>
    public int Generation { get; private set; }

    public int FaultCount { get; set; }

    public long Operations { get; set; }

    public long Succeeded { get; set; }

    /// <summary>How many reads of each collection are running.</summary>
    public SortedDictionary<string, int> Reads { get; } = new(StringComparer.Ordinal);

    /// <summary>How much of the disk is free, where it says less than it has; null: it says what it has.</summary>
    public long? FreeBytes { get; set; }

    /// <summary>What a script does at a step of the disk, told by its station; before the plan of faults.</summary>
    public Func<string, DiskFault?>? AtStation { get; set; }

    /// <summary>Runs between two lives. If the start failed, it receives the exception and judges it.</summary>
    public Func<Exception?, Task>? WhileDown { get; set; }

    /// <summary>Whether the story has damaged stored data, so that errors which say so are correct.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether every process finds its memory full, whatever it frees.</summary>
    public bool IsMemoryFull { get; set; }

    public void ReportDamage(string invariant, string seen)
    {
        if (!IsDamaged)
        {
            Violations.Add(invariant, seen);
        }
    }

    public bool IsCommand(SimProcess process) => Commands.Exists(command => command.Process == process);

    public List<SimNode> NodesOf(Roles role) => Nodes.FindAll(n => n.Role.HasFlag(role));

    /// <summary>As a load balancer would.</summary>
    public SimNode PickProxy()
    {
        var serving = NodesOf(Roles.Proxy).FindAll(n => n == Front || n.Host is not null);
        return serving[Random.Next(serving.Count)];
    }

    /// <summary>The data folder without delays.</summary>
    public IDisk Mount() => Front.Machine.DiskAt(SimOptions.DataFolder).Mount();

    /// <summary>Runs a story to its end, and reports an exception as a violation.</summary>
    /// <param name="isSupervised">False if the story starts and restarts the processes itself.</param>
    public SeedReport Play(Func<Task> story, bool isSupervised = true)
    {
        var loads = new LoadChecker(this);
        Log.Logged = loads.OnLogged;
        try
        {
            Run(async () =>
            {
                await story();
                await loads.RequireLoadedAsync();
            }, isSupervised);
        }
        catch (Exception e)
        {
            Violations.Add("the run ends", e is SimulationHangException or EscapedException or TimeoutException ? e.Message : e.ToString());
        }

        var compactions = Stations.Counts.GetValueOrDefault(Station.SegmentCompacted);
        return new(
            $"{Options.Deployment}, {Operations} operations ({Succeeded} ok), {FaultCount} faults, {Generation} lives, {compactions} "
                + $"compactions, {Scheduler.Steps} steps, {TimeSpan.FromTicks(Scheduler.Now).TotalSeconds:0.0} s simulated",
            Scheduler.Trace, Violations.Found, [.. Log.Lines]);
    }

    public void Run(Func<Task> story, bool isSupervised = true)
    {
        using var levels = Levels;
        Scheduler.Run(
            Director, async () => await (isSupervised ? await Task.WhenAny(SuperviseAsync(), story()) : story()),
            stepsMax: Nodes.Count > 1 ? 20_000_000 : 3_000_000, TimeSpan.FromMinutes(30));
    }

    /// <summary>The present life, once it has started. Waits for the next one while there is none.</summary>
    public Task<SimCluster> ClusterAsync() => LaterThanAsync(0);

    /// <summary>Waits until a life later than <paramref name="generation"/> has started.</summary>
    public async Task<SimCluster> LaterThanAsync(int generation)
    {
        while (Current is null || Current.Host != Front.Host || Current.Generation <= generation)
        {
            await _moved.Task;
        }

        return Current;
    }

    /// <summary>Power fails now, on every machine.</summary>
    public void Cut()
    {
        Kill();
        Log.Add("POWER CUT by the story");
        Nodes.ForEach(node => KillCommands(node.Machine));
        Nodes.Select(n => n.Machine).Distinct().ToList().ForEach(machine => machine.CutPower());
    }

    /// <summary>A power cut that loses everything that was not flushed.</summary>
    public void CutLosingAllUnflushed()
    {
        Kill();
        KillCommands(Front.Machine);
        Front.Machine.DiskAt(SimOptions.DataFolder).PowerCut(cutSeed: 0, survival: 0);
    }

    /// <summary>kill -9 of every process.</summary>
    public void Kill()
    {
        Log.Add("KILL by the story");
        FaultCount++;
        Nodes.ForEach(node => node.Kill());
    }

    /// <summary>Sends SIGTERM to every process, and waits for the next life.</summary>
    public async Task RestartAsync()
    {
        var generation = (await ClusterAsync()).Generation;
        Log.Add("graceful restart");
        _isStopping = true;
        Nodes.ForEach(node => node.StopAsync());
        await LaterThanAsync(generation);
    }

    public Task DelayAsync(TimeSpan time) => Task.Delay(time, Director.Time, CancellationToken.None);

    public TimeSpan NextClockOffset() => _clockOffset + TimeSpan.FromMilliseconds(Options.IsCluster ? Random.Next(SkewMilliseconds) : 0);

    /// <param name="serving">Cancelled when the roles stop.</param>
    public void Started(SimNode node, RoleHost host, CancellationToken serving)
    {
        if (node == Front && Generation > 0 && host.Node is { } started)
        {
            var witness = new LogWitness(this, Current = new SimCluster(Generation, node.Process, host, started));
            foreach (var ledger in Ledgers)
            {
                _ = witness.FollowAsync(ledger, serving);
                _ = witness.WanderAsync(ledger, serving);
            }

            var moved = _moved;
            _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);
            moved.SetResult();
        }
    }

    /// <summary>A process may end because its disk failed; for any other reason it must not.</summary>
    public void Exited(SimNode node, Exception reason)
    {
        Log.Add($"exits: {_failure = reason}");
        var hasDisk = Generation > 0 && (Options.Deployment == Deployment.Folder || node.Role == Roles.LogStore);
        if (WhileDown is null && !(hasDisk && IsDiskFailure(reason)))
        {
            Violations.Add("a role ends only when its disk fails", $"{node.Name}: {reason}");
        }

        static bool IsDiskFailure(Exception e) =>
            e is IOException or MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown or ErrorKind.Fenced }
            || (e.InnerException is { } cause && IsDiskFailure(cause));
    }

    public DiskFault? DiskStep(DiskStep step) => Step(step, StationMap.Of(step), SimProcess.Running);

    /// <summary>Decides the fault of a request to a disk or the bucket. A deadly one kills all processes on the caller's machine.</summary>
    public DiskFault? Step(DiskStep step, string station, SimProcess caller)
    {
        FaultTable.Shared.Passed(station);
        Scheduler.Note(((ulong)step.Kind << 56) ^ ((ulong)step.Number << 20) ^ ((ulong)step.Bytes << 8) ^ (ulong)step.Offset);
        Scheduler.Note(step.Path);
        if (AtStation?.Invoke(station) is { } scripted)
        {
            return scripted;
        }

        var own = Commands.Find(command => command.Process == caller).Faults;
        if (caller.IsDead || (own?.At(step, station) ?? Faults.At(step, station)) is not { } kind)
        {
            return null;
        }

        FaultCount++;
        FaultTable.Shared.Struck(station, kind);
        Scheduler.Note(kind);
        Log.Add($"FAULT {kind} of {caller.Name} at step {step.Number}: {station} of '{step.Path}' [{step.Offset}, +{step.Bytes})");
        if (FaultKinds.IsDeadly(kind))
        {
            var machine = Nodes.Find(n => n.Process == caller)?.Machine ?? Commands.Single(c => c.Process == caller).Machine;
            KillCommands(machine);
            Nodes.FindAll(n => n.Machine == machine).ForEach(node => node.Kill());
        }

        return FaultKinds.Make(kind, step, Random);
    }

    private void KillCommands(SimMachine machine) => Commands.FindAll(c => c.Machine == machine).ForEach(c => c.Process.Kill());

    private async Task SuperviseAsync()
    {
        _ = StepsClock ? StepClockAsync() : Task.CompletedTask;
        while (true)
        {
            _clockOffset = TimeSpan.FromMilliseconds(++Generation == 1 ? 0 : Random.Next(-2000, 2000));
            Log.Add($"life {Generation} starts, clock {_clockOffset.TotalMilliseconds:+0;-0;0} ms");
            Nodes.ForEach(node => _ = KeepRunningAsync(node, Generation));
            var late = DelayAsync(Startup);
            if (await Task.WhenAny(Front.Process.Died, late) == late && Current is null)
            {
                Violations.Add("W13 every wait is bounded", $"life {Generation} has not started within {Startup} of simulated time");
            }

            await Front.Process.Died;
            await (_isStopping ? Task.WhenAll(Nodes.Select(n => n.Process.Died)) : Task.CompletedTask);
            Nodes.ForEach(node => node.Kill());
            (Current, _isStopping) = (null, false);
            await (WhileDown?.Invoke(_failure) ?? Task.CompletedTask);
            _failure = null;
            if (Options.Deployment == Deployment.Bucket && Random.Next(4) == 0)
            {
                Happened.Shared.Add(Happened.MachineLost);
                Front.Machine = new SimMachine(this);
            }
            else if (Generation % 2 == 0 && WhileDown is null) // A killed command leaves no proof of its exit.
            {
                Nodes.ForEach(node => node.Machine.ReplaceContainer());
            }

            await DelayAsync(TimeSpan.FromMilliseconds(Random.Next(1, 500)));
        }
    }

    private async Task KeepRunningAsync(SimNode node, int life)
    {
        do
        {
            node.Start();
            node.Process.Time.Step = _clockStep;
            await node.Process.Died;
            await DelayAsync(TimeSpan.FromMilliseconds(Random.Next(1, 4000)));
        }
        while (Generation == life && !Front.Process.IsDead && !_isStopping);
    }

    private async Task StepClockAsync()
    {
        while (true)
        {
            await DelayAsync(TimeSpan.FromMilliseconds(Random.Next(500, 20_000)));
            _clockStep = TimeSpan.FromHours(Random.Next(-1, 2));
            Nodes.ForEach(node => node.Process.Time.Step = _clockStep);
            Log.Add($"the clock is set {_clockStep.TotalHours:+0;-0;0} h off");
            Happened.Shared.Add(Happened.ClockSet);
        }
    }

    private bool IsRead(string vchannel) => Current?.Catalog.Current.Collections.Values.Any(
        c => Reads.GetValueOrDefault(c.Name) > 0 && c.Channels.Any(v => v.Name == vchannel)) == true;

    private LogPosition? LowestCheckpoint(string channel)
    {
        if (Running?.Host?.Node is not { } owner)
        {
            return null;
        }

        LogPosition? lowest = null;
        var snapshot = owner.Catalog.Current;
        foreach (var vchannel in snapshot.Collections.Values.SelectMany(c => c.Channels).Where(c => c.PChannel.Name == channel))
        {
            // Without a checkpoint it is younger than the decision to truncate, and all its messages lie above.
            if (snapshot.CheckpointOf(vchannel)?.Position is { } position)
            {
                lowest = lowest is { } l && l < position ? l : position;
            }
        }

        return lowest;
    }
}

/// <summary>What a run did.</summary>
internal sealed record SeedReport(string Summary, ulong Trace, IReadOnlyList<string> Violations, IReadOnlyList<string> Log);
