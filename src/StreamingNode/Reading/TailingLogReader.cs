using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Reading;

/// <summary>
/// Station 13: delivers every message once, in order (T4). A reader at the tail is served from the owner's tail buffer. A lagging reader
/// catches up directly from Woodpecker, so replay puts no load on the owner and continues during a failover.
/// <code>
/// from ── Woodpecker ──► subscription.Start ── tail buffer ──► live
/// </code>
/// </summary>
public sealed class TailingLogReader(
    IWoodpecker woodpecker, IAssignmentResolver resolver, TimeProvider time, IStationSink stations) : ILogReader
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>How many consecutive failed reads from Woodpecker are retried, with backoff, before the error is thrown.</summary>
    private const int FailuresMax = 6;

    private readonly List<ReadCursor> _reads = [];

    /// <summary>
    /// If true, a read that starts inside a transaction skips the rest of that transaction. If false, such a read reports corruption.
    /// </summary>
    public bool StartsAnywhere { get; init; }

    /// <summary>The channel and the first unprocessed position of each active read.</summary>
    public IReadOnlyList<(PChannel Channel, LogPosition Next)> Reads
    {
        get
        {
            lock (_reads)
            {
                return [.. _reads.Select(r => (r.Channel, r.Next))];
            }
        }
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, CancellationToken ct) =>
        ReadAsync(channel, from, reserve: null, ct);

    /// <inheritdoc/>
    public async IAsyncEnumerable<LogEvent> ReadAsync(
        PChannel channel, LogPosition from, Func<long, ValueTask>? reserve, [EnumeratorCancellation] CancellationToken ct)
    {
        var assembler = new TransactionAssembler(channel, startsAnywhere: StartsAnywhere || from == LogPosition.Beginning);
        var deliverable = new List<LogMessage>();
        var (next, failures) = (from, 0);
        var openBytes = 0L;
        using var cursor = new ReadCursor(channel, from, _reads);
        while (true)
        {
            await using var owner = await FindOwnerAsync(channel, ct);
            var subscription = owner is null ? null : await SubscribeAsync(owner, channel, next, ct);
            if (subscription is not null && subscription.Start > next)
            {
                await using var entries = woodpecker.ReadAsync(channel.Name, next, subscription.Start, ct).GetAsyncEnumerator(ct);
                bool? hasEntry;
                while ((hasEntry = await MoveNextAsync(entries, canRetry: failures < FailuresMax)) == true)
                {
                    failures = 0;
                    var entry = entries.Current;
                    next = entry.Position.Next;
                    await AssembleAsync(Decode(entry));
                    foreach (var message in deliverable)
                    {
                        Emit(channel, message);
                        yield return LogEvent.Of(message);
                    }

                    deliverable.Clear();
                    cursor.MoveTo(next);
                }

                if (hasEntry is null)
                {
                    await Task.Delay(RetryDelay * (1 << failures++), time, ct);
                    continue;
                }
            }

            if (subscription is not null)
            {
                await using var frames = subscription.Frames.GetAsyncEnumerator(owner!.Token);
                while (await MoveNextAsync(frames, ct))
                {
                    if (frames.Current.Message is not { } stored)
                    {
                        if (assembler.OpenTransaction is null)
                        {
                            yield return LogEvent.Of(frames.Current.Tick);
                        }

                        continue;
                    }

                    if (stored.Position < next)
                    {
                        continue;
                    }

                    next = stored.Position.Next;
                    await AssembleAsync(stored);
                    foreach (var message in deliverable)
                    {
                        Emit(channel, message);
                        yield return LogEvent.Of(message);
                    }

                    deliverable.Clear();
                    cursor.MoveTo(next);
                }
            }

            // The owner moved, restarted, or disconnected this reader for being slow. Find the current owner and catch up.
            await Task.Delay(RetryDelay, time, ct);
        }

        ValueTask AssembleAsync(LogMessage message)
        {
            assembler.Add(message, deliverable);
            if (reserve is null || assembler.OpenTransaction is null)
            {
                openBytes = 0;
                return default;
            }

            openBytes += MessageCodec.EncodedBytes(message);
            return reserve(openBytes);
        }
    }

    /// <summary>
    /// Copies an entry that is a small slice of a log block, so that a consumer that retains its rows does not keep the whole block in
    /// memory.
    /// </summary>
    private LogMessage Decode(LogEntry entry)
    {
        var bytes = entry.Bytes;
        if (MemoryMarshal.TryGetArray(bytes, out var block) && block.Array!.Length > 2 * bytes.Length)
        {
            var copy = PooledBytes.Rent(bytes.Length, owners: 1);
            bytes.CopyTo(copy);
            PooledBytes.Of(bytes)?.Release();
            bytes = copy;
        }

        // Consumers keep the keys of deletes, and an observer of the stations may keep any message.
        var message = MessageCodec.Decode(bytes, entry.Position);
        return message.Body is InsertBody && !stations.IsEnabled ? message with { Buffer = PooledBytes.Of(bytes) } : message;
    }

    private async ValueTask<OwnerWatch?> FindOwnerAsync(PChannel channel, CancellationToken ct)
    {
        try
        {
            var (assignment, handler) = await resolver.ResolveAsync(channel, ct);
            return new OwnerWatch(resolver, assignment, handler, time, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced)
        {
            return null;
        }
    }

    private static async ValueTask<TailSubscription?> SubscribeAsync(
        OwnerWatch owner, PChannel channel, LogPosition from, CancellationToken ct)
    {
        try
        {
            return await owner.Handler.SubscribeAsync(channel, from, owner.Token);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced)
        {
            return null;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return null; // The channel has a new owner.
        }
    }

    /// <returns>Null if the log is temporarily unavailable. Retrying here saves the consumer from restarting its replay.</returns>
    private static async ValueTask<bool?> MoveNextAsync(IAsyncEnumerator<LogEntry> entries, bool canRetry)
    {
        try
        {
            return await entries.MoveNextAsync();
        }
        catch (MiniMilvusException e) when (canRetry && e.Kind == ErrorKind.Unavailable)
        {
            return null;
        }
    }

    private static async ValueTask<bool> MoveNextAsync(IAsyncEnumerator<TailFrame> frames, CancellationToken ct)
    {
        try
        {
            return await frames.MoveNextAsync();
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced)
        {
            return false;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false; // The channel has a new owner.
        }
    }

    private void Emit(PChannel channel, LogMessage message)
    {
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(Station.LogReader, channel.Name, message.CommitTick, message.Position, 1) { Message = message });
        }
    }
}
