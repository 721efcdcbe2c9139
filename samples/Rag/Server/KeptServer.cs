using System.Globalization;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Rag.Server;

/// <summary>Supervises a child server process, and restarts it on the same ports and data whenever it exits.</summary>
internal sealed class KeptServer : IDatabaseServer, IAsyncDisposable
{
    /// <summary>Crashes in quick succession after which the server is no longer restarted.</summary>
    private const int FailuresMax = 3;
    private static readonly TimeSpan SteadyTime = TimeSpan.FromSeconds(30);

    private readonly string _folder;
    private readonly bool _isOwnerOnly;
    private readonly CancellationTokenSource _stop = new();
    private readonly AsyncSignal _changed = new();
    private readonly Task _keeping;
    private ServerProcess _process;
    private ServerState _state;
    private volatile bool _isKilled;

    private KeptServer(string folder, bool isOwnerOnly, ServerProcess process)
    {
        (_folder, _isOwnerOnly, _process, _state) = (folder, isOwnerOnly, process, Up(process));
        _keeping = KeepAsync();
    }

    public ServerState State => Volatile.Read(ref _state);

    public Task Changed => _changed.Next;

    public static async Task<KeptServer> StartAsync(string folder, ServerPorts ports, CancellationToken ct) =>
        new(folder, ports.IsOwnerOnly, await ServerProcess.StartAsync(folder, ports.Grpc, ports.Http, ct, ports.IsOwnerOnly));

    public async Task KillAsync(CancellationToken ct)
    {
        if (!State.IsUp)
        {
            throw new InvalidOperationException("The server is already down.");
        }
        var down = Changed;
        _isKilled = true;
        _process.Kill();
        await down.WaitAsync(ct);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _keeping;
        _stop.Dispose();
    }

    private static int PortOf(string address) => int.Parse(address.AsSpan(address.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);

    private static ServerState Up(ServerProcess process) =>
        new(process.GrpcAddress, process.HttpAddress, process.Id, IsUp: true, null, null);

    private async Task KeepAsync()
    {
        var failures = 0;
        while (true)
        {
            var started = TimeProvider.System.GetTimestamp();
            try
            {
                await _process.EndedAsync(_stop.Token);
            }
            catch (OperationCanceledException)
            {
                await _process.DisposeAsync();
                return;
            }
            var lastError = _process.LastError;
            await _process.DisposeAsync();
            failures = _isKilled || TimeProvider.System.GetElapsedTime(started) > SteadyTime ? 0 : failures + 1;
            _isKilled = false;
            Set(State with { IsUp = false });
            if (failures >= FailuresMax)
            {
                GiveUp($"The server exited {failures} times in a row: {lastError}");
                return;
            }
            try
            {
                _process = await RestartAsync();
                Set(Up(_process));
            }
            catch (Exception e) when (e is InvalidOperationException or TimeoutException or IOException)
            {
                GiveUp(e.Message);
                return;
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private async Task<ServerProcess> RestartAsync()
    {
        try
        {
            return await ServerProcess.StartAsync(_folder, PortOf(State.Address), PortOf(State.HttpAddress), _stop.Token, _isOwnerOnly);
        }
        catch (InvalidOperationException)
        {
            // The HTTP port is ephemeral, so another process may have taken it. Any other failure recurs and is reported.
            return await ServerProcess.StartAsync(_folder, PortOf(State.Address), httpPort: 0, _stop.Token, _isOwnerOnly);
        }
    }

    private void GiveUp(string problem) => Set(State with { Problem = problem, KillRefusal = problem });

    private void Set(ServerState state)
    {
        Volatile.Write(ref _state, state);
        _changed.Pulse();
    }
}
