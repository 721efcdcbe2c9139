using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Links;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>D2: a bucket that went back in time accepts no write, and garbage collection is not mistaken for that.</summary>
public sealed class RollbackGuardTests
{
    private const string Segment = "logs/p/00000000/0000000", NextSegment = "logs/p/00000001/0000000", Journal = "meta/00000000000";
    private readonly MemoryObjectStore _bucket = new();
    private readonly InterceptedObjects _connection;
    private readonly RollbackGuard _guard;
    private Exception? _stopped;

    public RollbackGuardTests() => _guard = new(_connection = new(_bucket), new ManualTime(), reason => _stopped = reason);

    [Theory]
    [InlineData(Segment, Segment)]
    [InlineData(Journal, Journal)]
    [InlineData(Journal, Segment)]
    public async Task Restore_between_a_lookup_and_its_put_stops_the_next_put(string before, string after)
    {
        await PutAsync($"{before}1", $"{before}2");
        var held = _connection.Hold("put");
        var inFlight = PutAsync($"{after}3");
        await _bucket.DeleteAsync($"{before}2", default);
        held.Resume();
        await inFlight;

        await Assert.ThrowsAsync<MiniMilvusException>(() => PutAsync($"{after}4"));

        Assert.Contains($"'{before}2' was stored and is gone", _stopped?.Message, StringComparison.Ordinal);
        var kept = await _bucket.ListAsync("", default).Select(o => o.Key).OrderBy(k => k[^1]).ToListAsync();
        Assert.Equal([$"{before}1", $"{after}3"], kept);
    }

    [Fact]
    public async Task Own_delete_during_a_lookup_is_no_restore()
    {
        await PutAsync($"{Journal}1", $"{Journal}2");
        var deleted = new TaskCompletionSource();
        _connection.Intercept = async request =>
        {
            await deleted.Task;
            await request.ApplyAsync();
        };
        var inFlight = PutAsync($"{Journal}3");
        _connection.Intercept = request => request.ApplyAsync();
        await _guard.DeleteAsync($"{Journal}1", default);
        deleted.SetResult();

        await inFlight;
        Assert.Null(_stopped);
    }

    [Fact]
    public async Task Segment_that_another_process_collects_is_no_restore()
    {
        await PutAsync($"{Segment}0", $"{NextSegment}0");
        await _bucket.DeleteAsync($"{Segment}0", default);

        await PutAsync($"{NextSegment}1");
        Assert.Null(_stopped);
    }

    [Theory, InlineData(1), InlineData(2)]
    public async Task One_false_absence_is_no_restore(int number)
    {
        await PutAsync($"{Journal}1", $"{Journal}2");
        var (key, lookups) = ($"{Journal}{number}", 0);
        _connection.Intercept = async request =>
        {
            await (request.Key == key && ++lookups == 1 ? _bucket.DeleteAsync(key, default) : default);
            await request.ApplyAsync();
            await _bucket.PutAsync(key, default, PutCondition.Always, default);
        };

        await PutAsync($"{Journal}3");
        Assert.Null(_stopped);
    }

    private async Task PutAsync(params string[] keys)
    {
        foreach (var key in keys)
        {
            await _guard.PutAsync(key, default, PutCondition.Always, default);
        }
    }
}
