using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests;

/// <summary>The election of a coordinator.</summary>
public sealed class CandidateTests : IDisposable
{
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(30);
    private readonly ManualTime _time = new();

    /// <summary>Its clock stands still, so leases never expire.</summary>
    private readonly MemoryMetaStore _meta = new(new ManualTime());

    public void Dispose() => _meta.Dispose();

    [Fact]
    public async Task Standby_learns_of_a_released_lease_without_polling()
    {
        var candidate = new Candidate(s_timeToLive, isAlone: false, _time);
        var owner = await candidate.AcquireAsync(_meta, _ => { }, default);
        var vacant = candidate.WhenVacantAsync(_meta, default);
        Assert.False(vacant.IsCompleted);

        await owner.DisposeAsync();

        await vacant.WaitAsync(s_deadline);
    }

    [Fact]
    public async Task Restarted_coordinator_replaces_its_own_mark_but_no_other()
    {
        var candidate = new Candidate(s_timeToLive, isAlone: true, _time);
        await using var old = await candidate.AcquireAsync(_meta, _ => { }, default);

        await using var next = await candidate.AcquireAsync(_meta, _ => { }, default);

        Assert.True(next.Claim.Expected > old.Claim.Expected);
        await _meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.CoordinatorOwner, "elsewhere/1/2"u8.ToArray())], default);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => candidate.AcquireAsync(_meta, _ => { }, default));
        Assert.Equal(ErrorKind.Conflict, error.Kind);
    }

    [Fact]
    public async Task Coordinator_that_lost_its_lease_stops_at_once_and_takes_a_longer_one()
    {
        var candidate = new Candidate(s_timeToLive, isAlone: true, _time);
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var first = await candidate.AcquireAsync(_meta, _ => lost.SetResult(), default);

        await _meta.DeleteAsync([CatalogKeys.CoordinatorOwner], default);

        await lost.Task.WaitAsync(s_deadline);
        Assert.False(first.IsHeld);
        await using var second = await candidate.AcquireAsync(_meta, _ => { }, default);
        Assert.Equal(6, SecondsHeld(second));
    }

    [Theory]
    [InlineData(false, false, 10)]
    [InlineData(true, false, 3)]
    [InlineData(true, true, 10)]
    public async Task Lease_is_short_only_with_a_standby_and_without_an_explicit_setting(bool hasStandby, bool isSet, int seconds)
    {
        var options = new HostOptions
        {
            Coordinator = new() { EnableActiveStandby = hasStandby },
            Given = isSet ? ["options.Etcd.SessionTimeToLive"] : [],
        };

        await using var lease = await Candidate.OfProcess(options, _time).AcquireAsync(_meta, _ => { }, default);

        Assert.Equal(seconds, SecondsHeld(lease));
    }

    /// <summary>Moves only the wall clock, so that the lease is not renewed.</summary>
    private int SecondsHeld(OwnerLease lease) => Enumerable.Range(1, 60).First(seconds =>
    {
        _time.WallStep = TimeSpan.FromSeconds(seconds);
        return !lease.IsHeld;
    });
}
