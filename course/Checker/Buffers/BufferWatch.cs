namespace MiniMilvus.Course.Checking;

/// <summary>One log segment of chapter 13: calls its writer and its recoveries, and checks what they answer.</summary>
internal sealed class BufferWatch(BufferWorld world, SimulatedServer writer, Load load)
{
    private const int ChunksKeptMax = 2;
    private readonly HashSet<int> _acknowledged = [];

    /// <summary>The lengths that the recoveries have returned.</summary>
    private readonly List<int> _recovered = [];
    private ILogBuffer? _buffer;
    private int _answered, _highestAcknowledged = -1;
    private bool _isTakenOver;

    /// <summary>Each name extends the last by a digit, so object names that append a number without a separator collide.</summary>
    public string Name { get; } = $"log-{new string('1', (int)writer.Epoch)}";

    public SimulatedServer Writer => writer;

    public Load Load => load;

    public List<Message> Sent { get; } = [];

    /// <summary>How long each acknowledgment took. The acknowledged messages are the first of those sent.</summary>
    public List<long> Latencies { get; } = [];

    /// <summary>The number of messages in the log, once a recovery has decided it.</summary>
    public int? End => _recovered.Count == 0 ? null : _recovered.Max();

    public Failure? Unfinished => writer.IsDead ? null
        : _answered < Sent.Count ? new("W13", $"No fault is left, but {Sent.Count - _answered} of the appends never get an answer.")
        : load.IsQuorum && !_isTakenOver && Missing(world.Stored(Link.Bucket).SelectMany(block => block.Timestamps).ToHashSet()) is { } left
            ? new("S3", $"No fault is left, but t{left.Timestamp} never reaches the bucket. The log stores must keep it forever.")
        : null;

    public static string Show(IReadOnlyList<long> timestamps) => timestamps switch
    {
        [] => "nothing",
        [var first, _, _, .., var last] => $"t{first} to t{last}",
        _ => string.Join(", ", timestamps.Select(timestamp => $"t{timestamp}")),
    };

    public bool IsAcknowledged(int index) => _acknowledged.Contains(index);

    public void Append(int count, bool isReentrant = false)
    {
        var first = Sent.Count;
        Sent.AddRange(Enumerable.Range(0, count).Select(_ => new Message(Operation.Insert, "a", Timestamp: ++world.LastTimestamp)));
        if (world.Trace.IsEnabled)
        {
            world.Trace.Add("client", $"sends {Show(Sent[first..].ConvertAll(message => message.Timestamp))} to {writer.Name}");
        }

        for (var i = first; i < first + count; i++)
        {
            _ = AppendAsync(i, isReentrant && i == first);
        }
    }

    /// <summary>Returns false if the recovery has failed.</summary>
    public async Task<bool> RecoverAsync(SimulatedServer server)
    {
        _isTakenOver = true;
        var earlier = End ?? 0;
        try
        {
            var found = await Create(server).RecoverAsync();
            _recovered.Add(found.Count);
            world.Trace.Add(server.Name, $"recovers {Show([.. found.Select(message => message.Timestamp)])} of {Name}");
            if (Diagnose([.. found], earlier) is { } failure)
            {
                world.Fail(failure.Rule, failure.Explanation);
            }

            return true;
        }
        catch (Exception e)
        {
            Failed(server, $"the recovery of {Name}", e);
            return false;
        }
    }

    /// <summary>Runs after each event, when all acknowledgments that it caused have arrived.</summary>
    public void Audit(bool hasChangedStorage)
    {
        var policy = load.Policy;
        if (_highestAcknowledged >= Latencies.Count)
        {
            world.Fail("W2", $"t{Sent[_highestAcknowledged].Timestamp} was acknowledged, but an earlier message was not. "
                + "A recovery would stop at that hole.");
        }
        else if (Sent.Count > 0 && world.Scheduler.Pending.Count(e => e.Server == writer && e.Link == Link.Bucket) > policy.RequestsMax)
        {
            world.Fail(Rules.Policy, $"{writer.Name} has more than {policy.RequestsMax} requests to the bucket in flight, "
                + $"as it {world.Requests.FindLast(request => request.Link == Link.Bucket).Text}.");
        }
        else if (hasChangedStorage && world.Stored(Link.Bucket).FirstOrDefault(b => b.Timestamps.Length > policy.BlockMessagesMax)
            is ({ } name, var block))
        {
            world.Fail(Rules.Policy, $"{name} has {block.Length} messages, but a block has at most {policy.BlockMessagesMax}.");
        }
        else if (hasChangedStorage && load.Rate == 0 && Missing(world.Durable(), Math.Max(Latencies.Count, End ?? 0)) is { } lost)
        {
            world.Fail(load.IsQuorum ? "S3" : "W1", $"t{lost.Timestamp} is in the log, but no longer in the bucket or on two log stores.");
        }
    }

    /// <summary>Called after some seconds have passed.</summary>
    public void RequireIndependenceOfTheBucket()
    {
        if (load.IsQuorum && _answered < Sent.Count && !_isTakenOver && writer is { IsPaused: false, HasLostQuorum: false }
            && !world.Scheduler.Held.Concat(world.StoppedStores).Any(SimulatedServer.IsStore))
        {
            world.Fail(Rules.Availability, "The log stores are healthy, but appends have waited for seconds. Do not wait for the bucket.");
        }
    }

    /// <summary>Called well after the bucket has caught up.</summary>
    public void RequireFreeStores()
    {
        var own = Sent.Select(message => message.Timestamp).ToHashSet();
        var kept = Enumerable.Range(0, 3).Max(i => world.Stored(Link.Store1 + i).SelectMany(chunk => chunk.Timestamps).Count(own.Contains));
        if (!_isTakenOver && !writer.HasFailures && kept > ChunksKeptMax * load.Policy.BlockMessagesMax)
        {
            world.Fail("S3", $"The bucket has all {Sent.Count} messages, but a log store still keeps {kept}. "
                + $"The limit is {ChunksKeptMax * load.Policy.BlockMessagesMax}.");
        }
    }

    private async Task AppendAsync(int index, bool isReentrant)
    {
        var (message, start) = (Sent[index], world.Scheduler.Now);
        try
        {
            await (_buffer ??= Create(writer)).AppendAsync(message);
            Acknowledged(index, world.Scheduler.Now - start);
        }
        catch (Exception e)
        {
            Failed(writer, $"the append of t{message.Timestamp}", e, mayBeFenced: _isTakenOver);
        }

        _answered++;
        if (isReentrant)
        {
            Append(1);
        }
    }

    private void Acknowledged(int index, long latency)
    {
        Latencies.Add(latency);
        _acknowledged.Add(index);
        _highestAcknowledged = Math.Max(_highestAcknowledged, index);

        // Under a measured load, searching the storage for each message would take too long.
        if (load.Rate == 0)
        {
            var timestamp = Sent[index].Timestamp;
            world.Trace.Add("client", $"t{timestamp} is acknowledged", arrived: new(writer.Name, "client", "acknowledged"));
            if (_recovered.Exists(length => length <= index))
            {
                world.Fail("W3", $"The deposed {writer.Name} acknowledged t{timestamp}, which a newer server did not recover.");
            }
            else if (!world.Durable().Contains(timestamp))
            {
                world.Fail("W1", $"t{timestamp} was acknowledged, but is neither in the bucket nor on two log stores.");
            }
        }
    }

    private void Failed(SimulatedServer server, string call, Exception error, bool mayBeFenced = false)
    {
        world.Trace.Add(server.Name, $"{call} fails: {error.Message}");
        if (!(error is FencedException && mayBeFenced) && !(error is IOException && server.HasLostQuorum))
        {
            world.Fail(error is FencedException ? "W14" : error is IOException ? Rules.Availability : Rules.Exception,
                $"Only a recovery or two failed log stores may fail a call. {Errors.Describe(error)}");
        }
    }

    /// <param name="earlier">The length that was already decided when this recovery began.</param>
    private Failure? Diagnose(List<Message> found, int earlier)
    {
        var intact = found.Zip(Sent).TakeWhile(pair => pair.First == pair.Second).Count();
        return intact < found.Count
            ? found[intact] switch
            {
                var invented when !Sent.Contains(invented) => new("W16", $"The recovered {invented} was never appended."),
                var twice when found.IndexOf(twice) < intact => new("W14", $"The recovery returned t{twice.Timestamp} twice."),
                var early => new("W2", $"The recovery returned t{early.Timestamp} where t{Sent[intact].Timestamp} belongs."),
            }
            : found.Count <= _highestAcknowledged
                ? new("W1", $"t{Sent[found.Count].Timestamp} was acknowledged, but the recovery did not return it.")
            : found.Count < earlier || (!load.IsQuorum && _recovered[0] != found.Count)
                ? new("W4", $"This recovery returned {found.Count} messages, but another {(load.IsQuorum ? earlier : _recovered[0])}.")
            : Missing(world.Durable(), found.Count) is { } fragile
                ? new("W6", $"t{fragile.Timestamp} was recovered, but is neither in the bucket nor on two log stores.")
            : null;
    }

    /// <param name="count">How many messages must be there. By default, the acknowledged ones.</param>
    private Message? Missing(HashSet<long> stored, int? count = null) =>
        Sent.Take(count ?? Latencies.Count).FirstOrDefault(message => !stored.Contains(message.Timestamp));

    private ILogBuffer Create(SimulatedServer server)
    {
        var parts = world.Parts;
        object[] offered = [Name, load.Policy, server, new NewGroupCommit(log => parts.Create<IGroupCommit>(log, server))];
        var memory = parts.Create<IMemoryBuffer>([new Bucket(server), Store(LogKind.Bucket), .. offered]);
        return load.IsQuorum ? parts.Create<IQuorumBuffer>([memory, Store(LogKind.Quorum), .. offered]) : memory;

        ISegmentStore Store(LogKind kind) => StreamingNode.CreateStore(server, parts, kind);
    }
}
