using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Station 8: the single writer of a log in one term. It assigns positions to entries and owns the commit loop. After its first failure,
/// all further appends fail (W2).
/// </summary>
internal sealed class LogWriter : ILogWriter
{
    private readonly WoodpeckerOptions _options;
    private readonly WriteAdmission _admission;
    private readonly EntryQueue _queue;
    private readonly IEpochGuard _guard;
    private readonly LogTail _tail;
    private readonly IStationSink _stations;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _failure;
    private EntryGroup? _groupWithoutPressure;

    public LogWriter(
        string log, Term term, WoodpeckerOptions options, WriteAdmission admission, EntryQueue queue, IEpochGuard guard, LogTail tail,
        IStationSink stations)
    {
        (Log, Term) = (log, term);
        (_options, _admission, _queue, _guard, _tail, _stations) = (options, admission, queue, guard, tail, stations);
    }

    public string Log { get; }

    public Term Term { get; }

    public LogPosition Confirmed => _tail.Confirmed;

    /// <summary>The position of the next entry.</summary>
    public LogPosition Tail => _queue.Tail;

    /// <inheritdoc cref="FlushRateLimiter.Remaining"/>
    public long? FlushBudget => _queue.FlushBudget.Remaining;

    public Task Stopped => _stopped.Task;

    public Exception? Failure => _failure;

    /// <summary>Starts the commit loop, which runs until failure or disposal. Call it only once.</summary>
    public async void Start(GroupCommit commit)
    {
        // async void is safe here: exceptions from the loop are stored in Failure, and Stopped signals completion.
        try
        {
            await commit.RunAsync(MarkStopped, CancellationToken.None);
        }
        catch (Exception e)
        {
            Fail(e);
        }

        try
        {
            await _guard.DisposeAsync();
        }
        catch (IOException e)
        {
            Fail(e);
        }

        MarkStopped(null);
    }

    public ValueTask<PendingAppend> EnqueueAsync(ReadOnlyMemory<byte> entry, CancellationToken ct)
    {
        double diskPressure;
        try
        {
            diskPressure = CheckDiskPressure();
        }
        catch (MiniMilvusException e)
        {
            return ValueTask.FromException<PendingAppend>(e);
        }

        var enqueued = ValidateAndEnqueueAsync(entry, ct);
        var delay = _admission.ThrottleDelay(diskPressure);
        return delay > TimeSpan.Zero ? ThrottleAsync(enqueued, delay, ct) : enqueued;
    }

    public async ValueTask<IReadOnlyList<PendingAppend>> AppendBatchAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> entries, bool isRefusable, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        if (entries.FirstOrDefault(e => e.Length > _options.EntryBytesMax) is { Length: > 0 } tooLarge)
        {
            throw TooLarge(tooLarge);
        }

        if (isRefusable)
        {
            // Admit throws if memory or disk is full. The delay that it returns is ignored: callers wait in AdmitAsync instead.
            _ = _admission.Admit(Log);
        }

        var enqueuing = _queue.EnqueueBatchAsync(entries);
        PendingAppend[] queued;
        try
        {
            queued = await enqueuing.WaitAsync(ct);
        }
        catch (OperationCanceledException)
        {
            StorageWatchdog.ObserveException(enqueuing); // Cancellation ends only the wait; the entries are still appended.
            throw;
        }

        if (_stations.IsEnabled)
        {
            Array.ForEach(queued, Emit);
        }

        return queued;
    }

    public bool IsWaitingForSpace => _admission.IsWaitingForSpace;

    public ValueTask AdmitAsync(CancellationToken ct)
    {
        var delay = _admission.Admit(Log);
        return delay > TimeSpan.Zero ? new(_admission.DelayAsync(delay, ct)) : default;
    }

    /// <inheritdoc cref="EntryQueue.OnTruncated"/>
    public void OnTruncated(LogPosition until) => _queue.OnTruncated(until);

    /// <summary>Stops accepting entries, makes the queued ones durable, and ends the segment.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.Close(MiniMilvusException.Unavailable($"log '{Log}': the writer of term {Term} is closed"));
        await Stopped;
    }

    /// <summary>Stops the writer with an error, for example because its log is being deleted or reopened in this process.</summary>
    public void Abandon(MiniMilvusException error) => Fail(error);

    /// <summary>
    /// Returns the disk pressure, or throws if the disk is full. The check reads the clock, which is too slow to do for every small entry,
    /// so a result of zero is reused for all entries that share the same flush.
    /// </summary>
    private double CheckDiskPressure()
    {
        var group = _queue.OpenGroup;
        if (group is not null && group == _groupWithoutPressure)
        {
            return 0;
        }

        var pressure = _admission.CheckDiskPressure(Log);
        _groupWithoutPressure = pressure > 0 ? null : group;
        return pressure;
    }

    private ValueTask<PendingAppend> ValidateAndEnqueueAsync(ReadOnlyMemory<byte> entry, CancellationToken ct)
    {
        if (ct.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<PendingAppend>(ct);
        }

        if (entry.Length > _options.EntryBytesMax)
        {
            return ValueTask.FromException<PendingAppend>(TooLarge(entry));
        }

        var enqueued = _queue.EnqueueAsync(entry, isAdmitted: false, ct);
        if (!_stations.IsEnabled)
        {
            return enqueued;
        }

        if (!enqueued.IsCompletedSuccessfully)
        {
            return EmitAsync(enqueued);
        }

        var queued = enqueued.Result;
        Emit(queued);
        return new(queued);
    }

    /// <summary>
    /// Applies backpressure by delaying the caller. The entry is already queued, so neither the delay nor its cancellation affects ordering
    /// or durability.
    /// </summary>
    private async ValueTask<PendingAppend> ThrottleAsync(ValueTask<PendingAppend> enqueued, TimeSpan delay, CancellationToken ct)
    {
        var pending = await enqueued;
        await _admission.DelayAsync(delay, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return pending;
    }

    private async ValueTask<PendingAppend> EmitAsync(ValueTask<PendingAppend> enqueued)
    {
        var pending = await enqueued;
        Emit(pending);
        return pending;
    }

    private void Emit(PendingAppend queued) => _stations.Emit(new StationEvent(Station.LogWriter, Log, Timestamp.Zero, queued.Position, 1));

    private MiniMilvusException TooLarge(ReadOnlyMemory<byte> entry) => MiniMilvusException.Invalid(
        ErrorReason.MessageTooLarge, $"log '{Log}': expected an entry of at most {_options.EntryBytesMax} bytes, found {entry.Length}");

    /// <summary>Marks the writer as stopped, even if the commit loop is still blocked on a hung disk.</summary>
    private void MarkStopped(Exception? error)
    {
        if (error is not null)
        {
            Fail(error);
        }

        _tail.Close();
        _stopped.TrySetResult();
    }

    private void Fail(Exception error)
    {
        _failure ??= WriterFailure.From(Log, Term, error);
        _queue.Fail(_failure);
    }
}
