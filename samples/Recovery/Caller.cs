using System.Collections.Concurrent;
using Grpc.Core;
using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>An interval without a successful call, by the trial's clock.</summary>
internal readonly record struct Gap(double Start, double End)
{
    public double Ms => (End - Start) * 1000;

    /// <summary>The part of the gap between two times.</summary>
    public double MsBetween(double from, double to) => Math.Max(0, Math.Min(End, to) - Math.Max(Start, from)) * 1000;

    /// <summary>The longest interval between consecutive successes after <paramref name="since"/>, which counts as the first.</summary>
    public static Gap Longest(IEnumerable<Response> responses, double since)
    {
        double[] ends = [since, .. responses.Where(r => r.IsSuccess && r.End > since).Select(r => r.End).Order()];
        return ends.Zip(ends.Skip(1), (start, end) => new Gap(start, end)).MaxBy(gap => gap.Ms);
    }
}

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

    /// <summary>The calls that end within the next seconds, while <see cref="RunAsync"/> is running.</summary>
    public async Task<LoadResult> ObserveAsync(double seconds, CancellationToken ct)
    {
        var start = clock.Now;
        await Task.Delay(TimeSpan.FromSeconds(seconds), ct);
        return new(new(1 / Pause.TotalSeconds, 0, seconds), start, [.. _responses.Where(r => r.End >= start)]);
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
            catch (Exception e) when (e is RpcException or MilvusException)
            {
                LastError = Runner.Describe(e);
                _responses.Enqueue(new(start, clock.Now, IsSuccess: false));
            }

            await Task.Delay(Pause, ct);
        }
    }
}
