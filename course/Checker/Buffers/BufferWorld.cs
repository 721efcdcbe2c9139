using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 13: each server recovers the last log segment and then writes one of its own. After a power cut, it recovers all of them.
/// Bit 0 of an insert's variant skips a timestamp, and bit 1 appends once more from within an acknowledgment.
/// </summary>
internal sealed partial class BufferWorld(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    private readonly Dictionary<string, long[]> _parsed = [];
    private readonly List<SimulatedServer> _recovering = [];
    private Load _load = new(IsQuorum: false, new(IntervalMs: 20, BlockMessagesMax: 2, RequestsMax: 4));
    private bool _hasChangedStorage;

    /// <summary>Oldest first, like the log segments.</summary>
    public List<SimulatedServer> Servers { get; } = [];

    public List<BufferWatch> Segments { get; } = [];

    public List<Price> Prices { get; } = [];

    /// <summary>Whether the last step has measured a load, which happens in a world of its own.</summary>
    public bool IsMeasuring { get; private set; }

    /// <summary>Every request that has been sent.</summary>
    public List<(Link Link, string Text)> Requests { get; } = [];

    public override string? Figures => Prices.Count == 0 ? null : Price.Table(Prices);

    protected override Failure? Unfinished => _recovering.Exists(server => !server.IsDead)
        ? new("W13", "No fault is left, but a recovery never finishes.")
        : Segments.Select(segment => segment.Unfinished).FirstOrDefault(failure => failure is not null);

    protected override IEnumerable<Step> Ending
    {
        get
        {
            if (Prices.Count == 0 || Requests.Count > 0)
            {
                RunFor(1_000);
                Segments[^1].RequireFreeStores();
                yield return new(Act.PowerCut);
            }
        }
    }

    public override ReplayStep Draw(string node, string text) => new BufferDrawing(this).Draw(node, text);

    public override Func<T> Watch<T>(SimulatedServer server, Link link, string request, Func<T> effect)
    {
        Requests.Add((link, request));
        return () =>
        {
            _hasChangedStorage |= request.Split(' ')[0] is "puts" or "deletes";
            return effect();
        };
    }

    /// <summary>The objects of the bucket or the replicas of a log store, with the timestamps of the messages in each.</summary>
    public IEnumerable<(string Name, long[] Timestamps)> Stored(Link place)
    {
        var prefix = place == Link.Bucket ? "bucket/" : $"{place}/";
        return from item in Values
               where item.Value is not null && item.Key.StartsWith(prefix, StringComparison.Ordinal)
               select (item.Key[prefix.Length..], _parsed[item.Value!] = _parsed.GetValueOrDefault(item.Value!) ?? Parse(item.Value!));

        static long[] Parse(string text) =>
            [.. Encoded().Matches(text).Select(m => long.Parse(m.ValueSpan[1..], CultureInfo.InvariantCulture))];
    }

    /// <summary>The messages that are in the bucket or on two log stores.</summary>
    public HashSet<long> Durable() =>
    [
        .. Stored(Link.Bucket).SelectMany(block => block.Timestamps),
        .. Enumerable.Range(0, 3).SelectMany(i => Stored(Link.Store1 + i).SelectMany(replica => replica.Timestamps).Distinct())
            .CountBy(timestamp => timestamp).Where(copies => copies.Value > 1).Select(copies => copies.Key),
    ];

    protected override void Boot()
    {
        Servers.Add(new(this, 1, new()));
        Open(Servers[0]);
    }

    protected override string RoleOf(Link link) => Servers[^1].Name;

    protected override void AfterEvent()
    {
        Segments.ForEach(segment => segment.Audit(_hasChangedStorage));
        _hasChangedStorage = false;
    }

    protected override void Perform(Step step)
    {
        var server = Servers[^1];
        IsMeasuring = step.Act is Act.Resume or Act.FirstStart ? IsMeasuring : step.Act == Act.Workload;
        switch (step.Act)
        {
            case Act.Configure:
                _load = step.Load!;
                Segments.Clear();
                Open(server);
                break;
            case Act.Workload:
                Measure(step.Load!);
                break;
            case Act.Insert or Act.InsertAtOldServer:
                LastTimestamp += step.Variant & 1;
                Segments.FindLast(segment => segment.Writer is { IsDead: false, IsPaused: false } writer
                    && (step.Act == Act.Insert || writer != server))?.Append(step.Count, isReentrant: step.Variant > 1);
                break;
            case Act.Kill or Act.PowerCut:
                foreach (var victim in step.Act == Act.Kill ? [server] : Servers)
                {
                    victim.IsDead = true;
                    Scheduler.Cancel(victim);
                }

                Trace.Fault(step.Act == Act.Kill ? $"the machine of {server.Name} is destroyed" : "every server is destroyed");
                StartServer(step.Act == Act.Kill ? Segments[^1..] : [.. Segments]);
                break;
            case Act.TakeOver:
                StartServer(Segments[^1..]);
                break;
            case Act.Pause when !server.IsPaused:
                server.IsPaused = true;
                Trace.Fault($"{server.Name} is paused");
                break;
            case Act.Resume:
                foreach (var paused in Servers.Where(other => other is { IsPaused: true, IsDead: false }))
                {
                    paused.IsPaused = false;
                    Trace.Fault($"{paused.Name} resumes");
                }

                break;
            case Act.Sleep:
                Trace.Add("checker", $"lets {step.Variant} ms pass");
                RunFor(step.Variant);
                Segments[^1].RequireIndependenceOfTheBucket();
                break;
            default:
                base.Perform(step);
                break;
        }
    }

    private void Measure(Load load)
    {
        var world = new BufferWorld(Chapter, Options with { IsTraced = false });
        var price = PriceRun.Measure(world, load);
        Trace.Add("client", $"sends {load}");
        if (price is not null)
        {
            Prices.Add(price);
            Trace.Add(Servers[^1].Name, $"{price}");
        }

        if (world.Failure is { } failure)
        {
            Fail(failure.Rule, failure.Explanation);
        }
    }

    private void StartServer(List<BufferWatch> segments)
    {
        var server = new SimulatedServer(this, Servers.Count + 1, new());
        Servers.Add(server);
        Trace.Add(server.Name, $"starts, and recovers {string.Join(", ", segments.Select(segment => segment.Name))}");
        _ = RecoverAsync(server, segments);
    }

    private async Task RecoverAsync(SimulatedServer server, List<BufferWatch> segments)
    {
        _recovering.Add(server);
        var areRecovered = await Task.WhenAll(segments.Select(segment => segment.RecoverAsync(server)));
        _recovering.Remove(server);
        if (!areRecovered.Contains(false) && server == Servers[^1])
        {
            Open(server);
        }
    }

    private void Open(SimulatedServer server) => Segments.Add(new(this, server, _load));

    [GeneratedRegex(@"t\d+(?= Insert )")]
    private static partial Regex Encoded();
}
