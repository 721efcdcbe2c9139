using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Coordinator.Segments;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.DataNode.Tests.Support;

/// <summary>Applies the sessions, terms and segment commits of data nodes to a metadata store, one at a time.</summary>
internal sealed class SegmentCoordinator(IMetaStore meta) : FakeCoordinator
{
    private readonly Lock _lock = new();
    private readonly Dictionary<PChannel, long> _terms = [];
    private readonly System.Collections.Concurrent.ConcurrentDictionary<CancellationToken, long> _registered = [];
    private readonly Core.Concurrency.AsyncGate _gate = new();
    private readonly CompactionCatalog _compactions = new(meta, new TermFence(meta), NullLogger.Instance);
    private readonly CheckpointCatalog _checkpoints = new(meta, new TermFence(meta));
    private readonly DeleteFileCatalog _deletes = new(meta, new TermFence(meta));
    private readonly List<SegmentCommit> _applied = [];

    /// <summary>Every commit that changed something, in order. Waits for a running commit, which the catalog may already show.</summary>
    public async Task<List<SegmentCommit>> AppliedAsync()
    {
        using var turn = await _gate.EnterAsync(default);
        return [.. _applied];
    }

    public override async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        lock (_lock)
        {
            if (_terms.GetValueOrDefault(commit.Channel.PChannel) != commit.Term.Value)
            {
                throw MiniMilvusException.Fenced($"{commit.Channel}: term {commit.Term} is not the newest");
            }
        }

        var changed = commit switch
        {
            CommitFlush c => await ChangeAsync(CatalogKeys.Segment(c.Segment.Collection, c.Segment.Id), e => Changed(
                e is null
                    ? throw MiniMilvusException.NotFound(ErrorReason.SegmentNotFound, $"segment {c.Segment.Id}")
                    : CatalogCodec.Segment(e), s =>
                    SegmentSteps.Flush(s, c.Segment, c.IsRestored))),
            ReportDamage c => await ChangeAsync(CatalogKeys.Segment(c.Collection, c.Segment),
                e => Changed(CatalogCodec.Segment(e!), s => SegmentSteps.Damage(s, c.ManifestPath))),
            CommitIndex c => await ChangeAsync(CatalogKeys.Segment(Owner(c), c.Segment),
                e => CatalogCodec.Segment(e!) is var s && s.Indexes.Any(i => i.IndexId == c.Index.IndexId)
                    ? (ReadOnlyMemory<byte>?)null : CatalogCodec.Encode(s with { Indexes = s.Indexes.Add(c.Index) })),
            DiscardIndex c => await ChangeAsync(
                CatalogKeys.Segment(c.Collection, c.Segment), e => CatalogCodec.Segment(e!) is var s
                    && s.Indexes.FirstOrDefault(i => i.IndexId == c.IndexId && i.Path == c.Path) is { } named
                        ? CatalogCodec.Encode(s with { Indexes = s.Indexes.Remove(named) }) : (ReadOnlyMemory<byte>?)null),
            CommitDeletes c =>
                await ChangeAsync(CatalogKeys.DeleteFile(c.File.Collection, c.Channel, c.File.Id), e => SegmentSteps.Deletes(e, c.File)),
            AdvanceCheckpoint c =>
                await ChangeAsync(CatalogKeys.Checkpoint(c.Channel), e => e is null || Forward(CatalogCodec.Checkpoint(e), c)
                    ? CatalogCodec.Encode(new ChannelCheckpoint(c.Channel, c.Position, c.Tick, c.Term)) : (ReadOnlyMemory<byte>?)null),
            AdvanceLogCheckpoint c => await DoneAsync(_checkpoints.AdvanceAsync(c, ct)),
            ConfirmTerm => false,
            BeginCompaction c => await DoneAsync(_compactions.BeginAsync(c, ct)),
            CommitCompaction c => await DoneAsync(_compactions.CommitAsync(c, ct)),
            EndCompactionPlan c => await DoneAsync(_compactions.EndPlanAsync(c, ct)),
            ForgetSegments c => await DoneAsync(_compactions.ForgetAsync(c, ct)),
            DropSegments c => await DoneAsync(_compactions.DropAsync(c, ct)),
            DiscardDeletes c => await DoneAsync(_deletes.DiscardAsync(c, ct)),
            MergeDeletes c => await DoneAsync(_deletes.MergeAsync(c, ct)),
            ReportDamagedDeletes c => await ChangeAsync(
                CatalogKeys.DeleteFile(c.Collection, c.Channel, c.File), e => SegmentSteps.DamageDeletes(e, c.Path)),
            _ => throw MiniMilvusException.Internal($"{commit}"),
        };
        if (changed)
        {
            _applied.Add(commit);
        }
    }

    public override async ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct)
    {
        Assert.Equal("datanode", role);
        var session = new NodeSession(NextId(), role, address);
        if (_registered.TryGetValue(ct, out var lost))
        {
            await RemoveAsync(CatalogKeys.Session(lost)); // Its reply was: whoever registers again ends what was there.
        }

        _registered[ct] = session.NodeId;
        await PutAsync(CatalogKeys.Session(session.NodeId), CatalogCodec.Encode(session));
        ct.UnsafeRegister(_ => _ = RemoveAsync(CatalogKeys.Session(session.NodeId)), null);
        return session.NodeId;
    }

    /// <summary>Delays the reply to an acquisition, after its term is in the catalog.</summary>
    public TimeSpan AcquireReplyDelay { get; set; }

    public override async ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (_registered.Values.Contains(nodeId) && await meta.GetAsync(CatalogKeys.Session(nodeId), ct) is null)
        {
            throw MiniMilvusException.Fenced($"the session of node {nodeId} has ended");
        }

        long term;
        lock (_lock)
        {
            term = _terms[channel] = _terms.GetValueOrDefault(channel) + 1;
        }

        await PutAsync(CatalogKeys.Term("data", channel.Name), CatalogCodec.Encode(term));
        await Task.Delay(AcquireReplyDelay, TimeProvider.System, ct);
        return new Term(term);
    }

    public async Task PutAsync(string key, ReadOnlyMemory<byte> value) =>
        await meta.TransactAsync([], [new MetaOperation.Put(key, value)], CancellationToken.None);

    public async Task RemoveAsync(string key) => await meta.TransactAsync([], [new MetaOperation.Delete(key)], CancellationToken.None);

    private static ReadOnlyMemory<byte>? Changed(SegmentRecord stored, Func<SegmentRecord, SegmentRecord?> step) =>
        step(stored) is { } changed && !ReferenceEquals(changed, stored) ? CatalogCodec.Encode(changed) : (ReadOnlyMemory<byte>?)null;

    private static async ValueTask<bool> DoneAsync(ValueTask step)
    {
        await step;
        return true;
    }

    private static bool Forward(ChannelCheckpoint old, AdvanceCheckpoint next)
    {
        Assert.True(next.Position >= old.Position, $"the checkpoint of {next.Channel} goes back from {old.Position} to {next.Position}");
        Assert.True(next.Tick >= old.Tick, $"the checkpoint tick of {next.Channel} goes back");
        return next.Position > old.Position || next.Tick > old.Tick;
    }

    private static CollectionId Owner(SegmentCommit commit) =>
        new(long.Parse(commit.Channel.Name.Split('_')[^1].Split('v')[0], System.Globalization.CultureInfo.InvariantCulture));

    private async ValueTask<bool> ChangeAsync(string key, Func<MetaEntry?, ReadOnlyMemory<byte>?> change)
    {
        if (change(await meta.GetAsync(key, CancellationToken.None)) is not { } value)
        {
            return false;
        }

        await PutAsync(key, value);
        return true;
    }
}
