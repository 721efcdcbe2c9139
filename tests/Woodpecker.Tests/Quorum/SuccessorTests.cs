using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>When an open segment is better followed by another. Nothing is ever appended to it here.</summary>
public sealed class SuccessorTests
{
    private static readonly TimeSpan s_looks = 16 * new WoodpeckerOptions().StoreLookInterval;
    private readonly ManualTime _time = new();
    private readonly Machines _stores = new();

    /// <summary>
    /// Stores of other zones take no segment: the next one would be given the same store that is gone, and end at once like this one.
    /// </summary>
    [Theory]
    [InlineData]
    [InlineData("here")]
    public async Task Segment_with_a_lost_store_looks_for_a_whole_set_more_and_more_rarely(params string[] zones)
    {
        _stores["c"] = new("here", IsUp: false, MiniMilvusException.Corrupted("its disk is gone"));
        if (zones.Length > 0)
        {
            (_stores["d"], _stores["e"]) = (new("there"), new("there"));
        }

        await using var writer = await CreateAsync(Health(), new WoodpeckerOptions { Zones = zones });
        await PassAsync(TimeSpan.FromMinutes(10));
        Assert.Equal(96, _stores.Looks); // every second up to 60 s, at 62, 66 and 74 s, and then every 16 s
        Assert.False(writer.RolloverRequested.IsCompleted);

        _stores["c"] = new("here");
        await PassAsync(2 * s_looks, writer.RolloverRequested);
        Assert.True(writer.RolloverRequested.IsCompleted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Idle_segment_wants_a_successor_if_a_store_is_gone_or_drains_and_another_is_there(bool isGone)
    {
        await using var writer = await CreateAsync(Health());
        _stores["c"] = new("here", IsUp: false, isGone ? MiniMilvusException.Unavailable("it is gone") : null);
        await PassAsync(TimeSpan.FromMinutes(10));
        Assert.False(writer.RolloverRequested.IsCompleted);

        _stores["d"] = new("here");
        await PassAsync(2 * s_looks, writer.RolloverRequested);
        Assert.True(writer.RolloverRequested.IsCompleted);
    }

    /// <summary>Who begins a segment with it loses it again, and so on every half minute.</summary>
    [Fact]
    public async Task Store_that_has_a_session_and_cannot_be_reached_is_no_part_of_a_whole_set()
    {
        _stores["c"] = new("here", IsUp: true, MiniMilvusException.Corrupted("it is lost to the segment"));
        await using var writer = await CreateAsync(Health());
        _stores["c"] = new("here", IsUp: true, MiniMilvusException.Unavailable("no route to it"));
        await PassAsync(TimeSpan.FromMinutes(10));
        Assert.False(writer.RolloverRequested.IsCompleted);
    }

    /// <summary>Its writer would fail, and with it the searches that an idle log serves.</summary>
    [Fact]
    public async Task Segment_that_too_few_stores_could_end_goes_on()
    {
        await using var writer = await CreateAsync(Health());
        (_stores["d"], _stores["e"]) = (new("here"), new("here"));
        _stores["b"] = _stores["c"] = new("here", IsUp: false, MiniMilvusException.Unavailable("it is gone"));
        await PassAsync(TimeSpan.FromMinutes(1));
        Assert.False(writer.RolloverRequested.IsCompleted);

        _stores["b"] = new("here");
        await PassAsync(TimeSpan.FromMinutes(1), writer.RolloverRequested); // for a while it counts as silent
        Assert.True(writer.RolloverRequested.IsCompleted);
    }

    [Fact]
    public async Task Idle_logs_of_a_process_share_a_look_every_sixteen_seconds()
    {
        const int Logs = 20;
        var (health, writers) = (Health(), new List<QuorumSegmentWriter>());
        for (var i = 0; i < Logs; i++)
        {
            writers.Add(await CreateAsync(health, log: $"log-{i}"));
            await PassAsync(TimeSpan.FromSeconds(1));
        }

        _stores.Looks = 0;
        await PassAsync(100 * s_looks);
        Assert.InRange(_stores.Looks, 90, 101);
        foreach (var writer in writers)
        {
            await writer.DisposeAsync();
        }
    }

    private StoreHealth Health() => new(_stores, new WoodpeckerOptions(), _time);

    private ValueTask<QuorumSegmentWriter> CreateAsync(StoreHealth health, WoodpeckerOptions? options = null, string log = "log") =>
        QuorumSegmentWriter.CreateAsync(
            ReplicaSet.Of(2, ["a", "b", "c"]), new ReplicaId(log, 0), new Term(1), health, options ?? new WoodpeckerOptions(), _time);

    /// <summary>Lets time pass, so much or until something has happened: a segment that wants a successor looks no more.</summary>
    private async Task PassAsync(TimeSpan all, Task? happens = null)
    {
        happens ??= new TaskCompletionSource().Task;
        for (var (passed, step) = (TimeSpan.Zero, TimeSpan.FromSeconds(1)); passed < all && !happens.IsCompleted; passed += step)
        {
            await await Task.WhenAny(happens, _time.DueWithinAsync(TimeSpan.FromMinutes(1)));
            _time.Advance(step);
        }
    }

    /// <param name="IsUp">What its session says.</param>
    /// <param name="Failure">How each call of it ends; null: well.</param>
    private sealed record Machine(string Zone, bool IsUp = true, Exception? Failure = null);

    private sealed class Machines : ILogStores
    {
        private readonly SortedDictionary<string, Machine> _all = new() { ["a"] = new("here"), ["b"] = new("here"), ["c"] = new("here") };

        public int Looks { get; set; }

        public Machine this[string id]
        {
            get => _all[id];
            set => _all[id] = value;
        }

        public ValueTask<IReadOnlyList<LogStoreInfo>> ListAsync(CancellationToken ct)
        {
            Looks++;
            return new([.. _all.Select(m => new LogStoreInfo(m.Key, m.Value.Zone, m.Value.IsUp))]);
        }

        public ILogStore Connect(string id) => new Store(this, id);
    }

    private sealed class Store(Machines machines, string id) : ILogStore
    {
        public ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
            machines[id].Failure is { } failure ? ValueTask.FromException(failure) : default;

        public ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct) =>
            machines[id].Failure is { } failure ? ValueTask.FromException<ReplicaBytes>(failure) : default;

        public ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct) => throw new NotSupportedException();
    }
}
