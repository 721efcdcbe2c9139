using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Simulation.Model;

namespace MiniMilvus.Simulation.World;

/// <summary>Reads the logs beside the server's own readers, and shows everything to the ledgers.</summary>
internal sealed class LogWitness(SimWorld world, SimCluster cluster)
{
    /// <summary>Follows a log from its earliest entry.</summary>
    public async Task FollowAsync(LogLedger ledger, CancellationToken ct)
    {
        while (true)
        {
            await ReadAsync(ledger.Open(LogPosition.Beginning), ledger.Channel, LogPosition.Beginning, _ => true, ct);
            await Task.Delay(TimeSpan.FromMilliseconds(100), cluster.Process.Time, ct);
        }
    }

    /// <summary>Reads short runs at random positions, and sometimes pauses until the tail buffer has passed it.</summary>
    public async Task WanderAsync(LogLedger ledger, CancellationToken ct)
    {
        for (var random = world.Random; ;)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(50, 3000)), cluster.Process.Time, ct);
            if (ledger.Count > 0)
            {
                var (from, left) = (ledger.ResumeAt(random.Next(ledger.Count)), random.Next(1, 60));
                using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(5), cluster.Process.Time);
                using var stopping = ct.Register(stop.Cancel);
                var rest = random.Next(3) == 0 ? TimeSpan.FromMilliseconds(random.Next(500, 2000)) : TimeSpan.Zero;
                await ReadAsync(ledger.Open(from), ledger.Channel, from, _ => left-- > 0, stop.Token, rest);
            }
        }
    }

    /// <summary>
    /// Reads into a cursor while <paramref name="more"/>, with one rest behind the first; ends when the place is truncated or the token
    /// fires.
    /// </summary>
    public async Task ReadAsync(LogLedger.Cursor cursor, PChannel channel, LogPosition from, Func<LogEvent, bool> more,
        CancellationToken ct, TimeSpan rest = default)
    {
        try
        {
            await foreach (var value in cluster.Reader.ReadAsync(channel, from, ct))
            {
                cursor.Take(value);
                if (!more(value))
                {
                    return;
                }

                if (rest > TimeSpan.Zero)
                {
                    await Task.Delay(rest, cluster.Process.Time, ct);
                    rest = TimeSpan.Zero;
                }
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // Read enough.
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Unavailable)
        {
            world.Log.Add($"reader of {channel} from {from}: {e.Message}");
        }
        catch (Exception e)
        {
            world.ReportDamage("T4 a reader is never stopped by what the log holds", $"{channel} from {from}: {e}");
        }
    }
}
