namespace MiniMilvus.EndToEnd;

/// <summary>One deployment for the tests of a class, each of which begins with all of it running.</summary>
public sealed class ThreeLogStores : IAsyncLifetime
{
    private LogStores _deployment = null!;

    public async ValueTask InitializeAsync() => _deployment = await LogStores.StartAsync(stores: 3);

    public async ValueTask DisposeAsync() => await (_deployment?.DisposeAsync() ?? default);

    internal async Task<LogStores> AllRunningAsync()
    {
        await _deployment.StartMissingAsync();
        return _deployment;
    }
}
