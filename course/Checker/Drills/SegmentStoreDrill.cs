namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapters 6 to 8: the whole life of a log segment, with a fault in any call. A call must mask the faults that its chapter names. Under
/// worse ones it may throw, but it must not return a wrong result.
/// </summary>
internal sealed class SegmentStoreDrill(LogChapter chapter, RunOptions options) : Drill(chapter with { Shown = [] }, options)
{
    private const string Earlier = "log-1.10", Segment = "log-1.1";
    private const int RecordLength = 400, OutageRequests = 12;
    private readonly LogKind _kind = chapter.Log;

    protected override void Exercise() =>
        Pick<Action>(Live, Live, Live, _kind switch { LogKind.Disk => TakeOver, LogKind.Quorum => Repair, _ => Live })();

    private void Live()
    {
        var (owner, records, acknowledged) = (NewStore(), new List<string>(), 0);
        List<string> earlier = [NewRecord()];
        RequireSuccess(Call($"AppendAsync({Earlier}, 0)", () => owner.AppendAsync(Earlier, 0, earlier[0])));

        // A store that has missed a record rejects the later ones, so during the appends only one store is unreliable.
        for (var (count, weak) = (Random.Next(5), AnyStore()); acknowledged < count && acknowledged == records.Count;)
        {
            var (index, record) = (records.Count, NewRecord());
            records.Add(record);
            var isMaskable = records.Count < count || Pick(true, false);
            acknowledged +=
                Try($"AppendAsync({Segment}, {index})", () => owner.AppendAsync(Segment, index, record), weak, isMaskable) ? 1 : 0;
        }

        var length = 0;
        for (var fences = Pick(1, 1, 2); fences > 0; fences--)
        {
            Repeat($"FenceAsync({Segment})",
                async store => RequireEnd(length = await store.FenceAsync(Segment), acknowledged, records.Count));
        }

        Read(Segment, records[..length]);
        Read(Segment, records[..Random.Next(length + 1)]);
        if (Pick(true, false))
        {
            var down = AnyStore();
            Try($"DeleteAsync({Segment}, {length})", () => NewStore().DeleteAsync(Segment, length), down, isMaskable: true);
            Read(Earlier, earlier);
            Try($"DeleteAsync({Earlier}, 1)", () => owner.DeleteAsync(Earlier, 1), down, isMaskable: true);
            var left = Files.Bytes
                + Values.Where(v => !v.Key.StartsWith($"{down}/", StringComparison.Ordinal)).Sum(v => v.Value?.Length ?? 0);
            Require(left < RecordLength || length < records.Count, "S3",
                $"Both log segments were deleted, but {left} bytes are still stored.");
        }

        if (acknowledged == records.Count)
        {
            var record = NewRecord();
            var error = Call($"AppendAsync({Segment}, {length}) at the old owner", () => owner.AppendAsync(Segment, length, record));
            Require(error is not null, "W3", $"{Segment} is fenced, but its old owner could append to it.");
            Require(error is FencedException || _kind == LogKind.Quorum, "W3", $"Expected FencedException, found {error!.GetType().Name}.");
        }
    }

    /// <summary>A record reaches one store. The only other store that answers the fence then stops answering.</summary>
    private void Repair()
    {
        Link[] stores = [Link.Store1, Link.Store2, Link.Store3];
        Random.Shuffle(stores);
        var (owner, record) = (NewServer(), NewRecord());
        Play(new(Act.Hold, stores[0]));
        Play(new(Act.Hold, stores[1]));
        Say($"calls AppendAsync({Segment}, 0)");
        _ = CatchAsync(() => StreamingNode.CreateStore(owner, Parts, _kind).AppendAsync(Segment, 0, record));
        Play(new(Act.Wait));
        Scheduler.Cancel(owner);
        Trace.Fault($"{owner.Name} crashes; only {SimulatedServer.ServiceOf(stores[2])} has received its request");
        Heal();
        Play(new(Act.StopStore, stores[0]));
        Lose(new(Act.LoseRequest, stores[1]) { After = 1 }, OutageRequests);
        Call($"FenceAsync({Segment}) at a new server", async () => RequireEnd(await NewStore().FenceAsync(Segment), 0, 1));
    }

    private void Lose(Step first, int requests)
    {
        for (var i = 0; i < requests; i++)
        {
            Play(i == 0 ? first : first with { After = 0 });
        }
    }

    /// <summary>Runs at the moment when a fence returns.</summary>
    private void RequireEnd(int length, int acknowledged, int sent)
    {
        Require(length >= acknowledged, _kind == LogKind.Quorum ? "W5" : "W1",
            $"{acknowledged} records were acknowledged, but the fence counted {length}.");
        Require(length <= sent, "W4", $"The fence counted {length} records, but only {sent} were written.");
        var copies = Enumerable.Range(0, 3).Count(i => (this[$"{Link.Store1 + i}/{Segment}"]?.Split('\n').Length ?? 0) >= length);
        Require(copies != 1, "W6", $"The fence returned {length} while only one store had that many records. One failure could lose them.");
    }

    private void Read(string segment, List<string> expected)
    {
        IReadOnlyList<string> found = [];
        Repeat($"ReadAsync({segment}, {expected.Count})", async store => found = await store.ReadAsync(segment, expected.Count));
        Require(found.SequenceEqual(expected), found.Count > expected.Count ? "W4" : "W1",
            $"The read returned {Show(found)}, but it should have returned {Show(expected)}.");
    }

    /// <summary>Makes a call at a new server and, if that may fail and does, at another.</summary>
    private void Repeat(string text, Func<ISegmentStore, Task> call)
    {
        if (!Try($"{text} at a new server", () => call(NewStore()), AnyStore(), Pick(true, true, false)))
        {
            Try($"{text} at a new server", () => call(NewStore()), AnyStore(), isMaskable: true);
        }
    }

    private bool Try(string text, Func<Task> call, Link weak, bool isMaskable)
    {
        if (_kind == LogKind.Quorum && (!isMaskable || Pick(true, false)))
        {
            Play(new(Act.StopStore, weak));
        }

        var (link, losses, after) = _kind switch
        {
            LogKind.Disk => (Link.Disk, isMaskable ? 0 : 1, Random.Next(7)),
            LogKind.Bucket =>
                (Link.Bucket, isMaskable ? Pick(0, 1, SimulatedServer.BucketAttempts - 1) : OutageRequests, Pick(0, 0, 1, 2, 3)),
            _ => (Link.Store1 + ((weak - Link.Store1 + Pick(1, 2)) % 3), isMaskable ? 0 : OutageRequests, Pick(0, 0, 1)),
        };
        Lose(new(link == Link.Disk ? Act.FailDisk : Pick(Act.LoseRequest, Act.LoseRequest, Act.LoseReply), link) { After = after }, losses);
        SeedJitter(Random.Next());
        var error = Call(text, call);
        RequireSuccess(isMaskable ? error : null, error switch
        {
            FencedException => _kind == LogKind.Bucket ? "W14" : "W9",
            IOException => Rules.Availability,
            _ => Rules.Exception,
        });
        if (error is not null)
        {
            Say($"the call fails: {error.Message}");
        }

        Heal();
        return error is null;
    }

    /// <summary>The old owner opens its next log segment during each of the first few fences, and a newer server may win.</summary>
    private void TakeOver()
    {
        var server = NewServer();
        var metadata = new LogMetadata(server);
        var rival = new Rival(this, metadata, Pick(0, 1, 2, 12), Pick(1, 1, 3));
        LogState? returned = null, stored = null;
        var error = Call("TakeOverAsync(2) while epoch 1 owns the log", async () =>
        {
            await metadata.WriteAsync(rival.State);
            returned = await Parts.Create<ITakeover>(metadata, rival, server).TakeOverAsync(2);
            stored = await metadata.ReadAsync();
        });
        if (rival.State.Epoch > 2)
        {
            Require(error is FencedException, "W9", "Epoch 3 owns the log, so the takeover should have thrown FencedException.");
            return;
        }

        RequireSuccess(error, "W9");
        var expected = rival.State.Close(Rival.Length) with { Epoch = 2 };
        foreach (var (verb, state) in new[] { ("stored", stored!), ("returned", returned!) })
        {
            Require(state is { Epoch: 2, Open: null } && state.Closed.SequenceEqual(expected.Closed), state.Epoch == 2 ? "W4" : "W9",
                $"The takeover {verb} ({state}), but the state should be ({expected}).");
        }
    }

    private Link AnyStore() => Link.Store1 + Random.Next(3);

    private string NewRecord() => Message.Encode([new(Operation.Insert, new('a', RecordLength), Timestamp: ++LastTimestamp)]);

    private ISegmentStore NewStore() => StreamingNode.CreateStore(NewServer(), Parts, _kind);

    private sealed class Rival(SegmentStoreDrill drill, LogMetadata metadata, int moves, long epoch) : ISegmentStore
    {
        public const int Length = 2;

        public LogState State { get; private set; } = new(1, [], "log-1.1");

        public async Task<int> FenceAsync(string segment)
        {
            drill.Trace.Add("server A", $"fences {segment}");
            var next = State.Close(Length + 1) with { Epoch = epoch, Open = $"log-{epoch}.{State.Closed.Count + 2}" };
            if (State.Closed.Count < moves && await metadata.TryReplaceAsync(State, next))
            {
                drill.Say($"meanwhile, another server sets the metadata to ({State = next})");
            }

            return segment == State.Open ? Length : Length + 1;
        }

        public Task<IReadOnlyList<string>> ReadAsync(string segment, int length) =>
            Task.FromResult<IReadOnlyList<string>>([.. Enumerable.Range(0, length).Select(_ => drill.NewRecord())]);

        public Task AppendAsync(string segment, int index, string record) => throw new NotSupportedException("a takeover appends nothing");

        public Task DeleteAsync(string segment, int length) => throw new NotSupportedException("a takeover deletes no records");
    }
}
