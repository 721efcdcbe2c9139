using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Moves a folder to a bucket, and its metadata between folder, bucket and etcd, with writes in between. Each move is interrupted at many
/// of its steps and repeated, and must end with the model's rows (D10). A server that starts between two attempts must serve every row, or
/// be rejected.
/// </summary>
internal sealed class MoveRun(SimWorld world, Random random) : IFaultPlan
{
    private const string Rule = "D10 a move that is repeated ends with every row";
    private const string Served = "a server ran between two attempts to move", Rejected = "an unfinished move rejected a server";
    private const string Killed = "a move was killed", ReservationReplyLost = "the reply to the reservation of a bucket was lost";
    private const int Moves = 5, FaultsMax = 16;

    /// <summary>The longest time for which the request of a killed process can still take effect.</summary>
    private static readonly TimeSpan s_lateness = TimeSpan.FromSeconds(3.1);
    private static readonly string[] s_uncertain = [FaultKinds.FailAfter, FaultKinds.Kill];

    private readonly SimClient _client = new(world, new Random(world.Seed), "mover");
    private readonly SimOperator _operator = new(world, "move");
    private readonly List<CollectionModel> _collections =
        [new("c0", 2, world.Violations) { HasText = true }, new("c1", 1, world.Violations)];
    private readonly Dictionary<string, int> _calls = [];
    private readonly HashSet<(string Station, int Call)> _seen = [];
    private TaskCompletionSource<Exception?> _down = new();
    private TaskCompletionSource _resume = new();
    private (StorageType Data, MetaType Metadata) _place = (StorageType.Local, MetaType.Embedded);
    private long _struckAt = -s_lateness.Ticks;
    private long _next;
    private int _faults;

    public static SeedReport Run(int seed)
    {
        var world = new SimWorld(seed, SimOptions.Of(seed, Deployment.Folder) with { StepsClock = false });
        return world.Play(new MoveRun(world, new Random((seed * 29) + 3)).StoryAsync);
    }

    public static IReadOnlyList<string> Required(int seeds) =>
    [
        Killed, .. seeds < 3 ? [] : (string[])[Served, Rejected, ReservationReplyLost],
        .. seeds < 12 ? [] : from source in Enum.GetValues<MetaType>()
                             from target in Enum.GetValues<MetaType>()
                             where source != target
                             select NameOf((StorageType.Remote, source), target),
    ];

    /// <summary>
    /// Each of the first calls of a station gets one chance per move to be struck. The attempts therefore advance through the whole move,
    /// and the many calls that copy files do not crowd out the few that decide it.
    /// </summary>
    public string? At(DiskStep step, string station)
    {
        var isMark = step.Kind == DiskStepKind.Write && step.Path == DeploymentMark.ObjectKey;
        var kind = isMark ? "mark" : station;
        var call = _calls[kind] = _calls.GetValueOrDefault(kind) + 1;
        var isPut = station.EndsWith("put", StringComparison.Ordinal);
        var odds = isMark ? 2 : call > 8 ? 150 : isPut ? 4 : StationMap.Changes(step) ? 12 : 40;
        var losesReservation = isMark && _place.Data == StorageType.Local && !_seen.Contains((kind, 1)) && world.Seed % 2 == 1;
        if (!_seen.Add((kind, call)) || (!losesReservation && (_faults >= FaultsMax || random.Next(odds) > 0)))
        {
            return null;
        }

        // The put of a mark may decide the move, so its outcome is often unknown, or it arrives after its sender's death.
        string[] faults = [.. FaultKinds.Applicable(station), .. Enumerable.Repeat(s_uncertain, isMark ? 4 : 0).SelectMany(f => f)];
        var fault = losesReservation ? FaultKinds.FailAfter : faults[random.Next(faults.Length)];
        (_faults, _struckAt) = (_faults + 1, world.Scheduler.Now);
        Happened.Shared.AddIf(losesReservation, ReservationReplyLost);
        return fault;
    }

    private static string NameOf((StorageType Data, MetaType Metadata) source, MetaType target) =>
        $"a move from {source.Data} storage and {source.Metadata} metadata to {target}";

    private static bool IsOutage(Exception e) =>
        e is ConnectionLostException or IOException or MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown };

    /// <summary>As the command advises, only etcd is named. The server finds the metadata in the folder or the bucket itself.</summary>
    private HostOptions Configure(HostOptions options) =>
        (_place.Metadata == MetaType.Etcd ? options with { MetaType = MetaType.Etcd } : options) with
        {
            StorageType = _place.Data,
            Minio = options.Minio with { BucketName = "target" },
        };

    private async Task StoryAsync()
    {
        (world.Reconfigure, _operator.Faults) = (Configure, this);
        world.WhileDown = failure =>
        {
            var resumed = (_resume = new()).Task;
            _down.SetResult(failure);
            return resumed;
        };
        foreach (var collection in _collections)
        {
            await SeedRun.CreateAsync(_client, collection);
        }

        for (var move = 0; move < Moves && !world.Violations.Any; move++)
        {
            await WriteAndStopAsync(steps: random.Next(4, 16));
            var targets = Enum.GetValues<MetaType>().Where(type => type != _place.Metadata).ToList();
            var target = move == 2 && _place.Data == StorageType.Local ? MetaType.Bucket : targets[random.Next(targets.Count)];
            Happened.Shared.Add(NameOf(_place, target));
            world.Log.Add(NameOf(_place, target));
            await MoveAsync(target);
            _place = (target == MetaType.Bucket ? StorageType.Remote : _place.Data, target);
            if (!world.Violations.Any && await StartAsync() is { } failure)
            {
                world.Violations.Add(Rule, $"the server does not start after the move: {failure}");
            }
        }

        await (world.Violations.Any ? Task.CompletedTask : FinalCheck.RunAsync(world, await world.ClusterAsync(), _client, _collections));
    }

    private async Task MoveAsync(MetaType target)
    {
        _seen.Clear();
        _faults = 0;
        while (!world.Violations.Any && !await TryMoveAsync(target))
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(2) * random.Next(4000)));
            if (world.Violations.Any || random.Next(5) > 0)
            {
                continue;
            }

            var failure = await StartAsync();
            Happened.Shared.Add(failure is null ? Served : Rejected);
            if (failure is null)
            {
                await WriteAndStopAsync(steps: 3);
            }
            else if (failure is not MiniMilvusException { Kind: ErrorKind.Invalid })
            {
                world.Violations.Add(Rule, $"expected the server to work or to be rejected between two attempts, found {failure}");
            }
        }
    }

    private async Task<bool> TryMoveAsync(MetaType target)
    {
        var began = world.Scheduler.Now;
        _calls.Clear();
        _operator.Options = Configure(world.Options.For(Roles.All, world.Seed, ""));
        try
        {
            await _operator.RunAsync(command => MoveVerb.RunAsync(command, target, default));
            return true;
        }
        catch (Exception e)
        {
            world.Log.Add($"the move fails: {e.Message}");
            Happened.Shared.Add(e is ConnectionLostException ? Killed : "a move failed");
            if (!IsOutage(e) || _struckAt + s_lateness.Ticks < began)
            {
                world.Violations.Add(Rule, $"the move fails {(IsOutage(e) ? "without a fault" : "with more than an outage")}: "
                    + $"{(e as MiniMilvusException)?.Kind} {e}");
            }

            return false;
        }
    }

    /// <summary>Checks every row of a server that starts. Otherwise, returns why it has exited.</summary>
    private async Task<Exception?> StartAsync()
    {
        _down = new();
        _resume.SetResult();
        if (await Task.WhenAny(world.ClusterAsync(), _down.Task) == _down.Task)
        {
            return await _down.Task ?? new InvalidOperationException("the server was killed");
        }

        foreach (var collection in _collections)
        {
            var query = _client.UntilTrueAsync("query", () => _client.QueryAsync(collection, ConsistencyLevel.Strong));
            if (await Task.WhenAny(query, _down.Task) == _down.Task)
            {
                return new InvalidOperationException("the server has exited after its start", await _down.Task);
            }
        }

        return null;
    }

    /// <summary>The last write is in flight when the server stops, so the log may end in a torn block or an open transaction.</summary>
    private async Task WriteAndStopAsync(int steps)
    {
        for (var step = 0; step < steps; step++)
        {
            var collection = _collections[random.Next(_collections.Count)];
            await RewindRun.ChangeAsync(world, _client, random, collection, () => _next++, pauseMax: 3000);
        }

        var keys = Enumerable.Range(0, 30).Select(_ => 1000 + _next++);
        var write = _client.WriteAsync(_collections[0], "insert", [.. keys.Select(key => (key, (long?)key))]);
        await Task.WhenAny(write, world.DelayAsync(TimeSpan.FromMicroseconds(random.Next(1, 30_000))));
        Action[] stops = [world.Cut, world.Kill, () => world.Front.StopAsync()];
        stops[random.Next(stops.Length)]();
        await Task.WhenAll(write, _down.Task);
    }
}
