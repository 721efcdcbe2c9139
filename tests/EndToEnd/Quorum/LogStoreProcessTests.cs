namespace MiniMilvus.EndToEnd;

/// <summary>Writers of a log at three log stores, all of them real processes that are killed and stopped (W1 to W6, W13).</summary>
public sealed class LogStoreProcessTests : IAsyncLifetime
{
    private static readonly TimeSpan s_pastTheLease = TimeSpan.FromSeconds(4);
    private readonly Random _random = new(20);
    private LogStores _stores = null!;

    private static int Kills => Tools.IsLong ? 20 : 2;

    private string[] Place => ["stores", _stores.Coordinator, Path.Combine(_stores.Folder.Path, "finished")];

    public async ValueTask InitializeAsync() => _stores = await LogStores.StartWithoutServerAsync(stores: 3);

    public async ValueTask DisposeAsync() => await _stores.DisposeAsync();

    [Fact]
    public async Task Kills_and_stops_of_writers_and_stores_lose_nothing_and_double_nothing()
    {
        var acked = new List<ProcessEntry>();
        for (var term = 1; term <= Kills; term++)
        {
            acked.AddRange(await KillAsync(term));
        }

        acked.AddRange(await StopPastATakeoverAndALeaseAsync(Kills + 1));
        await LogProcess.RequireAllAsync(Place, Kills + 3, acked);
    }

    /// <summary>A store in the middle of the appends, then the writer.</summary>
    private async Task<IEnumerable<ProcessEntry>> KillAsync(int term)
    {
        await using var writer = LogProcess.Start("write", term, Place);
        await writer.UntilAckedAsync(_random.Next(1, 60));
        await _stores.KillStoreAsync(term % 3);
        await writer.UntilAckedAsync(writer.Acked.Count + _random.Next(1, 60)); // two of three go on
        await writer.KillAsync();
        await _stores.StartStoreAsync(term % 3);
        return writer.Acked;
    }

    private async Task<IEnumerable<ProcessEntry>> StopPastATakeoverAndALeaseAsync(int term)
    {
        await using var older = LogProcess.Start("write", term, Place);
        await older.UntilAckedAsync(20);
        await older.StopAsync();
        _stores.Store(0).Pause();
        await using var newer = LogProcess.Start("write", term + 1, Place);
        await newer.UntilAckedAsync(20); // the stopped store answers neither the fence nor an append
        await older.GoOnAsync();
        await older.UntilEndedAsync();
        Assert.True(older.Ended is "Fenced" or "OutcomeUnknown", older.Text()); // Its calls may time out while it is stopped.
        Assert.All(older.Acked, a => Assert.True(
            a.Place.CompareTo(newer.Opened) < 0, $"{a} was acked at or behind the place {newer.Opened} where the newer one began"));

        await Task.Delay(s_pastTheLease);
        _stores.Store(0).Resume();
        await newer.UntilAckedAsync(newer.Acked.Count + 50);
        await newer.KillAsync();
        return [.. older.Acked, .. newer.Acked];
    }
}
