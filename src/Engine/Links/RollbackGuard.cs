using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Engine.Links;

// Logs and the metadata journal are sequences of objects. Put-if-absent proves that a number is free, but not that its predecessor exists:
//
//   before          40  41  42
//   restored        40
//   the next put    40          43      accepted, but recovery would never get past the gap
//
// Each such put is therefore sent together with a lookup of the last one that was stored, and counts only if that object is still there.
//
// The restore can also fall between the lookup of 42 and the put of 43, so finding 43 later does not prove that 42 exists. The put of 44
// therefore looks up both. Only then does 43 replace 42 as the anchor: the newest object that is known to precede any gap.

/// <summary>Stops a process whose bucket has returned to an earlier state (D2).</summary>
internal sealed class RollbackGuard(IObjectStore bucket, TimeProvider time, Action<Exception>? stop)
{
    /// <summary>Other puts and deletes rely on a lookup for this long, unless a request has failed since.</summary>
    private static readonly TimeSpan s_trustTime = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    /// <summary>The puts that may have been applied but do not count yet, each with the last object when it was first sent.</summary>
    private readonly Dictionary<string, string?> _unconfirmed = [];

    /// <summary>The objects that were stored after the anchor, oldest first.</summary>
    private readonly List<string> _afterAnchor = [];
    private volatile string? _anchor;
    private volatile string? _last;
    private volatile MiniMilvusException? _rollback;
    private volatile bool _hasFailed;
    private long _checkedAt;

    private bool IsTrusted => !_hasFailed && time.GetElapsedTime(Volatile.Read(ref _checkedAt)) < s_trustTime;

    public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        var (isInSequence, last) = (SequenceOf(key) is not null, _last);
        if (isInSequence ? _hasFailed : !IsTrusted)
        {
            await CheckAsync(last, Task.CompletedTask, ct);
            last = null;
        }

        try
        {
            return await (isInSequence ? AppendAsync(key, last, content, condition, ct) : bucket.PutAsync(key, content, condition, ct));
        }
        catch (Exception e) when (e is not MiniMilvusException { Kind: ErrorKind.Conflict })
        {
            _hasFailed = true;
            throw;
        }
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct)
    {
        await (IsTrusted && key != _anchor ? Task.CompletedTask : CheckAsync(_last, Task.CompletedTask, ct));
        lock (_lock)
        {
            _afterAnchor.Remove(key);
            _anchor = key == _anchor ? null : _anchor;
        }

        await bucket.DeleteAsync(key, ct);
    }

    private static string? SequenceOf(string key) =>
        LogObjectKeys.ParseBlock(key) is { } block ? LogObjectKeys.Log(block.Log)
        : key.StartsWith(BucketJournal.ServerPrefix, StringComparison.Ordinal) && char.IsAsciiDigit(key[^1]) ? BucketJournal.ServerPrefix
        : null;

    private async ValueTask<ObjectInfo> AppendAsync(
        string key, string? last, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        lock (_lock)
        {
            _unconfirmed.TryAdd(key, _last);
        }

        var put = bucket.PutAsync(key, content, condition, ct).AsTask();
        var check = CheckAsync(last, put, ct);
        _ = (await Task.WhenAny(put)).Exception; // The content is in use until then.
        await check;
        if (put.IsCompletedSuccessfully || put.Exception?.InnerException is MiniMilvusException { Kind: ErrorKind.Conflict })
        {
            lock (_lock)
            {
                _unconfirmed.Remove(key);
                _afterAnchor.Remove(key); // A put may be repeated.
                _afterAnchor.Add(_last = key);
            }
        }

        return await put;
    }

    private async Task CheckAsync(string? last, Task put, CancellationToken ct)
    {
        var lost = _rollback is null && last is not null ? await FindLostAsync(last, ct) : null;
        if (_rollback is null && lost is null)
        {
            Volatile.Write(ref _checkedAt, time.GetTimestamp());
            _hasFailed = _rollback is not null;
            return;
        }

        _hasFailed = true;
        _rollback ??= MiniMilvusException.Corrupted($"the bucket has returned to an earlier state: '{lost}' was stored and is gone. "
            + "Put its current state back, or start the server again to continue from the earlier one");
        try
        {
            // These were sent after the lost object, so they can only be beyond the gap.
            await Task.WhenAny(put);
            await bucket.DeleteAllAsync(Unconfirmed().Where(sent => sent.Value == last).Select(sent => sent.Key), ct);
        }
        finally
        {
            stop?.Invoke(_rollback);
        }

        throw MiniMilvusException.Unavailable(_rollback.Message, _rollback);
    }

    /// <summary>Looks up the last object and the anchor, and advances the anchor if neither is lost.</summary>
    private async Task<string?> FindLostAsync(string last, CancellationToken ct)
    {
        var anchor = _anchor ?? last;
        var found = await Task.WhenAll(new[] { last, anchor }.Distinct().Select(key => LookUpAsync(key, ct)));
        if (found[0] is null && !await WasCollectedAsync(last, ct))
        {
            return last;
        }

        // An anchor that was replaced meanwhile may have been deleted by this process, so its absence proves nothing.
        if (found is [_, null] && (!await WasCollectedAsync(anchor, ct) || anchor != _anchor))
        {
            return anchor == _anchor ? anchor : await FindLostAsync(last, ct);
        }

        lock (_lock)
        {
            var passed = _afterAnchor.IndexOf(last) + 1;
            _afterAnchor.RemoveRange(0, passed);
            _anchor = passed > 0 && found[0] is not null ? last : _anchor;
            return null;
        }
    }

    /// <summary>An absence can stop the process, so it must be reported twice.</summary>
    private async Task<ObjectInfo?> LookUpAsync(string key, CancellationToken ct) =>
        await bucket.HeadAsync(key, ct) ?? await bucket.HeadAsync(key, ct);

    /// <summary>Garbage collection, here or in a successor, never deletes the end of a sequence.</summary>
    private async Task<bool> WasCollectedAsync(string missing, CancellationToken ct)
    {
        await foreach (var later in bucket.ListAsync(SequenceOf(missing)!, missing, ct))
        {
            if (SequenceOf(later.Key) is null ? LogObjectKeys.ParseSealed(later.Key) is not null : !MayFollowGap(later.Key, missing))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>This process never deletes its anchor. Another one may collect its log segment, but only if a later one exists.</summary>
    private bool MayFollowGap(string key, string missing)
    {
        lock (_lock)
        {
            return _unconfirmed.ContainsKey(key) || (missing == _anchor && _afterAnchor.Contains(key)
                && LogObjectKeys.ParseBlock(key)?.Segment == LogObjectKeys.ParseBlock(missing)?.Segment);
        }
    }

    private Dictionary<string, string?> Unconfirmed()
    {
        lock (_lock)
        {
            return new(_unconfirmed);
        }
    }
}
