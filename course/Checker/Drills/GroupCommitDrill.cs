namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 2: repeated bursts, callers that append again at once, and failures of any type.</summary>
internal sealed class GroupCommitDrill(Chapter chapter, RunOptions options) : Drill(chapter, options), IAppender
{
    private const int SyncMs = 5, Burst = 8, SyncsMax = 3, WaitMsMax = 100;
    private readonly List<Message> _submitted = [];
    private int _sent, _durable, _groups, _failingGroup;

    private SimulatedServer Server => field ??= NewServer();

    public async Task AppendAsync(IReadOnlyList<Message> group)
    {
        Trace.Add(Server.Name, $"writes a group of {group.Count}");
        Require(_groups < _failingGroup, "W2", "A group was written after an append had failed. The log may now have a gap.");
        Require(_sent == _durable, "W2", "A group was written while the previous append was still in progress.");
        Require(group.SequenceEqual(_submitted.Skip(_sent).Take(group.Count)), "W2", "The group is not the next messages in their order.");
        if (group.Count == 0)
        {
            return;
        }

        _sent += group.Count;
        await Server.DelayAsync(SyncMs);
        if (++_groups == _failingGroup)
        {
            var error = Pick<Exception>(new IOException("I/O error"), new FencedException("fenced"), new OperationCanceledException());
            Trace.Fault($"the append throws {error.GetType().Name}");
            throw error;
        }

        _durable = _sent;
    }

    protected override void Exercise()
    {
        _failingGroup = Random.Next(1, 12);
        var log = Parts.Create<IGroupCommit>(this, Server);
        for (var round = 0; round < 3; round++)
        {
            var (clients, messages) = (Pick(1, Burst, Burst, 150), Pick(1, 2));
            Say($"{clients} clients each append {(messages == 1 ? "a message" : "a message, and another as soon as it is answered")}");
            var calls = Enumerable.Range(0, clients).Select(_ => SendAsync(log, messages, isTimed: clients <= Burst)).ToList();
            Await(() => calls.TrueForAll(call => call.IsCompleted), "W13", "A client never gets an answer.");
        }
    }

    private async Task SendAsync(IGroupCommit log, int messages, bool isTimed)
    {
        for (var i = 0; i < messages; i++)
        {
            var message = new Message(Operation.Insert, "a", Timestamp: Server.Next());
            _submitted.Add(message);
            var (position, groups, start) = (_submitted.Count, _groups, Scheduler.Now);
            if (await CatchAsync(() => log.AppendAsync(message)) is { } error)
            {
                RequireSuccess(_groups < _failingGroup ? error : null);
                return;
            }

            var (syncs, elapsed) = (_groups - groups, Scheduler.Now - start);
            Require(_durable >= position, "W1", $"t{message.Timestamp} was acknowledged before the log had made it durable.");
            Require(!isTimed || (syncs <= SyncsMax && elapsed <= WaitMsMax), Rules.Cost,
                $"t{message.Timestamp} waited for {syncs} syncs and {elapsed} ms. Two syncs of {SyncMs} ms would be enough.");
        }
    }
}
