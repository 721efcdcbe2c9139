using System.Buffers;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Engine.Links;

/// <summary>
/// Judges the link to the bucket by the progress of the process's own requests, and sends a request only if they prove nothing. A probe
/// therefore never waits behind the transfers of a busy node, and a bucket that answers reads but no writes counts as unreachable.
/// A full bucket is reachable: no other node could do better, and reads continue.
/// </summary>
internal sealed class ProbedBucket(IObjectStore inner, TimeProvider time, Action<Exception>? rolledBack = null) : IObjectStore
{
    private const string ScratchKey = ConditionalPutProbe.Scratch + "link";
    private const long Never = long.MinValue;
    /// <summary>A nearly full bucket accepts small objects, so a success does not prove that there is space.</summary>
    private static readonly TimeSpan s_fullFor = TimeSpan.FromSeconds(10);

    private readonly RollbackGuard _guard = new(inner, time, rolledBack);
    private long _answeredAt = Never;
    private long _fullAt = Never;

    /// <summary>The start of the first put since one was last answered.</summary>
    private long _putsWaitSince = Never;

    public bool MapsViews => inner.MapsViews;

    public bool IsFull => AgeOf(ref _fullAt) < s_fullFor;

    /// <param name="whenIdle">False if no other node could take over, so that an idle server pays for no requests.</param>
    public async Task ProbeAsync(bool whenIdle, CancellationToken ct)
    {
        if (AgeOf(ref _putsWaitSince) >= Link.Tick)
        {
            await PutAsync(ScratchKey, ReadOnlySequence<byte>.Empty, PutCondition.Always, ct);
            await inner.DeleteAsync(ScratchKey, ct);
        }
        else if (whenIdle && !(AgeOf(ref _answeredAt) < Link.Tick))
        {
            await inner.HeadAsync(DeploymentMark.ObjectKey, ct);
        }
    }

    public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        Interlocked.CompareExchange(ref _putsWaitSince, time.GetTimestamp(), Never);
        try
        {
            var stored = await ObserveAsync(_guard.PutAsync(key, content, condition, ct));
            Volatile.Write(ref _putsWaitSince, Never);
            return stored;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict || e.Reason == ErrorReason.DiskFull)
        {
            Volatile.Write(ref _putsWaitSince, Never); // These errors are answers.
            if (e.Reason == ErrorReason.DiskFull)
            {
                Volatile.Write(ref _fullAt, time.GetTimestamp());
            }

            throw;
        }
    }

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => ObserveAsync(inner.GetAsync(key, ct));

    public ValueTask<FileView> ViewAsync(string key, CancellationToken ct) => ObserveAsync(inner.ViewAsync(key, ct));

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        ObserveAsync(inner.GetRangeAsync(key, offset, bytes, ct));

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => ObserveAsync(inner.HeadAsync(key, ct));

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => inner.ListAsync(prefix, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, string after, CancellationToken ct) => inner.ListAsync(prefix, after, ct);

    public ValueTask DeleteAsync(string key, CancellationToken ct) => _guard.DeleteAsync(key, ct);

    private TimeSpan? AgeOf(ref long timestamp) => Volatile.Read(ref timestamp) is var at and not Never ? time.GetElapsedTime(at) : null;

    private async ValueTask<T> ObserveAsync<T>(ValueTask<T> request)
    {
        var answer = await request;
        Volatile.Write(ref _answeredAt, time.GetTimestamp());
        return answer;
    }
}
