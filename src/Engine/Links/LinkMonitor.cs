using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Engine.Links;

/// <summary>
/// Measures how long each peer has been silent. Silence is counted in ticks, so a process that was itself stalled accuses no peer. Probes
/// overlap, and a late answer still counts: a slow peer stays up, and a repair is noticed without waiting for a timeout.
/// </summary>
/// <param name="probe">Throws if the peer does not answer.</param>
internal sealed class LinkMonitor(Func<Peer, CancellationToken, Task> probe, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(6);

    private readonly Lock _lock = new();
    private readonly List<Task> _probes = [];
    private Dictionary<Peer, (Link Link, string? Error)> _links = [];

    public List<Link> Links
    {
        get
        {
            lock (_lock)
            {
                return [.. _links.Values.Select(l => l.Link)];
            }
        }
    }

    /// <summary>Runs until cancelled.</summary>
    /// <param name="peers">Called on every tick.</param>
    /// <param name="everyTick">A peer that is probed even if it has just answered.</param>
    public async Task RunAsync(Func<IEnumerable<Peer>> peers, Peer everyTick, CancellationToken ct)
    {
        while (true)
        {
            Advance([everyTick, .. peers()]);
            _probes.RemoveAll(p => p.IsCompletedSuccessfully);
            await (_probes.Find(p => p.IsFaulted) ?? Task.CompletedTask);
            _probes.AddRange(Links.Where(l => l.Silence >= Link.ProbeAfter || l.To == everyTick).Select(l => ProbeAsync(l.To, ct)));
            await Task.Delay(Link.Tick, time, ct);
        }
    }

    private void Advance(List<Peer> peers)
    {
        lock (_lock)
        {
            var next = new Dictionary<Peer, (Link Link, string? Error)>();
            foreach (var peer in peers)
            {
                var (before, error) = _links.GetValueOrDefault(peer, (new Link(peer, Link.ProbeAfter - 1), null));
                next[peer] = (before with { Silence = before.Silence + 1 }, error);
                if (next[peer].Link.IsBroken && !before.IsBroken)
                {
                    Log.LinkBroken(logger, peer, error ?? "no answer");
                }
            }

            _links = next;
        }
    }

    private async Task ProbeAsync(Peer peer, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(ProbeTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        string? error = null;
        try
        {
            await probe(peer, either.Token);
        }
        catch (Exception e) when (e is MiniMilvusException || either.IsCancellationRequested)
        {
            error = e is MiniMilvusException ? e.Message : "no answer";
        }

        lock (_lock)
        {
            if (_links.TryGetValue(peer, out var known))
            {
                _links[peer] = (error is null ? new Link(peer, 0) : known.Link, error);
                if (error is null && known.Link.IsBroken)
                {
                    Log.LinkRepaired(logger, peer);
                }
            }
        }
    }
}
