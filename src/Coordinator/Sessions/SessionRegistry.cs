using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Sessions;

/// <summary>The sessions of the live nodes, in memory and in the metadata store.</summary>
internal sealed class SessionRegistry(IMetaStore meta, ClusterHistory history)
{
    private readonly AsyncGate _gate = new();
    private readonly ConcurrentDictionary<long, NodeSession> _sessions = [];

    /// <summary>The revision of each stored record. It is missing if the outcome of the last write is unknown.</summary>
    private readonly ConcurrentDictionary<long, long> _revisions = [];

    /// <summary>The stored records, which also say whether a node is leaving or excluded.</summary>
    private readonly ConcurrentDictionary<long, NodeSession> _records = [];

    public List<NodeSession> Records => [.. _records.Values.OrderBy(s => s.NodeId)];

    /// <summary>Nodes with lower ids were deposed by a repair or a move (D11).</summary>
    public long FirstNode { get; private set; }

    /// <summary>
    /// Loads the previous coordinator's sessions. Those of remote nodes are kept, with their reader positions, until the node reconnects or
    /// the caller ends them. The others are deleted.
    /// </summary>
    /// <returns>The sessions that are kept.</returns>
    public async Task<ImmutableArray<NodeSession>> StartAsync(CancellationToken ct)
    {
        FirstNode = await meta.GetAsync(CatalogKeys.FirstNode, ct) is { } first ? CatalogCodec.Number(first) : 0;
        var stored = (await meta.RangeAsync(CatalogKeys.SessionPrefix, ct)).Entries
            .Select(e => (Session: CatalogCodec.Session(e), e.ModRevision)).ToList();
        foreach (var (session, revision) in stored.Where(s => MayResume(s.Session)))
        {
            (_sessions[session.NodeId], _records[session.NodeId], _revisions[session.NodeId]) = (session, session, revision);
            history.NodeInherited(session);
        }

        ImmutableArray<NodeSession> staying = [.. _sessions.Values];
        var ended = stored.Select(s => s.Session.NodeId).Where(node => !_sessions.ContainsKey(node)).Select(CatalogKeys.Session);
        var readers = (await meta.RangeAsync(CatalogKeys.ReaderPrefix, ct)).Entries.Select(e => e.Key);
        await meta.DeleteAsync(ended.Concat(readers.Where(key => !staying.Any(s => IsReaderOf(key, s.NodeId)))), ct);
        return staying;
    }

    /// <summary>The sessions that a new registration from this address may replace.</summary>
    public IReadOnlyList<NodeSession> FindAll(string role, string address) =>
        [.. _sessions.Values.Where(s => s.Role == role && s.Address == address).OrderBy(s => s.NodeId)];

    public async ValueTask AddAsync(NodeSession session, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        _sessions[session.NodeId] = session; // First, because a write that fails may still create the record (W14).
        history.NodeJoined(session);
        await StoreAsync(session with { Exclusion = _records.GetValueOrDefault(session.NodeId)?.Exclusion }, ct);
    }

    /// <summary>Announces that the node is about to stop. Its session continues.</summary>
    public async ValueTask SetLeavingAsync(long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (_records.TryGetValue(nodeId, out var record))
        {
            history.NodeLeaving(nodeId);
            await StoreAsync(record with { IsLeaving = true }, ct);
        }
    }

    /// <summary>Called on every tick, so it writes nothing if the exclusion is known to be stored already.</summary>
    public async ValueTask SetExclusionAsync(long nodeId, string? exclusion, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (_records.TryGetValue(nodeId, out var record) && (record.Exclusion != exclusion || !_revisions.ContainsKey(nodeId)))
        {
            await StoreAsync(record with { Exclusion = exclusion }, ct);
        }
    }

    /// <summary>
    /// Deletes the record and the node's reader positions, unless the node has since resumed its session with another coordinator (S3).
    /// </summary>
    public async ValueTask RemoveAsync(long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        history.SessionEnded(nodeId);
        var key = CatalogKeys.Session(nodeId);
        MetaCompare[] isOurs = _revisions.TryGetValue(nodeId, out var revision) ? [new MetaCompare.ModRevision(key, revision)] : [];
        // The record is deleted first, so that no further position can be reported.
        var isGone = (await meta.TransactAsync([.. isOurs], [new MetaOperation.Delete(key)], ct)).Succeeded
            || await meta.GetAsync(key, ct) is null;
        if (isGone)
        {
            var readers = await meta.RangeAsync(CatalogKeys.ReaderPrefix, ct);
            await meta.DeleteAsync(readers.Entries.Select(e => e.Key).Where(reader => IsReaderOf(reader, nodeId)), ct);
        }

        _revisions.TryRemove(nodeId, out _);
        _records.TryRemove(nodeId, out _);
        _sessions.TryRemove(nodeId, out _); // Last, so that a retry finds the session.
    }

    /// <summary>False if the session has ended, or if its node has reconnected since.</summary>
    public bool IsCurrent(NodeSession session) => _sessions.TryGetValue(session.NodeId, out var now) && ReferenceEquals(now, session);

    public bool IsAlive(long nodeId) => _sessions.ContainsKey(nodeId);

    /// <summary>Stores a node's reader position. Throws Fenced if its session has ended.</summary>
    public async ValueTask ReportAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct)
    {
        var put = new MetaOperation.Put(CatalogKeys.Reader(channel, nodeId), Encoding.ASCII.GetBytes(position.ToString()));
        if (await TryPutAsync())
        {
            return;
        }

        using var turn = await _gate.EnterAsync(ct); // The record may have been changing.
        if (!await TryPutAsync())
        {
            throw MiniMilvusException.Fenced($"node {nodeId}: its session has ended; register again");
        }

        async ValueTask<bool> TryPutAsync() => _records.TryGetValue(nodeId, out var record) && (await meta.TransactAsync(
            [new MetaCompare.Value(CatalogKeys.Session(nodeId), CatalogCodec.Encode(record))], [put], ct)).Succeeded;
    }

    /// <summary>A node of an earlier release may still be running. Without a session, it is sent no requests.</summary>
    private bool MayResume(NodeSession session) =>
        session.Address.Length > 0 && session.NodeId >= FirstNode && session.Version == ProtocolVersion.Current;

    private async ValueTask StoreAsync(NodeSession record, CancellationToken ct)
    {
        _records[record.NodeId] = record;
        _revisions.TryRemove(record.NodeId, out _);
        _revisions[record.NodeId] = (await meta.TransactAsync(
            [], [new MetaOperation.Put(CatalogKeys.Session(record.NodeId), CatalogCodec.Encode(record))], ct)).Revision;
    }

    private static bool IsReaderOf(string key, long nodeId) =>
        key.EndsWith(string.Create(CultureInfo.InvariantCulture, $"/{nodeId}"), StringComparison.Ordinal);
}
