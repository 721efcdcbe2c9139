using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>Counts what is written, can hold a transaction up, and can lose the reply of one that was applied.</summary>
internal sealed class CountingMeta(IMetaStore inner) : IMetaStore
{
    public int Writes { get; private set; }

    /// <summary>The prefix of each range read.</summary>
    public ConcurrentQueue<string> Listed { get; } = new();

    /// <summary>How many watches were started.</summary>
    public int Watches { get; private set; }

    /// <summary>Watches lose the changes that are made while this is set.</summary>
    public bool IsWatchSilent { get; set; }

    public bool LoseNextReply { get; set; }

    /// <summary>The reply to the next write of a key that begins so is lost, too.</summary>
    public string? LoseReplyTo { get; set; }

    /// <summary>Awaited before each transaction.</summary>
    public Func<ImmutableArray<MetaOperation>, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>Awaited after each read of one key, before the caller gets the entry.</summary>
    public Func<MetaEntry?, Task> AfterGet { get; set; } = _ => Task.CompletedTask;

    public async ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct)
    {
        var entry = await inner.GetAsync(key, ct);
        await AfterGet(entry);
        return entry;
    }

    public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        Listed.Enqueue(prefix);
        return inner.RangeAsync(prefix, ct);
    }

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        await Before(operations);
        var result = await inner.TransactAsync(compares, operations, ct);
        Writes += result.Succeeded ? 1 : 0;
        if (LoseNextReply || (LoseReplyTo is { } lost
            && operations.Any(o => o is MetaOperation.Put && o.Key.StartsWith(lost, StringComparison.Ordinal))))
        {
            (LoseNextReply, LoseReplyTo) = (false, null);
            throw MiniMilvusException.Unavailable("the reply was lost");
        }

        return result;
    }

    public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct)
    {
        Watches++;
        return SilenceableAsync();

        // Not a LINQ filter, which would leave the synchronization context.
        async IAsyncEnumerable<MetaWatchBatch> SilenceableAsync()
        {
            await foreach (var batch in inner.WatchAsync(prefix, fromRevision, ct))
            {
                if (!IsWatchSilent)
                {
                    yield return batch;
                }
            }
        }
    }

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => inner.GrantLeaseAsync(timeToLive, ct);

    public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => inner.KeepAliveAsync(lease, ct);

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => inner.RevokeLeaseAsync(lease, ct);
}

/// <summary>A log that remembers what was appended, and can refuse.</summary>
internal sealed class RecordingLog : IStreamingClient
{
    public List<(VChannel Channel, MessageBody Body)> Appended { get; } = [];

    public bool IsDown { get; set; }

    /// <summary>The pchannels whose logs do not verify: their owners refuse everything.</summary>
    public HashSet<PChannel> Damaged { get; } = [];

    /// <summary>Appends wait while it says so, as those to a pchannel that nobody owns.</summary>
    public Func<MessageBody, Task> Hold { get; set; } = _ => Task.CompletedTask;

    public async ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        await Hold(messages[0]).WaitAsync(ct);
        if (IsDown)
        {
            throw MiniMilvusException.Unavailable("no owner; nothing was written");
        }

        if (Damaged.Contains(channel.PChannel))
        {
            throw MiniMilvusException.Corrupted($"the log is damaged: log '{channel.PChannel}', block 7");
        }

        Appended.AddRange(messages.Select(m => (channel, m)));
        return new Written(new Timestamp(1), default, []);
    }

    public ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct) => new(atLeast);
}

/// <summary>Machines that are up, of which the test says where a node's process has ended.</summary>
internal sealed class EndedNodes : INodeProbe
{
    public HashSet<string> Addresses { get; } = [];

    public ValueTask<bool> HasEndedAsync(string address, CancellationToken ct) => new(Addresses.Contains(address));
}

/// <summary>Of one coordinator to the metadata.</summary>
internal sealed class Claim : IOwnership
{
    public bool IsHeld { get; set; } = true;
}

internal sealed class World : IDisposable
{
    private readonly CancellationTokenSource _stop = new();

    public World() => Meta = new CountingMeta(new MemoryMetaStore(TimeProvider.System));

    public ManualTime Time { get; } = new() { HasRealTimers = true };

    public CountingMeta Meta { get; }

    public MemoryObjectStore Objects { get; } = new();

    public RecordingLog Log { get; } = new();

    public Claim Claim { get; private set; } = new();

    public EndedNodes Nodes { get; } = new();

    public CancellationToken Stop => _stop.Token;

    public CoordinatorOptions Options { get; init; } = new();

    public async Task<CoordinatorRole> StartAsync()
    {
        Claim = new Claim(); // one that was started before has its own
        var role = new CoordinatorRole(Meta, Objects, Log, Options, Claim, Nodes, Time, NullLogger<CoordinatorRole>.Instance);
        await role.StartAsync(default);
        return role;
    }

    public async Task<CollectionRecord?> FindAsync(string name) =>
        CatalogSnapshot.Of(await Meta.RangeAsync("", default)).FindCollection("default", name);

    public static CreateCollection Collection(string name, int dim = 4, int shards = 1) => new("default", new CollectionSchema
    {
        Name = name,
        Fields =
        [
            new FieldSchema { Id = default, Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new FieldSchema { Id = default, Name = "vector", Type = DataType.FloatVector, Dim = dim },
        ],
    }, shards, ConsistencyLevel.Bounded, ImmutableSortedDictionary<string, string>.Empty);

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }
}
