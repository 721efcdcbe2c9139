using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Server;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Simulates a server process that can be killed and restarts.</summary>
internal sealed class FakeServer : IDatabaseServer
{
    private const int FirstProcess = 4711;
    private readonly AsyncSignal _changed = new();
    private ServerState _state = new("127.0.0.1:19530", "", FirstProcess, IsUp: true, null, null);

    public ServerState State
    {
        get => Volatile.Read(ref _state);
        set
        {
            Volatile.Write(ref _state, value);
            _changed.Pulse();
        }
    }

    public Task Changed => _changed.Next;

    public long PassagesLostPerKill { get; set; }

    public long LostPassages => PassagesLostPerKill * ((State.ProcessId ?? FirstProcess) - FirstProcess);

    /// <summary>The restart waits for this task.</summary>
    public Task Restart { get; set; } = Task.CompletedTask;

    public Task KillAsync(CancellationToken ct)
    {
        State = State with { IsUp = false };
        _ = StartAgainAsync();
        return Task.CompletedTask;
    }

    private async Task StartAgainAsync()
    {
        await Restart;
        State = State with { IsUp = true, ProcessId = State.ProcessId + 1 };
    }
}
