using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Meta;

/// <summary>The counterexamples of spec/ownership.pml, run against the real store (D5).</summary>
public sealed class OwnershipTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Resumed_owner_commits_nothing(bool isCleanedUp)
    {
        using var world = new World();
        var old = world.Open(out var link);
        var (_, resume) = link.Hold("put");
        var next = world.Open(out _);
        world.Write(next, isCleanedUp ? World.WritesUntilCleanup : 1);
        var late = World.WriteAsync(old, -1);
        resume();
        world.AssertRejected(late);
        world.AssertCurrent(world.Journal(out _));
    }

    [Fact]
    public void Only_one_of_two_candidates_wins_a_number()
    {
        using var world = new World();
        var journal = world.Journal(out var link);
        var (_, resume) = link.Hold("put");
        var loser = world.OpenAsync(journal);
        world.Open(out _);
        resume();
        world.Pass(seconds: 1);
        Assert.False(loser.IsCompleted);
    }

    [Fact]
    public void Successor_of_an_exited_owner_yields_to_one_that_took_over_since_it_loaded_the_journal()
    {
        using var world = new World();
        world.Open(out var link);
        link.Hold("put");
        var journal = world.Journal(out var own);
        world.AssertCurrent(journal);
        var next = world.Run(world.OpenAsync(world.Journal(out _), process: "next", exited: "server"));
        var verbs = new List<string>();
        own.Intercept = request =>
        {
            verbs.Add(request.Verb);
            return verbs.Count < 1000 ? request.ApplyAsync() : throw new InvalidOperationException("the takeover spins");
        };
        var late = world.OpenAsync(journal, process: "late", exited: "server");
        world.Pass(seconds: 20);
        Assert.Equal("put", verbs[0]);
        Assert.False(late.IsCompleted);
        Assert.True(next.IsHeld);
    }

    [Fact]
    public void Owner_survives_a_lost_reply()
    {
        using var world = new World();
        var owner = world.Open(out var link);
        link.LoseNextReply();
        world.Write(owner, times: 2);
        world.AssertCurrent(owner);
    }

    [Fact]
    public void Idle_owner_is_not_deposed()
    {
        using var world = new World();
        var owner = world.Open(out _);
        var candidate = world.OpenAsync(world.Journal(out _));
        world.Pass(seconds: 300);
        Assert.False(candidate.IsCompleted);
        Assert.True(owner.IsHeld);
    }

    [Fact]
    public void Deposed_owner_answers_no_read()
    {
        using var world = new World();
        var old = world.Open(out var link);
        link.Hold("put");
        world.Write(world.Open(out _));
        world.AssertRejected(World.ReadAsync(old));
    }

    [Fact]
    public void Owner_finds_the_fence_after_its_unanswered_put()
    {
        using var world = new World();
        var old = world.Open(out var link);
        link.Hold("put");
        link.LoseNextReply();
        world.Write(world.Open(out _));
        world.AssertRejected(World.ReadAsync(old));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Retry_after_a_takeover_does_not_renew_the_lease(bool isCleanedUp)
    {
        using var world = new World();
        var old = world.Open(out var link);
        var (_, resumeRetry) = link.Hold("put");
        link.LoseNextReply();
        world.Write(world.Open(out _), isCleanedUp ? World.WritesUntilCleanup : 1);
        link.Hold("put"); // The next heartbeat would find the fence.
        resumeRetry();
        world.Pass(seconds: 1);
        world.AssertRejected(World.ReadAsync(old));
    }

    [Fact]
    public void Owner_answers_no_read_once_its_release_is_sent()
    {
        using var world = new World();
        var old = world.Open(out var link);
        link.Hold("put");
        link.LoseNextReply();
        _ = old.DisposeAsync().AsTask();
        world.Write(world.Open(out _));
        world.AssertRejected(World.ReadAsync(old));
    }

    [Fact]
    public void Journal_is_readable_after_every_commit_and_cleanup()
    {
        using var world = new World();
        var owner = world.Open(out _);
        for (var i = 0; i < World.WritesUntilCleanup; i++)
        {
            world.Write(owner);
            world.AssertCurrent(world.Journal(out _));
        }

        Assert.False(world.Exists(1));
    }

    [Fact]
    public void Resumed_candidate_does_not_win_a_freed_number()
    {
        using var world = new World();
        var journal = world.Journal(out var link);
        var (_, resume) = link.Hold("put");
        var candidate = world.OpenAsync(journal);
        world.Write(world.Open(out _), World.WritesUntilCleanup);
        resume();
        world.Pass(seconds: 1);
        Assert.True(world.Exists(1));
        Assert.False(candidate.IsCompleted);
    }

    [Fact]
    public void Resumed_reader_does_not_load_the_snapshot_of_a_resumed_candidate()
    {
        using var world = new World();
        var owner = world.Open(out var ownerLink);
        var (_, resumeOwner) = ownerLink.Hold("put");
        var journal = world.Journal(out var candidateLink);
        var (fencing, resumeCandidate) = candidateLink.Hold("put");
        _ = world.OpenAsync(journal);
        world.Run(fencing);
        resumeOwner();
        world.Write(owner);

        var reader = world.Journal(out var readerLink);
        var (_, resumeReader) = readerLink.Hold("get");
        readerLink.Next("get", request => request.ApplyAsync()); // The object "start", which is read before the listing.
        var read = World.ReadAsync(reader);
        world.Write(owner, World.WritesUntilCleanup);
        resumeCandidate();
        world.Pass(seconds: 1);
        Assert.True(world.Exists(3));
        resumeReader();
        Assert.NotEqual(0, world.Run(read));
    }

    [Fact]
    public void Reader_catches_up_although_a_late_put_has_restored_its_newest_object()
    {
        using var world = new World();
        var owner = world.Open(out var link);
        InterceptedObjects.Request? late = null;
        link.Next("put", request =>
        {
            late = request;
            throw MiniMilvusException.Unavailable("injected: timeout");
        });
        world.Write(owner);
        var reader = world.Journal(out _);
        world.AssertCurrent(reader);
        world.Write(owner, World.WritesUntilCleanup);
        world.Run(late!.ApplyAsync());
        world.AssertCurrent(reader);
    }

    /// <summary>A bucket whose metadata is one counter. Everything runs on the test's thread.</summary>
    private sealed class World : IDisposable
    {
        public const int WritesUntilCleanup = 70;
        private static readonly TimeSpan s_tick = TimeSpan.FromSeconds(0.1);
        private readonly Stepper _stepper = new();
        private readonly MemoryObjectStore _bucket = new();
        private int _owners;
        private int _acked;

        public static async Task WriteAsync(IMetaStore store, int value) =>
            await store.TransactAsync([], [new MetaOperation.Put("counter", BitConverter.GetBytes(value))], default);

        public static async Task<int> ReadAsync(IMetaStore store) =>
            await store.GetAsync("counter", default) is { } entry ? BitConverter.ToInt32(entry.Value.Span) : 0;

        public BucketJournal Journal(out InterceptedObjects link) => new(link = new(_bucket), BucketJournal.ServerPrefix, _stepper.Time);

        public Task<BucketMetaStore> OpenAsync(BucketJournal journal, string process = "server", string? exited = null) =>
            BucketMetaStore.OpenAsync(journal, new(process, $"n{++_owners}") { IsAlive = mark => mark != exited }, _stepper.Time, default);

        public BucketMetaStore Open(out InterceptedObjects link) => Run(OpenAsync(Journal(out link)));

        public bool Exists(long number) => _stepper.Run(Journal(out _).Objects.HeadAsync(number, default)) is not null;

        public void Write(IMetaStore store, int times = 1)
        {
            for (var i = 0; i < times; i++)
            {
                Run(WriteAsync(store, ++_acked));
            }
        }

        public void AssertCurrent(IMetaStore store) => Assert.Equal(_acked, Run(ReadAsync(store)));

        public void AssertRejected(Task call) => Expect.Kind(ErrorKind.Unavailable, () => Run(call));

        public void Pass(int seconds, Task? until = null)
        {
            _stepper.Settle();
            for (var left = TimeSpan.FromSeconds(seconds); left > TimeSpan.Zero && until is not { IsCompleted: true }; left -= s_tick)
            {
                _stepper.Advance(s_tick);
            }
        }

        public void Run(Task task)
        {
            Pass(seconds: 60, until: task);
            _stepper.Run(task);
        }

        public T Run<T>(Task<T> task)
        {
            Pass(seconds: 60, until: task);
            return _stepper.Run(task);
        }

        public void Dispose() => _stepper.Dispose();
    }
}
