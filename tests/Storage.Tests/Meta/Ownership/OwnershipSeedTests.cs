using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Meta;

/// <summary>Three restarting servers and two readers share a journal, with lost replies, late requests and freezes (D5).</summary>
[Trait("Speed", "Slow")]
public sealed class OwnershipSeedTests
{
    private static readonly int s_seeds = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 500 : 6;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Random_faults_lose_no_commit_and_cause_no_stale_read(bool hasLease)
    {
        var events = Enumerable.Range(0, s_seeds).SelectMany(seed => History.Run(seed, hasLease, freezes: true)).ToHashSet();
        Assert.Superset(new HashSet<string> { "commit", "read", "deposed", "release", "lost reply", "late", "refill" }, events);
    }

    [Fact]
    public void Owner_that_never_freezes_is_never_deposed() =>
        Assert.All(Enumerable.Range(0, s_seeds / 3), seed => Assert.DoesNotContain("deposed", History.Run(seed, true, freezes: false)));

    [Fact]
    public void Seed_determines_the_history() => Assert.Equal(History.Run(0, true, freezes: true), History.Run(0, true, freezes: true));

    /// <summary>Each commit appends a random byte to one value, so every value that is read must be a prefix of all later ones.</summary>
    private sealed class History(int seed, bool hasLease, bool freezes, Stepper stepper)
    {
        private const string Key = "history";
        private readonly Random _random = new(seed);
        private readonly MemoryObjectStore _bucket = new();
        private readonly HashSet<string> _deleted = [];
        private readonly List<string> _events = [];
        private byte[] _longest = [];
        private int _acked;
        private bool _isHealed;

        public static List<string> Run(int seed, bool hasLease, bool freezes)
        {
            using var stepper = new Stepper();
            return new History(seed, hasLease, freezes, stepper).Run();
        }

        private List<string> Run()
        {
            Task[] processes = [ServeAsync(), ServeAsync(), ServeAsync(), FollowAsync(), FollowAsync()];
            Pass(seconds: 300);
            _isHealed = true;
            Pass(seconds: 60);
            var before = _acked;
            Pass(seconds: 20);
            Assert.True(_acked > before, $"seed {seed}: no commit after the faults ended");
            stepper.Run(ReadAsync(Journal(_bucket)));
            return _events;

            void Pass(int seconds)
            {
                for (var i = 0; i < 10 * seconds; i++)
                {
                    stepper.Advance(TimeSpan.FromSeconds(0.1));
                    if (Array.Find(processes, process => process.IsCompleted) is { } failed)
                    {
                        Assert.Fail($"seed {seed}: {failed.Exception}");
                    }
                }
            }
        }

        private async Task ServeAsync()
        {
            while (true)
            {
                await TryAsync(async () =>
                {
                    Exception? failure = null;
                    var owner = new BucketOwner("server", $"n{_random.Next()}") { HasLease = hasLease, Failed = e => failure = e };
                    await using var store = await BucketMetaStore.OpenAsync(Journal(Connect()), owner, stepper.Time, default);
                    var calls = new List<Task>();
                    for (var left = _random.Next(300); left > 0 && failure is null; left--)
                    {
                        calls.Add(TryAsync(() => AppendAsync(store)));
                        await SleepAsync(Happens(0.005) ? 20 : 0.3);
                    }

                    await Task.WhenAll(calls);
                    Assert.True(failure is null or MiniMilvusException { Kind: ErrorKind.Fenced }, failure?.ToString());
                    _events.Add(failure is null ? "release" : "deposed");
                });
                await SleepAsync(hasLease || _isHealed ? 5 : 40);
            }
        }

        private async Task FollowAsync()
        {
            for (var journal = Journal(Connect()); ; journal = Happens(0.1) ? Journal(Connect()) : journal)
            {
                await TryAsync(() => ReadAsync(journal));
                await SleepAsync(Happens(0.1) ? 30 : 1);
            }
        }

        private async Task AppendAsync(BucketMetaStore store)
        {
            var (value, revision) = await ReadAsync(store);
            byte[] next = [.. value, (byte)_random.Next(256)];
            var result = await store.TransactAsync(
                [new MetaCompare.ModRevision(Key, revision)], [new MetaOperation.Put(Key, next)], default);
            if (result.Succeeded)
            {
                Observe("commit", next);
                _acked = Math.Max(_acked, next.Length);
            }
        }

        private async Task<(byte[] Value, long Revision)> ReadAsync(IMetaStore store)
        {
            var required = _acked;
            var entry = await store.GetAsync(Key, default);
            var value = entry?.Value.ToArray() ?? [];
            Assert.True(value.Length >= required, $"seed {seed}: a read found {value.Length} of {required} acknowledged commits");
            Observe("read", value);
            return (value, entry?.ModRevision ?? 0);
        }

        private void Observe(string what, byte[] value)
        {
            Assert.True(value.AsSpan().StartsWith(_longest) || _longest.AsSpan().StartsWith(value), $"seed {seed}: the history has forked");
            _longest = value.Length > _longest.Length ? value : _longest;
            _events.Add(what);
        }

        private async Task TryAsync(Func<Task> call)
        {
            try
            {
                await call();
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced)
            {
                _events.Add("rejected");
            }
        }

        private InterceptedObjects Connect()
        {
            var frozen = Task.CompletedTask;
            return new InterceptedObjects(_bucket) { Intercept = SendAsync };

            async Task SendAsync(InterceptedObjects.Request request)
            {
                await DelayAsync(request);
                if (request.Verb is "put" or "delete" && Happens(0.03))
                {
                    _ = ApplyLateAsync(request);
                    throw MiniMilvusException.Unavailable("injected: timeout");
                }

                await ApplyAsync(request);
                await DelayAsync(request);
                if (Happens(0.02))
                {
                    _events.Add("lost reply");
                    throw MiniMilvusException.Unavailable("injected: reply lost");
                }
            }

            // A freeze holds either one request or all. Clients keep calling, as they would at the moment when the process resumes.
            async Task DelayAsync(InterceptedObjects.Request request)
            {
                await frozen;
                if (freezes && Happens(request.Verb == "put" ? 0.01 : 0.001))
                {
                    await (Happens(0.5) ? frozen = SleepAsync(50) : SleepAsync(50));
                }

                await (Happens(0.1) ? SleepAsync(0.2) : Task.CompletedTask);
            }
        }

        private async Task ApplyLateAsync(InterceptedObjects.Request request)
        {
            await SleepAsync(Happens(0.5) ? 0.2 : 60);
            await ApplyAsync(request);
            _events.Add("late");
        }

        private Task ApplyAsync(InterceptedObjects.Request request)
        {
            if (request.Verb == "delete")
            {
                _deleted.Add(request.Key);
            }
            else if (request.Verb == "put" && _deleted.Remove(request.Key))
            {
                _events.Add("refill");
            }

            return request.ApplyAsync();
        }

        private BucketJournal Journal(IObjectStore objects) => new(objects, BucketJournal.ServerPrefix, stepper.Time);

        private bool Happens(double probability) => !_isHealed && _random.NextDouble() < probability;

        private Task SleepAsync(double secondsMax) => Task.Delay(TimeSpan.FromSeconds(secondsMax * _random.NextDouble()), stepper.Time);
    }
}
