using System.Text;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Links;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Ownership;

/// <summary>
/// Replaces a leader that holds its lease in etcd but is cut off from peers that the cluster needs. The leader cannot tell whether these
/// peers are dead, so a standby is the witness:
/// <list type="number">
/// <item>The leader lists the peers under a key in etcd.</item>
/// <item>A standby that reaches the bucket and one of the peers deletes the key.</item>
/// <item>The leader stops and releases its lease. The standby never takes a lease that is still valid (T8).</item>
/// </list>
/// </summary>
internal sealed class Succession(TimeProvider time)
{
    /// <summary>Holds one line per peer: its role, a space and its address.</summary>
    public const string Key = "session/succession";

    /// <summary>A peer that has just recovered must have time to answer the leader too, so the standby probes it repeatedly.</summary>
    private const int Confirmations = 4;

    private readonly Probation _probation = new(time);

    /// <summary>Runs on the leader. Throws Unavailable when it must resign.</summary>
    public async Task LeadAsync(IMetaStore meta, long lease, Func<IReadOnlyList<Peer>> missing, CancellationToken ct)
    {
        for (var published = ""; ;)
        {
            await Task.Delay(Link.Tick / 2, time, ct);
            var peers = missing();
            var text = string.Join('\n', peers.Select(p => $"{p.Role} {p.Address}"));
            try
            {
                if (text != published)
                {
                    published = null; // A write that fails may still have happened (W14).
                    var put = new MetaOperation.Put(Key, Encoding.UTF8.GetBytes(text), lease);
                    await meta.TransactAsync([], [peers.Count > 0 ? put : new MetaOperation.Delete(Key)], ct);
                    published = text;
                }

                if (peers.Count == 0 || await meta.GetAsync(Key, ct) is not null)
                {
                    continue;
                }
            }
            catch (MiniMilvusException)
            {
                continue; // The lease's own renewal detects and reports an outage of etcd.
            }

            _probation.Begin();
            throw MiniMilvusException.Unavailable($"resigning in favor of a standby: no connection with {string.Join(", ", peers)}");
        }
    }

    /// <summary>Runs on a standby until cancelled.</summary>
    /// <param name="probe">Throws if the peer does not answer.</param>
    public async Task StandByAsync(IMetaStore meta, Func<Peer, CancellationToken, Task> probe, CancellationToken ct)
    {
        for (var confirmed = 0; !ct.IsCancellationRequested;)
        {
            using var timeout = new CancellationTokenSource(Link.Tick + LinkMonitor.ProbeTimeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
            try
            {
                await Task.Delay(Link.Tick, time, ct);
                var request = await meta.GetAsync(Key, either.Token);
                confirmed = request is not null && await CanDoBetterAsync(request, probe, either.Token) ? confirmed + 1 : 0;
                if (confirmed >= Confirmations && _probation.IsOver)
                {
                    await meta.TransactAsync([new MetaCompare.ModRevision(Key, request!.ModRevision)], [new MetaOperation.Delete(Key)], ct);
                }
            }
            catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
            {
                confirmed = 0; // Without etcd or the bucket, this standby is no better than the leader.
            }
        }
    }

    private static async Task<bool> CanDoBetterAsync(MetaEntry request, Func<Peer, CancellationToken, Task> probe, CancellationToken ct)
    {
        await probe(Peer.Bucket, ct);
        var peers = Encoding.UTF8.GetString(request.Value.Span).Split('\n').Select(line => line.Split(' '));
        for (var pending = peers.Select(words => AnswersAsync(new Peer(words[0], words[^1]))).ToList(); pending.Count > 0;)
        {
            var first = await Task.WhenAny(pending).WaitAsync(ct);
            if (await first)
            {
                return true;
            }

            pending.Remove(first);
        }

        return false;

        async Task<bool> AnswersAsync(Peer peer)
        {
            try
            {
                await (peer == Peer.Bucket ? Task.CompletedTask : probe(peer, ct));
                return true;
            }
            catch (MiniMilvusException)
            {
                return false;
            }
        }
    }
}
