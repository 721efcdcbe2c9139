using System.Collections.Concurrent;

namespace MiniMilvus.Experiments;

/// <param name="WarmUpSeconds">A lead-in that fills the queues and is not reported. It does not replace a <see cref="WarmUp"/>.</param>
/// <param name="Seconds">The measured period.</param>
internal sealed record Schedule(double PerSecond, double WarmUpSeconds, double Seconds)
{
    /// <summary>Ends the load early, at the time that it returns, or at once if it fails.</summary>
    public Task<double>? End { get; init; }
}

/// <param name="Index">Counts all requests from 0, including those of the warm-up.</param>
/// <param name="Start">When the request was due. Measure its latency from here.</param>
internal readonly record struct Request(long Index, double Start, bool IsWarmUp);

internal readonly record struct Response(double Start, double End, bool IsSuccess)
{
    public double LatencyMs => (End - Start) * 1000;
}

/// <param name="Start">When the measured period began.</param>
internal sealed record LoadResult(Schedule Schedule, double Start, IReadOnlyList<Response> Responses)
{
    /// <summary>The requests that the generator sent more than <see cref="OpenLoop.LateSeconds"/> late through its own fault.</summary>
    public int Late { get; init; }

    /// <summary>The requests of the lead-in that succeeded after <see cref="Start"/>.</summary>
    public int CarriedOver { get; init; }

    /// <summary>
    /// Successes per second from <see cref="Start"/> until the period has ended and the last response has arrived. A backlog of the
    /// lead-in that drains in that time counts too, but cannot raise the result above the offered rate.
    /// </summary>
    public double AchievedPerSecond
    {
        get
        {
            if (Responses.Count == 0)
            {
                return 0;
            }

            var seconds = Math.Max(Schedule.Seconds, Responses.Max(r => r.End) - Start);
            return Math.Min(Schedule.PerSecond, (CarriedOver + Responses.Count(r => r.IsSuccess)) / seconds);
        }
    }

    /// <summary>The margin allows for a bucket, which acknowledges in bursts.</summary>
    public bool IsSaturated => AchievedPerSecond < 0.8 * Schedule.PerSecond;
}

/// <summary>
/// Sends requests on a schedule, whether or not earlier ones have been answered, and times each from when it was due. A client that waits
/// for each response would send one request into a one-second stall and omit all the others that were due: coordinated omission.
/// </summary>
internal sealed class OpenLoop(Clock clock, int seed)
{
    /// <summary>Bounds memory under overload. A request that waits for a free slot is still timed from when it was due.</summary>
    public const int InFlightMax = 4096;

    public const double LateSeconds = 0.01;

    /// <summary>Waking up this late is the timer's error, not the server's, and is not counted.</summary>
    private const double TimerError = 0.002;

    /// <summary>This long after the end, unsent requests are abandoned if there are more than can be in flight.</summary>
    private const double Overrun = 1;

    /// <param name="send">Returns whether the request succeeded. An exception ends the load and is rethrown.</param>
    public async Task<LoadResult> RunAsync(Schedule schedule, Func<Request, Task<bool>> send, CancellationToken ct)
    {
        var random = new Random(seed);
        var responses = new ConcurrentQueue<Response>();
        var pending = new List<Task>();
        var warmUps = (long)Math.Round(schedule.PerSecond * schedule.WarmUpSeconds);
        var total = warmUps + (long)Math.Round(schedule.PerSecond * schedule.Seconds);
        var begin = clock.Now;
        var start = begin + schedule.WarmUpSeconds;
        var end = start + schedule.Seconds;
        var carriedOver = 0;
        var (inFlight, hasFailed, late, blockedUntil) = (0, false, 0, begin);
        await clock.RunAsync(async () =>
        {
            try
            {
                for (long i = 0; i < total && !IsOverrun(i, total, end) && !Volatile.Read(ref hasFailed) && !HasEnded(i); i++)
                {
                    // A random moment within each slot keeps the requests out of phase with the server's timers.
                    var due = begin + ((i + random.NextDouble()) / schedule.PerSecond);
                    await clock.SleepUntilAsync(due, ct);
                    while (Volatile.Read(ref inFlight) >= InFlightMax)
                    {
                        await clock.SleepUntilAsync(clock.Now + 0.001, ct);
                        blockedUntil = clock.Now;
                    }

                    late += i >= warmUps && due >= blockedUntil && clock.Now > due + LateSeconds ? 1 : 0;

                    ct.ThrowIfCancellationRequested();

                    // Far beyond the capacity, the warm-up's requests alone would fill the whole run.
                    var isWarmUp = i < warmUps && !IsOverrun(i, warmUps, start);
                    pending.Add(SendAsync(new(i, Math.Min(clock.Now, due + TimerError), isWarmUp)));
                }
            }
            finally
            {
                await Task.WhenAll(pending);
            }
        });
        var measured = schedule.End is null ? schedule : schedule with { Seconds = responses.Count / schedule.PerSecond };
        return new(measured, start, [.. responses.OrderBy(r => r.Start)]) { Late = late, CarriedOver = carriedOver };

        bool HasEnded(long sent) =>
            schedule.End is { IsCompleted: true } at && (!at.IsCompletedSuccessfully || begin + (sent / schedule.PerSecond) > at.Result);

        bool IsOverrun(long sent, long planned, double time) => planned - sent > InFlightMax && clock.Now >= time + Overrun;

        async Task SendAsync(Request request)
        {
            Interlocked.Increment(ref inFlight);
            try
            {
                var isSuccess = await send(request);
                if (!request.IsWarmUp)
                {
                    responses.Enqueue(new(request.Start, clock.Now, isSuccess));
                }
                else if (isSuccess && clock.Now > start)
                {
                    Interlocked.Increment(ref carriedOver);
                }
            }
            catch
            {
                Volatile.Write(ref hasFailed, true);
                throw;
            }
            finally
            {
                Interlocked.Decrement(ref inFlight);
            }
        }
    }
}
