using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Writes;

/// <summary>What the shards have applied of one request. Atomicity is per shard (S10), so an error says which of them have it.</summary>
internal sealed class WriteProgress
{
    /// <summary>The first write that each shard applied.</summary>
    private readonly Dictionary<VChannel, ShardWrite> _applied = [];

    /// <summary>A reader that waits for this tick sees every row. Zero if nothing was written.</summary>
    public Timestamp Tick { get; private set; }

    public int Rows => _applied.Values.Sum(write => write.Rows);

    public int Deleted => _applied.Values.Sum(write => write.Deleted ?? 0);

    public bool HasWritten => _applied.Values.Any(write => write.HasRows);

    public bool Has(VChannel shard) => _applied.ContainsKey(shard);

    public void Add(ShardWrite write, Timestamp tick)
    {
        _applied.TryAdd(write.Channel, write);
        Tick = Timestamp.Later(Tick, tick);
    }

    public void Clear() => _applied.Clear();

    /// <summary>The shards whose rows have been dropped with their partition, as in a truncation.</summary>
    public IEnumerable<VChannel> FindLost(CollectionRecord collection)
    {
        return _applied.Values.Where(write => write.Messages.Any(IsLost)).Select(write => write.Channel);

        bool IsLost(MessageBody message) => message switch
        {
            InsertBody insert => !Exists(insert.Partition),
            DeleteBody delete => delete.Partition != PartitionId.All && !Exists(delete.Partition),
            _ => false,
        };

        bool Exists(PartitionId id) => collection.Partitions.Any(p => p.Id == id && p.State != DdlState.Dropping);
    }

    /// <summary>The error of the whole request, if these writes have failed.</summary>
    public MiniMilvusException ErrorOf(List<(ShardWrite Write, MiniMilvusException Error)> failed)
    {
        var first = failed[0].Error;
        if (!HasWritten && (failed.Count == 1 || (first.Kind == ErrorKind.Invalid && failed.All(f => f.Error.Message == first.Message))))
        {
            return first;
        }

        var cause = failed.Select(f => f.Error).FirstOrDefault(error => error.Kind == ErrorKind.OutcomeUnknown) ?? first;
        var reasons = string.Join("; ", failed.Select(f => $"{f.Write.Rows} rows on {f.Write.Channel} failed: {f.Error.Message}"));
        return HasWritten
            ? PartlyApplied(cause, reasons)
            : new MiniMilvusException(cause.Kind, cause.Reason, $"no shard confirmed the request: {reasons}", cause);
    }

    /// <summary>Never retriable, because a repeat would write again what is written.</summary>
    public MiniMilvusException PartlyApplied(MiniMilvusException cause, string reasons)
    {
        var written = _applied.Values.Where(write => write.HasRows).ToList();
        var shards = string.Join(", ", written.Select(write => write.Channel));
        return new MiniMilvusException(
            cause.Kind == ErrorKind.Unavailable ? ErrorKind.OutcomeUnknown : cause.Kind, ErrorReason.PartlyApplied,
            $"the request was partly applied: {written.Sum(write => write.Rows)} rows on {shards} are written; {reasons}", cause);
    }
}
