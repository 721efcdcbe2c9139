using System.Diagnostics.Metrics;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Runs a <see cref="Verification"/> now and then, at a pace that leaves the disk to others. Damage is logged, each once, and counted in
/// <c>/metrics</c>; nothing is repaired here.
/// </summary>
public sealed class Scrub : IDisposable
{
    /// <summary>It rests after so many bytes, for as long as the pace asks.</summary>
    private const long RestBytes = 1024 * 1024;

    /// <summary>The first round does not wait for the interval, because a start does not verify large columns (Q19).</summary>
    private static readonly TimeSpan s_firstAfterMax = TimeSpan.FromMinutes(1);

    /// <summary>A timer cannot wait for months.</summary>
    private static readonly TimeSpan s_sleepMax = TimeSpan.FromDays(1);

    private readonly Func<Verification> _begin;
    private readonly Func<string, CancellationToken, ValueTask> _report;
    private readonly ScrubOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Meter _meter = new("MiniMilvus.Host");
    private readonly Counter<long> _rounds;
    private readonly Counter<long> _bytes;
    private readonly HashSet<string> _said = new(StringComparer.Ordinal);
    private long _damaged;
    private long _ended;

    /// <param name="report">Told of each damaged object, by its key, in every round that finds it so.</param>
    public Scrub(Func<Verification> begin, Func<string, CancellationToken, ValueTask> report, ScrubOptions options, TimeProvider time,
        ILogger logger)
    {
        (_begin, _report, _options, _time, _logger) = (begin, report, options, time, logger);
        _rounds = _meter.CreateCounter<long>("minimilvus_scrub_rounds", "rounds", "Completed scrub rounds");
        _bytes = _meter.CreateCounter<long>("minimilvus_scrub_bytes", "bytes", "Bytes of blocks and objects that the scrub has read");
        _meter.CreateObservableGauge("minimilvus_scrub_damaged", () => Volatile.Read(ref _damaged), "things",
            "Damaged blocks, objects and records in the latest round");
    }

    /// <summary>Damaged things that the newest round has found.</summary>
    public long Damaged => Volatile.Read(ref _damaged);

    /// <summary>Rounds that came to their end.</summary>
    public long Rounds => Volatile.Read(ref _ended);

    public async Task RunAsync(CancellationToken ct)
    {
        for (var pause = _options.Interval < s_firstAfterMax ? _options.Interval
            : s_firstAfterMax; pause > TimeSpan.Zero; pause = _options.Interval)
        {
            for (var left = pause; left > TimeSpan.Zero; left -= s_sleepMax)
            {
                await Task.Delay(left < s_sleepMax ? left : s_sleepMax, _time, ct);
            }

            try
            {
                await RunOnceAsync(ct);
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                Log.ScrubEndedEarly(_logger, e.Message); // whatever it was, it is no reason to serve nobody
            }
        }
    }

    public void Dispose() => _meter.Dispose();

    private async Task RunOnceAsync(CancellationToken ct)
    {
        var verification = _begin();
        var (damaged, unrested) = (new HashSet<string>(StringComparer.Ordinal), 0L);
        await foreach (var found in verification.RunAsync(ct))
        {
            if (found.Problem is { } problem && damaged.Add(problem))
            {
                if (_said.Add(problem))
                {
                    Log.Damaged(_logger, problem);
                }

                await (found.Key is { } key ? _report(key, ct) : default);
            }

            _bytes.Add(found.Bytes);
            unrested += found.Bytes;
            if (unrested >= RestBytes && _options.BytesPerSecond > 0)
            {
                await Task.Delay(TimeSpan.FromSeconds((double)unrested / _options.BytesPerSecond), _time, ct);
                unrested = 0;
            }
        }

        Volatile.Write(ref _damaged, damaged.Count);
        _said.IntersectWith(damaged);
        _rounds.Add(1);
        Interlocked.Increment(ref _ended);
        Log.Scrubbed(_logger, verification.Blocks, verification.Objects, damaged.Count);
    }
}
