using System.Buffers.Binary;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Maintenance.Repair;

// Any node may still be running when an operator repairs or moves a deployment, and no session proves whether it is. A command therefore
// takes over as the successors of the nodes would, before it plans (D11):
//
//   own the metadata        as a coordinator     an old coordinator commits nothing (D5, T7)
//   fence the logs          as a log's writer    an old streaming node acknowledges nothing (W3)
//   depose the other nodes                       an old data node commits nothing (S9), and every old node restarts

/// <summary>Makes the nodes that outlive a repair or a move harmless. No row changes, so it can be interrupted and repeated.</summary>
/// <param name="meta">Owned by this process.</param>
internal sealed class Takeover(IMetaStore meta, ObjectStorage objects, StoreOpener opener, CommandContext command, OwnedResources resources)
{
    private const long LogMemoryBytes = 1L << 30;

    public Task ApplyAsync(List<RepairStep> steps, CancellationToken ct) => RepairStep.ApplyAsync(steps, meta, objects.Store, ct);

    /// <param name="name">Null fences all logs.</param>
    public async Task FenceLogsAsync(string? name, CancellationToken ct)
    {
        var connections = resources.Add(command.Connect());
        var logStores = new StoreDirectory(meta.RangeAsync, connections.ConnectLogStore, command.Time);
        var engine = await opener.OpenLogAsync(
            meta, objects, logStores, isWriter: true, new MemoryBudget(LogMemoryBytes), NoStations.Instance, NullLogger.Instance, ct);
        var known = await meta.RangeAsync("", ct);
        engine.ObserveConsumers(log => LogConsumers.ConsumedOf(known, log));
        foreach (var log in (await engine.ListAsync(ct)).Where(log => name is null || log == name))
        {
            await engine.TakeOverAsync(log, await RaiseTermAsync(new PChannel(log), known, ct), ct);
        }
    }

    public async Task DeposeNodesAsync(CancellationToken ct)
    {
        var ids = await meta.GetAsync(CatalogKeys.Ids, ct);
        var firstNode = ids is null ? 0 : BinaryPrimitives.ReadInt64BigEndian(ids.Value.Span);
        var terms = await meta.RangeAsync(CatalogKeys.DataTermPrefix, ct);
        foreach (var records in OldNodes.Depose(terms, firstNode, terms: 1).Chunk(MetaLimits.OperationsMax))
        {
            await meta.TransactAsync([], [.. records], ct);
        }
    }

    /// <summary>The assignment's term rises first, so that the coordinator continues above it (T7).</summary>
    private async Task<Term> RaiseTermAsync(PChannel channel, MetaRange known, CancellationToken ct)
    {
        var key = CatalogKeys.Assignment(channel);
        var assignment = await meta.GetAsync(key, ct) is { } entry ? CatalogCodec.Assignment(entry) : null;
        var epoch = LogRecords.Of(channel.Name, known).Log?.Epoch ?? 0;
        var term = new Term(Math.Max(epoch, assignment?.Term.Value ?? 0) + 1);
        if (assignment is not null)
        {
            var assigned = new MetaOperation.Put(key, CatalogCodec.Encode(assignment with { Term = term }));
            var recorded = new MetaOperation.Put(CatalogKeys.Term("command", channel.Name), CatalogCodec.Encode(term.Value));
            await meta.TransactAsync([], [assigned, recorded], ct);
        }

        return term;
    }
}
