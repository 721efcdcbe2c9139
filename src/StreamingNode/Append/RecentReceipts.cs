using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Recovery;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>A receipt and the tick of its append.</summary>
/// <param name="User">Known only to the owner that appended it.</param>
internal readonly record struct LoggedReceipt(WriteReceipt Receipt, Timestamp Tick, string? User = null);

/// <summary>
/// The receipts of one pchannel within the idempotency window (S14, decision 23). Memory is bounded in two ways. A key that a user chose
/// is never evicted, so new ones are rejected at the limit. A generated key may be evicted, because its retries state when the first
/// attempt was sent, as those of <see cref="RecentAppends"/> do.
/// </summary>
internal sealed class RecentReceipts(PChannel channel, StreamingNodeOptions options)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<UInt128, LoggedReceipt> _known = [];
    private readonly ReceiptQueue _chosen = new();
    private readonly ReceiptQueue _generated = new();
    private Timestamp _evictedUntil;
    private Timestamp _lostUntil;
    private Timestamp _newest;
    private volatile bool _isUsed;

    /// <summary>Becomes true before the first receipt enters the log.</summary>
    public bool IsUsed => _isUsed;

    /// <summary>Returns the receipt of the first attempt, or null if the append is to be written. Throws if it must be rejected.</summary>
    public LoggedReceipt? Find(AppendKey key, Timestamp now)
    {
        _isUsed = true;
        lock (_lock)
        {
            Expire(now);
            if (_known.TryGetValue(key.Receipt.Key, out var first))
            {
                return first.Receipt.Fingerprint == key.Receipt.Fingerprint ? first : throw MiniMilvusException.Invalid(
                    "idempotency key: expected the request that first used the key, found a different one; use a new key for each request");
            }

            RequireNew(key, now);
            return null;
        }
    }

    /// <param name="tick">Increases with each call.</param>
    public void Add(WriteReceipt receipt, Timestamp tick, string? user = null)
    {
        _isUsed = true;
        lock (_lock)
        {
            var logged = new LoggedReceipt(receipt, tick, user);
            (_known[receipt.Key], _newest) = (logged, tick);
            (receipt.IsGenerated ? _generated : _chosen).Enqueue(logged);
            Expire(tick);
        }
    }

    public bool HasAddedAbove(Timestamp tick)
    {
        lock (_lock)
        {
            return _newest > tick;
        }
    }

    public ReceiptFile Capture(Timestamp until)
    {
        lock (_lock)
        {
            return new(until, _evictedUntil, _lostUntil, [.. All().Where(r => r.Tick <= until)]);
        }
    }

    /// <summary>Replaces the receipts up to the file's tick with those of the file.</summary>
    public void Restore(ReceiptFile file)
    {
        lock (_lock)
        {
            var (later, newest) = (All().Where(r => r.Tick > file.Until).ToImmutableArray(), _newest);
            _known.Clear();
            _chosen.Clear();
            _generated.Clear();
            foreach (var (receipt, tick, user) in file.Receipts.Concat(later))
            {
                Add(receipt, tick, user);
            }

            (_evictedUntil, _lostUntil, _newest) = (Timestamp.Later(_evictedUntil, file.EvictedUntil), file.LostUntil, newest);
        }
    }

    private IEnumerable<LoggedReceipt> All() => _chosen.Items.Concat(_generated.Items);

    private void RequireNew(AppendKey key, Timestamp now)
    {
        if (key.Receipt.IsGenerated && key.SentAfter < Timestamp.Later(_evictedUntil, _lostUntil))
        {
            throw CannotTell($"cannot deduplicate a retry first sent after {key.SentAfter}: its key may no longer be remembered");
        }

        if (!key.Receipt.IsGenerated && _lostUntil >= now.Minus(options.IdempotencyWindow))
        {
            throw CannotTell($"the saved idempotency keys are damaged; keys are accepted again {options.IdempotencyWindow} after the save");
        }

        if (key.IsLookup)
        {
            throw MiniMilvusException.Conflict(ErrorReason.WriteConflict, $"pchannel {channel}: the idempotency key has not been used");
        }

        if (!key.Receipt.IsGenerated && _chosen.Weight >= options.IdempotencyKeysMax)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited, $"pchannel {channel}: expected at most "
                + $"{options.IdempotencyKeysMax} idempotency keys within {options.IdempotencyWindow} (StreamingNode:IdempotencyKeysMax); "
                + "try again later, or write larger batches");
        }

        if (key is { Receipt.IsGenerated: false, User: { } user })
        {
            FairShare.Require(user, _chosen.WeightOf(user), options.IdempotencyKeysMax - _chosen.Weight,
                "recent idempotency keys in this log (StreamingNode:IdempotencyKeysMax)", ErrorReason.RateLimited);
        }

        MiniMilvusException CannotTell(string reason) =>
            new(ErrorKind.OutcomeUnknown, ErrorReason.NotRetained, $"pchannel {channel}: {reason}");
    }

    private void Expire(Timestamp now)
    {
        var oldest = now.Minus(options.IdempotencyWindow);
        while (_chosen.HasOlder(oldest))
        {
            Evict(_chosen.Dequeue());
        }

        while (_generated.HasOlder(oldest) || _generated.Weight > options.GeneratedKeysMax)
        {
            _evictedUntil = Timestamp.Later(_evictedUntil, Evict(_generated.Dequeue()));
        }
    }

    private Timestamp Evict(LoggedReceipt logged)
    {
        // A key may have been used again after its window.
        if (_known.GetValueOrDefault(logged.Receipt.Key).Tick == logged.Tick)
        {
            _known.Remove(logged.Receipt.Key);
        }

        return logged.Tick;
    }

    /// <summary>Receipts in tick order. One with a large result counts as several, so that the weight bounds the memory.</summary>
    private sealed class ReceiptQueue
    {
        private const int BytesPerWeight = 128;
        private readonly Queue<LoggedReceipt> _items = new();
        private readonly Dictionary<string, long> _byUser = [];

        public IEnumerable<LoggedReceipt> Items => _items;

        public long Weight { get; private set; }

        public long WeightOf(string user) => _byUser.GetValueOrDefault(user);

        public bool HasOlder(Timestamp tick) => _items.TryPeek(out var oldest) && oldest.Tick < tick;

        public void Enqueue(LoggedReceipt logged)
        {
            _items.Enqueue(logged);
            Count(logged, sign: 1);
        }

        public LoggedReceipt Dequeue()
        {
            Count(_items.Peek(), sign: -1);
            return _items.Dequeue();
        }

        public void Clear()
        {
            _items.Clear();
            _byUser.Clear();
            Weight = 0;
        }

        private void Count(LoggedReceipt logged, int sign)
        {
            var weight = sign * (1 + (logged.Receipt.Result.Length / BytesPerWeight));
            Weight += weight;
            if (logged.User is { } user && (_byUser[user] = WeightOf(user) + weight) == 0)
            {
                _byUser.Remove(user);
            }
        }
    }
}
