using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>A second coordinator on a folder, which waits for the end of the first.</summary>
internal sealed class Standby : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<ServerProcess> _ready;

    public Standby(DataFolder folder)
    {
        var port = ReservedPorts.Take();
        Address = $"127.0.0.1:{port}";
        _ready = ServerProcess.StartAsync(
            [ServerProcess.Runner, ServerProcess.Executable, "run", "--data", folder.Data, "--roles", "coordinator",
                "--grpc-port", $"{port}", "--http-port", "0", "--coordinator.enableActiveStandby", "true", .. ServerProcess.SlowFailover],
            _stop.Token);
    }

    /// <summary>HOST:PORT, where nobody listens before it is the coordinator.</summary>
    public string Address { get; }

    public bool IsActive => _ready.IsCompleted;

    public Task TakesOverAsync() => _ready;

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        await _ready.ContinueWith(static _ => { }, TaskScheduler.Default);
        if (_ready.IsCompletedSuccessfully)
        {
            await (await _ready).DisposeAsync();
        }

        _stop.Dispose();
    }
}
