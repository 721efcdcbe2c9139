using System.Threading.Channels;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Tail;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Station 11: acknowledges appends in log order, each only when it and all earlier ones are durable (W2). A message is published to the
/// tail buffer before its ack, so an acked row is always readable. A tick is published once all earlier messages are durable (T1).
/// </summary>
internal sealed class AckTracker(
    PChannel channel, Term term, ILogWriter writer, ChannelReader<UnackedItem> unacked, TailBuffer tail, BacklogGauge backlog,
    IStationSink stations)
{
    private TimeTick _published;

    public async Task RunAsync(CancellationToken ct)
    {
        await foreach (var item in unacked.ReadAllAsync(ct))
        {
            switch (item)
            {
                case UnackedAppend append:
                    await AckAsync(append);
                    break;
                case UnackedDuplicate duplicate:
                    duplicate.Done.TrySetResult(new Repeated(duplicate.First.Tick, duplicate.First.Receipt));
                    break;
                case UnackedTick tick:
                    Publish(tick.Tick);
                    tick.Done.TrySetResult(tick.Tick);
                    break;
                case UnackedCheckpoint checkpoint:
                    checkpoint.BeginSave();
                    break;
            }
        }
    }

    private async ValueTask AckAsync(UnackedAppend append)
    {
        try
        {
            await append.Durable;
        }
        catch (Exception e)
        {
            append.Done?.TrySetException(MiniMilvusException.OutcomeUnknown(
                $"pchannel {channel}: the log failed before the append was durable (W14): {e.Message}", e));
            throw;
        }

        foreach (var (message, bytes) in append.Messages)
        {
            tail.Publish(message, bytes);
            backlog.Add(message.Position, bytes);
        }

        var last = append.Messages[^1].Message;
        tail.Wake();
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(Station.AckTracker, channel.Name, last.TimeTick, last.Position, append.Messages.Length));
        }

        append.Done?.TrySetResult(new Written(last.TimeTick, last.Position, append.Sealed));
    }

    private void Publish(Timestamp tick)
    {
        _published = new TimeTick(term, tick, writer.Confirmed);
        tail.Publish(_published);
        tail.Wake();
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(Station.TickPublished, channel.Name, tick, _published.Confirmed, 0));
        }
    }

    /// <summary>Fails all pending items when the owner stops.</summary>
    public static void Drain(ChannelReader<UnackedItem> unacked, Exception reason)
    {
        while (unacked.TryRead(out var item))
        {
            _ = item switch
            {
                UnackedAppend { Done: { } done } => done.TrySetException(reason),
                UnackedDuplicate duplicate => duplicate.Done.TrySetException(reason),
                UnackedTick tick => tick.Done.TrySetException(reason),
                _ => false,
            };
        }
    }
}
