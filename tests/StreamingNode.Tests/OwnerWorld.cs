using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Recovery;

namespace MiniMilvus.StreamingNode.Tests;

internal static class OwnerCalls
{
    /// <summary>An append that nobody repeats.</summary>
    public static ValueTask<Written> AppendAsync(
        this ChannelOwner owner, VChannel channel, ImmutableArray<MessageBody> bodies, CancellationToken ct) =>
        new(owner.AppendAsync(channel, bodies, default, ct).AsWrittenAsync());

    public static async Task<Written> AsWrittenAsync(this ValueTask<AppendOutcome> append)
    {
        var outcome = await append;
        return outcome is Stale stale ? throw stale.ToError() : Assert.IsType<Written>(outcome);
    }
}

/// <summary>One owner of one channel over a scripted log, with one collection.</summary>
internal sealed class OwnerWorld : IAsyncDisposable
{
    public static readonly PChannel PChannel = new("p_0");
    public static readonly CollectionId Collection = new(7);
    public static readonly PartitionId Partition = new(8);
    public static readonly VChannel Channel = VChannel.Of(PChannel, Collection, 0);
    private readonly List<ChannelOwner> _owners = [];
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public ScriptedLog Log { get; } = new();

    public FakeCoordinator Coordinator { get; init; } = new();

    public MemoryBudget Memory { get; init; } = MemoryBudget.Unbounded;
    public StreamingNodeOptions Options { get; init; } = new() { SegmentRowsMax = 10 };

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public RecoveryStore? Checkpoints { get; set; }

    public IObjectStore? Objects { get; init; }

    public static CollectionSchema Schema { get; } = new()
    {
        Name = "c",
        Fields = [new FieldSchema { Id = new FieldId(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true }],
    };

    public async Task<ChannelOwner> OpenAsync(long term = 1, bool withCollection = true, ChannelRecovery? prepared = null)
    {
        Coordinator.Newest = new Term(term);
        var owner = await ChannelOwner.OpenAsync(new ChannelAssignment(PChannel, new Term(term), 1, ""), Log, Coordinator, [], Options,
            Memory, Time, NoStations.Instance, prepared, Checkpoints, Objects, _meta, reconcile: null, default);
        _owners.Add(owner);
        if (withCollection)
        {
            await owner.AppendAsync(Channel, [new CreateCollectionBody(Collection, Schema)], default);
        }

        return owner;
    }

    public async Task StopAsync(ChannelOwner owner)
    {
        _owners.Remove(owner);
        await owner.DisposeAsync();
    }

    public static InsertBody Rows(int first, int count, int schemaVersion = 1) => new(Collection, Partition, SegmentId.None, schemaVersion,
        new RowBatch(new FieldId(100),
            [new ScalarColumn<long>(new FieldId(100), DataType.Int64, Enumerable.Range(first, count).Select(i => (long)i).ToArray())]));

    public static DeleteBody Delete(params long[] keys) =>
        new(Collection, Partition, new ScalarColumn<long>(new FieldId(100), DataType.Int64, keys));

    /// <summary>Every stored message, decoded.</summary>
    public async Task<List<LogMessage>> StoredAsync()
    {
        var stored = new List<LogMessage>();
        await foreach (var entry in Log.ReadAsync("", default, new LogPosition(0, Log.Durable), default))
        {
            stored.Add(MessageCodec.Decode(entry.Bytes, entry.Position));
        }

        return stored;
    }

    /// <summary>The reader that consumers use, over this log and <paramref name="owner"/>'s tail.</summary>
    public Reading.TailingLogReader Reader(ChannelOwner owner)
    {
        var service = new AppendService(TimeProvider.System, NoStations.Instance);
        service.Add(owner);
        return new Reading.TailingLogReader(Log, new Fixed(owner.Assignment, service), TimeProvider.System, NoStations.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var owner in _owners)
        {
            await owner.DisposeAsync();
        }

        _meta.Dispose();
    }

    private sealed class Fixed(ChannelAssignment assignment, IStreamingHandler handler) : IAssignmentResolver
    {
        public ValueTask<(ChannelAssignment Assignment, IStreamingHandler Handler)> ResolveAsync(PChannel channel, CancellationToken ct) =>
            new((assignment, handler));

        public ValueTask InvalidateAsync(ChannelAssignment failed, CancellationToken ct) => default;
    }
}
