using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>One server process and its connections. A call is two events, request and reply, so a fault can strike between them.</summary>
internal sealed class SimulatedServer(Simulation world, long epoch, SimulatedFiles files) : IMachine
{
    /// <summary>A request to the bucket may fail for good only after this many timeouts.</summary>
    public const int BucketAttempts = 5;
    private const int TimeoutMs = 200;
    private readonly Dictionary<Link, long> _lastArrivals = [];
    private readonly List<Link> _failedLinks = [];

    public long Epoch => epoch;

    public string Name { get; init; } = $"server {(char)('A' + ((epoch - 1) % 26))}";

    public bool IsPaused { get; set; }

    public bool IsDead { get; set; }

    /// <summary>Whether it has met a fault that no design could mask.</summary>
    public bool MayFail => _failedLinks.Contains(Link.Disk) || HasLostQuorum
        || _failedLinks.Count(link => link == Link.Bucket) >= BucketAttempts;

    public bool HasFailures => _failedLinks.Count > 0;

    public bool HasLostQuorum => _failedLinks.Distinct().Count(IsStore) > 1;

    public bool MayFailToFlush => _failedLinks.Contains(Link.DataFiles) || _failedLinks.Contains(Link.QueryFiles);

    public IFileSystem Files => files;

    public IValues Values => world;

    public static bool IsStore(Link link) => link is >= Link.Store1 and <= Link.Store3;

    public static string ServiceOf(Link link) => link switch
    {
        Link.Disk => "disk",
        Link.Metadata or Link.QueryCatalog or Link.DataCatalog or Link.Commit => "metadata",
        Link.Bucket or Link.QueryFiles or Link.DataFiles or Link.IndexFiles or Link.Garbage => "bucket",
        Link.Signal => "sequencer",
        Link.QueryTail or Link.DataTail => "log",
        _ when ShardNetwork.Has(link) => ShardNetwork.Ends(link).To,
        _ => $"store {link - Link.Store1 + 1}",
    };

    public string RoleOf(Link link) => link switch
    {
        Link.Signal => "proxy",
        Link.QueryTail or Link.QueryFiles or Link.QueryCatalog => "query node",
        Link.DataTail or Link.DataFiles or Link.DataCatalog or Link.IndexFiles or Link.Commit or Link.Garbage => "data node",
        _ => Name,
    };

    public long Next() => ++world.LastTimestamp;

    public Task DelayAsync(int milliseconds)
    {
        var timer = new TaskCompletionSource();
        world.Scheduler.Add(Math.Max(0, milliseconds), this, null, null, InlineWhenEach.Before(timer.Task, timer.SetResult));
        return timer.Task;
    }

    public Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null)
    {
        var call = new TaskCompletionSource<T>();
        var (role, service) = (RoleOf(link), ServiceOf(link));
        var oneWayMs = link switch
        {
            Link.Bucket or Link.QueryFiles or Link.DataFiles or Link.IndexFiles or Link.Garbage => 50,
            >= Link.Store1 and <= Link.Store3 => 2 + (link - Link.Store1),
            _ => 1,
        };
        world.Scheduler.Add(TravelTime(link, oneWayMs), this, link, new(role, service, request), Arrive);
        effect = world.Watch(this, link, request, effect);
        return call.Task;

        void Arrive()
        {
            var isSync = request.StartsWith("syncs", StringComparison.Ordinal);
            var loss = world.TakeLoss(link, link != Link.Disk || isSync);
            if (loss == Act.FailDisk)
            {
                var isAppend = request.StartsWith("appends", StringComparison.Ordinal);
                if (isAppend)
                {
                    files.AppendHalf(() => effect());
                }

                Fail(isAppend ? "I/O error after half of the bytes" : "I/O error");
            }
            else if (link == Link.Disk && loss is not null)
            {
                files.DropUnsynced();
                Fail("the sync fails, and the unsynced bytes are dropped");
            }
            else if (world.StoppedStores.Contains(link) || loss == Act.LoseRequest)
            {
                var how = loss is not null ? "the request is lost" : IsStore(link) ? "the store is down" : "no connection";
                Fail(how, new(role, service, request, Delivery.Lost));
            }
            else
            {
                Execute(isReplyLost: loss is not null);
            }
        }

        void Execute(bool isReplyLost)
        {
            T result;
            try
            {
                result = effect();
            }
            catch (Exception e)
            {
                Reply(world.Latency(oneWayMs), $"rejected, {e.Message}", () => call.SetException(e), isFault: false);
                return;
            }

            if (isReplyLost)
            {
                Fail("done, but the reply is lost", new(service, role, "reply", Delivery.Lost));
            }
            else
            {
                Reply(world.Latency(oneWayMs), reply?.Invoke(result), () => call.SetResult(result), isFault: false);
            }
        }

        void Fail(string how, InFlight? lost = null)
        {
            _failedLinks.Add(link);
            var error = new IOException(link == Link.Disk ? "I/O error" : $"no reply from {service}");
            Reply(link == Link.Disk ? oneWayMs : TimeoutMs, how, () => call.SetException(error), isFault: true, lost);
        }

        void Reply(int delay, string? text, Action complete, bool isFault, InFlight? lost = null)
        {
            complete = InlineWhenEach.Before(call.Task, complete);
            world.Scheduler.Add(delay, this, link, lost ?? new(service, role, isFault ? "error" : text ?? "done"), complete);
            if (isFault || world.Chapter.Shown.Contains(link))
            {
                var arrived = lost?.To == service ? null : new InFlight(role, service, request);
                world.Trace.Add(role, text is null ? request : $"{request}: {text}", isFault, arrived);
            }
        }
    }

    /// <summary>A log store receives one server's requests in order. On the other links, a request can overtake an earlier one.</summary>
    private int TravelTime(Link link, int usualMs)
    {
        var now = world.Scheduler.Now;
        _lastArrivals[link] = Math.Max(now + world.Latency(usualMs), IsStore(link) ? _lastArrivals.GetValueOrDefault(link) : 0);
        return (int)(_lastArrivals[link] - now);
    }
}
