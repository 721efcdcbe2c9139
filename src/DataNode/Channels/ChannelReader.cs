using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.DataNode.Checkpoints;

namespace MiniMilvus.DataNode.Channels;

/// <summary>Station 13 on the data node: reads a pchannel, resumes after outages, and delivers each message once (T4).</summary>
internal sealed class ChannelReader(
    ILogReader log, PChannel channel, LogPosition from, DataNodeOptions options, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private ReadProgress _progress = new(new ResumePoint(from, default));
    private LogPosition? _lastBeforeReconnect;
    private IAsyncEnumerator<LogEvent>? _events;
    private readonly Backoff _backoff = new(time, options.RetryDelayMin, options.RetryDelayMax);

    /// <summary>Returns the next message or tick. Calls must not overlap.</summary>
    public async ValueTask<LogEvent> NextAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                _events ??= log.ReadAsync(channel, _progress.Point.Position, ct).GetAsyncEnumerator(ct);
                while (await _events.MoveNextAsync())
                {
                    var next = _events.Current;
                    if (next.Message is { } message && IsDuplicate(message.Position))
                    {
                        continue;
                    }

                    _backoff.Reset();
                    _progress.Advance(next);
                    return next;
                }

                ct.ThrowIfCancellationRequested();
                Log.WillRetry(logger, $"reading {channel}", _backoff.Next, "the read ended");
            }
            catch (MiniMilvusException e) when (e.IsRetriable)
            {
                Log.WillRetry(logger, $"reading {channel}", _backoff.Next, e.Message);
            }

            await DisposeAsync();
            _lastBeforeReconnect = _progress.Last;
            await _backoff.WaitAsync(ct);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_events is { } events)
        {
            _events = null;
            await events.DisposeAsync();
        }
    }

    private bool IsDuplicate(LogPosition position)
    {
        if (_progress.Last is not { } last || position > last)
        {
            return false;
        }

        return position <= _lastBeforeReconnect
            ? true // Expected: after a reconnect, the last transaction is read again from its start.
            : throw MiniMilvusException.Corrupted($"{channel}: expected a message above {last}, found one at {position} (T4)");
    }
}
