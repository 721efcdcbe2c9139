using System.Collections.Concurrent;
using Grpc.Core;
using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>
/// Makes one call after another. Unlike an open loop, it shows a single call that hangs on a frozen node as a gap, and it sends no backlog
/// that would slow down the recovery.
/// </summary>
internal sealed class Caller(Clock clock, Func<CancellationToken, Task> call)
{
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private readonly ConcurrentQueue<Response> _responses = new();

    public IReadOnlyCollection<Response> Responses => _responses;

    public string LastError { get; private set; } = "none";

    /// <summary>The pause after each call.</summary>
    public TimeSpan Interval { get; init; } = Pause;

    /// <summary>One inserts rows. The other reads the last acknowledged row, and reports a stale read as a violation.</summary>
    public static Caller[] WriterAndReader(Trial trial, TestCollection collection, TimeSpan interval)
    {
        long lastKey = 0;
        return [new(trial.Clock, InsertAsync) { Interval = interval }, new(trial.Clock, ReadAsync) { Interval = interval }];

        async Task InsertAsync(CancellationToken ct) => Volatile.Write(ref lastKey, (await collection.InsertAsync(1, ct)).Key);

        async Task ReadAsync(CancellationToken ct)
        {
            var key = Volatile.Read(ref lastKey);
            if (!await collection.FindsAsync(key, ConsistencyLevel.Strong, 0, ct))
            {
                trial.Violation($"a Strong read missed the acknowledged row {key}");
            }
        }
    }

    /// <summary>Runs the callers for as long as <paramref name="faults"/> takes.</summary>
    public static async Task RunDuringAsync(Caller[] callers, Func<Task> faults, CancellationToken ct)
    {
        using var finish = new CancellationTokenSource();
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var calling = Task.WhenAll(callers.Select(caller => caller.RunAsync(finish.Token, abort.Token)));
        try
        {
            await faults();
            await finish.CancelAsync();
            await calling;
        }
        finally
        {
            await abort.CancelAsync();
            await calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>Waits until a new call of each caller has succeeded. Returns the callers that had none within the time limit.</summary>
    public static async Task<Caller[]> FindStalledAsync(Caller[] callers, Clock clock, double secondsMax, CancellationToken ct)
    {
        for (var began = clock.Now; callers.Length > 0 && clock.Now - began <= secondsMax;)
        {
            await Task.Delay(Pause * 5, ct);
            callers = Array.FindAll(callers, caller => !caller.Responses.Any(r => r.IsSuccess && r.Start >= began));
        }

        return callers;
    }

    /// <summary>The calls that end within the next seconds, while <see cref="RunAsync"/> is running.</summary>
    public async Task<LoadResult> ObserveAsync(double seconds, CancellationToken ct)
    {
        var start = clock.Now;
        await Task.Delay(TimeSpan.FromSeconds(seconds), ct);
        return new(new(1 / Interval.TotalSeconds, 0, seconds), start, [.. _responses.Where(r => r.End >= start)]);
    }

    /// <summary>Runs until <paramref name="stop"/> is canceled, and finishes the call in progress.</summary>
    public async Task RunAsync(CancellationToken stop, CancellationToken ct)
    {
        while (!stop.IsCancellationRequested)
        {
            var start = clock.Now;
            try
            {
                await call(ct);
                _responses.Enqueue(new(start, clock.Now, IsSuccess: true));
            }
            catch (Exception e) when (e is RpcException or MilvusException or ObjectDisposedException) // The last: after a reconnect.
            {
                LastError = Runner.Describe(e);
                _responses.Enqueue(new(start, clock.Now, IsSuccess: false));
            }

            await Task.Delay(Interval, ct);
        }
    }
}
