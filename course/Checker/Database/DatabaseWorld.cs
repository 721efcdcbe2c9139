using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 14: the whole database, one process after the other. An insert with variant 3 uses old keys again, and a search with variant 3
/// has a small limit. A delete takes the oldest keys.
/// </summary>
internal sealed class DatabaseWorld(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    public const int SealChanges = 8;
    public const string Search = "a search";
    private const int Dimensions = 32, SmallLimit = 3, RetryMsMax = 1_500;
    private readonly Random _random = new(14);
    private readonly SimulatedFiles _disk = new();
    private readonly Dictionary<long, float[]> _vectors = [];
    private int _keys, _deletedKeys;

    /// <summary>The last request for a file or the manifest.</summary>
    private (long Time, Link Link, string Text) _lastRequest;

    /// <summary>The durable inserts and deletes, in order, including the truncated ones.</summary>
    public List<Change> History { get; } = [];

    public HashSet<long> Acknowledged { get; } = [];

    public long Truncated { get; set; }

    public DatabaseWatch Current { get; private set; } = null!;

    protected override Failure? Unfinished => Current.Unfinished;

    protected override IEnumerable<Step> Ending
    {
        get
        {
            yield return new(Act.Search);
            yield return DatabaseChapter.Sleep;
            var idleSince = Scheduler.Now;
            yield return new(Act.Wait);
            yield return DatabaseChapter.Sleep;
            if (_lastRequest.Time > idleSince)
            {
                Fail(Rules.Price, $"No work is due, but a job runs again and {_lastRequest.Text}. An idle database must cost nothing.");
            }

            yield return new(Act.PowerCut);
            yield return new(Act.Search);
        }
    }

    public override ReplayStep Draw(string node, string text) => new DatabaseDrawing(this).Draw(node, text);

    public override Func<T> Watch<T>(SimulatedServer server, Link link, string request, Func<T> effect)
    {
        _lastRequest = DatabaseChapter.Storage.Contains(link) ? (Scheduler.Now, link, request) : _lastRequest;
        return link != Link.QueryCatalog ? effect : () =>
        {
            Current.ReadingManifest();
            return effect();
        };
    }

    /// <summary>A change has become durable, or has been recovered.</summary>
    public void Record(Change change, float[]? vector)
    {
        if (change.Timestamp > (History.LastOrDefault()?.Timestamp ?? 0))
        {
            History.Add(change);
            _vectors[change.Timestamp] = vector ?? [];
        }
    }

    protected override void Boot()
    {
        Current = new(this, new(this, (Current?.Process.Epoch ?? 0) + 1, _disk) { Name = "server" });
        Current.Start();
    }

    protected override string RoleOf(Link link) => Current.Process.RoleOf(link);

    protected override void AfterEvent()
    {
        Current.EndEvent();
        if (Current is { Process.MayFail: true, OwesAnError: false } && !Scheduler.Pending.Any(e => e.Link == Link.Disk))
        {
            Scheduler.Run(() => Restart("the process exits after the I/O error, and is restarted"));
        }
    }

    protected override void Perform(Step step)
    {
        switch (step.Act)
        {
            case Act.Insert or Act.Delete:
                var text = $"{step.Count} {(step.Act == Act.Insert ? "insert" : "delete")}{(step.Count == 1 ? "" : "s")}";
                Current.Send(text, server => WriteAsync(server, step, text));
                break;
            case Act.Search:
                var acknowledged = Acknowledged.DefaultIfEmpty().Max();
                Current.Send(Search, server => SearchAsync(server, step.Variant == 3 ? SmallLimit : SearchRules.AllRows, acknowledged));
                break;
            case Act.Kill:
                Restart("kill -9");
                break;
            case Act.PowerCut:
                Restart($"power cut; the disk loses {_disk.PowerCut(step.Variant)}");
                break;
            case Act.Sleep:
                Trace.Add("checker", $"lets {step.Variant} ms pass");
                RunFor(step.Variant);
                Current.RequireProgress([.. Scheduler.Held, .. StoppedStores]);
                if (Scheduler.Held.Count + Current.Running.Count == 0 && StoppedStores.Contains(_lastRequest.Link)
                    && Scheduler.Now - _lastRequest.Time > RetryMsMax && Current.HasUnrepeatedFailure)
                {
                    Fail(Rules.Availability, $"A request failed {Scheduler.Now - _lastRequest.Time} ms ago, and has not been repeated.");
                }

                break;
            case Act.Hold when Scheduler.Held.Add(step.Link):
            case Act.Release when Scheduler.Held.Remove(step.Link):
                var requests = LifecycleWorld.RequestsOn(step.Link);
                Trace.Fault($"the {RoleOf(step.Link)}'s {requests} {(step.Act == Act.Hold ? "stall" : "continue")}");
                break;
            default:
                base.Perform(step);
                break;
        }
    }

    private void Restart(string fault)
    {
        Current.Process.IsDead = true;
        Scheduler.Cancel(Current.Process);
        Trace.Fault(fault);
        Boot();
    }

    private float[] NewVector() => [.. Enumerable.Range(0, Dimensions).Select(_ => _random.NextSingle())];

    private async Task WriteAsync(DatabaseServer server, Step step, string text)
    {
        var timestamps = await Task.WhenAll(Enumerable.Range(0, step.Count).Select(async _ =>
        {
            var number = step.Act == Act.Delete ? ++_deletedKeys : step.Variant == 3 ? _random.Next(_keys) + 1 : ++_keys;
            var key = $"row {number}";
            var timestamp = await (step.Act == Act.Insert ? server.InsertAsync(key, NewVector()) : server.DeleteAsync(key));
            if (!Acknowledged.Add(timestamp) || History.FindLast(change => change.Timestamp == timestamp)?.Key != key)
            {
                Trace.Add("client", $"the write of {key} is acknowledged at t{timestamp}");
                Fail("W1", $"The log has not made a write of {key} durable at t{timestamp}.");
            }

            return timestamp;
        }));
        Trace.Add("client", $"{text}: acknowledged up to t{timestamps.Max()}", arrived: new("server", "client", "acknowledged"));
    }

    private async Task SearchAsync(DatabaseServer server, int limit, long acknowledged)
    {
        var query = NewVector();
        var hits = await server.SearchAsync(query, limit);
        Trace.Add("client", $"the search returns {hits.Count} rows", arrived: new("server", "client", "result"));
        var found = hits.Select(hit => hit.Timestamp).ToHashSet();
        var moments = History.Select(change => change.Timestamp).Where(at => at > acknowledged).Prepend(acknowledged);
        if (found.Count < hits.Count)
        {
            Fail("Q2", "The result has a row twice.");
        }
        else if (!moments.Reverse().Select(RowsAt).Any(rows => limit == SmallLimit ? found.IsSubsetOf(rows) : found.SetEquals(rows)))
        {
            var rows = RowsAt(acknowledged);
            Fail("Q1", $"t{acknowledged} was acknowledged before the search was sent, but the result is no state from then on. "
                + $"As of t{acknowledged}, it lacks {rows.Except(found).Count()} rows and has {found.Except(rows).Count()} others.");
        }
        else if (hits.Count > limit || !hits.Select(hit => hit.Distance).SequenceEqual(found.Select(Away).Order()))
        {
            Fail(Rules.Nearest, $"The result must have at most {limit} rows, in the order of their distances from this query.");
        }

        float Away(long row) => VectorTable.Distance(query, _vectors[row]);
    }

    private HashSet<long> RowsAt(long at) =>
        [.. Ledger.Rows(History.Where(c => c.Timestamp <= at).Select(c => new Message(c.Operation, c.Key, default, c.Timestamp)))
            .Select(row => row.Timestamp)];
}
