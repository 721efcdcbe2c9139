using System.Buffers;
using System.Globalization;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Meta;

/// <summary>The requests of a <see cref="BucketJournal"/>, by object number.</summary>
internal sealed class JournalObjects(IObjectStore objects, string prefix, TimeProvider time)
{
    private const int Digits = 12;

    /// <summary>
    /// A versioned bucket keeps a marker for each deleted object, which a listing must pass over. The object <c>start</c> therefore holds
    /// a number up to which cleanup is complete. It is rewritten after this many deletions, and may be missing or outdated.
    /// </summary>
    private const int StartInterval = 512;

    private readonly RetryingObjectStore _retrying = RetryingObjectStore.ForReaders(objects, time);

    private long _start;

    private string StartKey => prefix + "start";

    public string KeyOf(long number) => prefix + number.ToString($"D{Digits}", CultureInfo.InvariantCulture);

    public string NameOf(long number) => $"metadata object '{KeyOf(number)}'";

    public ValueTask<ObjectInfo?> HeadAsync(long number, CancellationToken ct) => _retrying.HeadAsync(KeyOf(number), ct);

    /// <summary>Null if the object does not exist.</summary>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(long number, CancellationToken ct)
    {
        try
        {
            return await _retrying.GetAsync(KeyOf(number), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }

    /// <summary>Lists at least the newest object, if there is one.</summary>
    public async Task<List<(long Number, ObjectInfo Info)>> ListNewestAsync(CancellationToken ct)
    {
        try
        {
            var text = await _retrying.GetAsync(StartKey, ct);
            if (long.TryParse(text.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var start)
                && await ListAsync(start, ct) is [_, ..] found)
            {
                _start = start;
                return found;
            }
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            // The journal is new, or an earlier release wrote it.
        }

        return await ListAsync(after: 0, ct);
    }

    public async Task<List<(long Number, ObjectInfo Info)>> ListAsync(long after, CancellationToken ct)
    {
        var found = new List<(long, ObjectInfo)>();
        await foreach (var info in _retrying.ListAsync(prefix, KeyOf(after), ct))
        {
            if (info.Key.Length == prefix.Length + Digits
                && long.TryParse(info.Key.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                found.Add((number, info));
            }
        }

        return found;
    }

    /// <summary>Makes one attempt. Returns false if another process has taken the number.</summary>
    public async Task<bool> TryPutAsync(long number, byte[] bytes, TimeSpan timeout, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            await objects.PutAsync(KeyOf(number), new ReadOnlySequence<byte>(bytes), PutCondition.Absent, either.Token);
            return true;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"put of {NameOf(number)}: no answer within {timeout.TotalSeconds:0} s");
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            // The object may be that of an earlier attempt, whose reply was lost (W14).
            return await GetAsync(number, ct) is { } stored
                ? stored.Span.SequenceEqual(bytes)
                : throw MiniMilvusException.Unavailable($"put of {NameOf(number)}: it conflicted with an object that no longer exists");
        }
    }

    /// <summary>Deletes the oldest objects first. Fences stay forever, because their frozen owners may resume at any time.</summary>
    public async Task DeleteBelowAsync(long end, CancellationToken ct)
    {
        foreach (var (number, info) in await ListAsync(_start, ct))
        {
            if (number < end && info.Bytes != JournalObject.FenceBytes)
            {
                await _retrying.DeleteAsync(info.Key, ct);
            }
        }

        if (end > _start + StartInterval)
        {
            var text = Encoding.ASCII.GetBytes((end - 1).ToString(CultureInfo.InvariantCulture));
            await objects.PutAsync(StartKey, new ReadOnlySequence<byte>(text), PutCondition.Always, ct);
            _start = end - 1;
        }
    }
}
