using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Subscriptions.Reading;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>Milvus's DumpMessages: the committed messages of one pchannel, in the log's own encoding.</summary>
internal sealed class MessageDump(
    Catalog catalog, SubscriptionSources sources, SharedTails tails, SubscriberRegistry registry, DatabaseRestrictions restrictions,
    ProxyOptions options, TimeProvider time)
{
    public async Task RunAsync(
        DumpMessagesRequest request, Caller caller, Func<DumpMessagesResponse, CancellationToken, Task> write, CancellationToken ct)
    {
        var channel = new PChannel(request.Pchannel);
        var channels = (await catalog.FreshAsync(ct)).Assignments.Keys.ToList();
        if (!channels.Contains(channel))
        {
            throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound,
                $"pchannel: expected one of {string.Join(", ", channels)}, found {Excerpt.Of(request.Pchannel)}");
        }

        var (position, index) = Parse(request.StartMessageId?.Id ?? "");
        var skipped = request.IncludeStartMessage || request.StartMessageId?.Id is null or "" ? index : index + 1;
        var end = request.EndTimetick == 0 ? Timestamp.Max : new Timestamp(request.EndTimetick);
        var after = new Timestamp(Math.Max(request.StartTimetick, 1) - 1);
        using var subscriber = registry.Admit(caller, "", isExempt: caller.User.Length == 0); // Dumps must leave slots for subscribers.
        await using var lease = tails.Open([channel]);
        using var memory = sources.Room.BeginStream();
        await using var merge = new LogMerge(lease.Tails, sources.Log, null, Timestamp.Zero, [position], memory, options, time);
        for (var reached = Timestamp.Zero; ;)
        {
            var changed = merge.Changed;
            var state = merge.Peek();
            if (state.Complete >= end)
            {
                return;
            }

            await catalog.RequireLeaseAsync(ct);
            caller.Authorize(request);
            reached = merge.TakeWatermark(state, reached) ? state.Complete : reached; // Ticks let an idle log reach the end.
            if (state.Next is not { } commit)
            {
                await changed.WaitAsync(ct);
                continue;
            }

            foreach (var (i, message) in commit.Messages.Index().Skip(commit.Start == position ? skipped : 0))
            {
                if (message.Channel is not null && commit.Tick > after)
                {
                    if (catalog.Current.FindCollection(message.Channel.Value) is { } collection)
                    {
                        restrictions.Check("DumpMessages", collection.Database);
                    }

                    var response = new DumpMessagesResponse { Message = ToWire(message, i) };
                    await memory.SendAsync(write(response, ct), response.Message.Payload.Length);
                }
            }

            merge.Take();
        }
    }

    private static LogMessage WithoutTokens(LogMessage message) =>
        message.Body is InsertBody insert ? message with { Body = insert with { Texts = [] } } : message;

    /// <summary>An id names the start of the commit, because a read from inside a transaction would skip the rest of it.</summary>
    private static ImmutableMessage ToWire(LogMessage message, int index) => new()
    {
        Id = new MessageID { Id = $"{message.ResumePosition}{(index > 0 ? $"+{index}" : "")}", WALName = WALName.WoodPecker },
        Payload = UnsafeByteOperations.UnsafeWrap(MessageCodec.Encode(WithoutTokens(message))),
        Properties =
        {
            ["type"] = message.Type.ToString(),
            ["vchannel"] = message.Channel!.Value.Name,
            ["timetick"] = message.CommitTick.Value.ToString(CultureInfo.InvariantCulture),
        },
    };

    private static (LogPosition Position, int Index) Parse(string id)
    {
        try
        {
            var parts = id.Split('+', 2);
            var index = parts.Length == 1 ? 0 : int.Parse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture);
            return (id.Length == 0 ? LogPosition.Beginning : LogPosition.Parse(parts[0]), index);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw MiniMilvusException.Invalid($"start_message_id: expected the id of a message, such as '0/42', found {Excerpt.Of(id)}");
        }
    }
}
