using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Model;

/// <summary>
/// Keeps a copy of a collection from its change stream, and compares it with the model at every watermark. It resumes from its last token
/// on any proxy. With a name, it starts before the first write and must never lose its position. Without one, it starts from snapshots.
/// </summary>
internal sealed class Subscriber(SimWorld world, CollectionModel model, string name)
{
    private readonly SortedDictionary<long, long> _rows = [];
    private string? _token;
    private ulong _timestamp;

    public ulong Watermark { get; private set; }

    /// <summary>Lets the story drop the collection.</summary>
    public bool IsStopped { get; set; }

    public async Task RunAsync()
    {
        while (!world.Violations.Any && !IsStopped)
        {
            await world.ClusterAsync();
            var proxy = world.PickProxy();
            var request = _token is not null ? new SubscribeRequest { Token = _token } : name == "" ? new() { Snapshot = true } : new();
            (request.CollectionName, request.Subscription) = (model.Name, name);
            var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(world.Random.Next(200, 10_000)), proxy.Process.Time);
            var stream = new Responses(this, stop);
            try
            {
                await proxy.CallAsync(async host =>
                {
                    var service = host.Service.Subscriptions!;
                    stream.Acknowledge = token => service.AcknowledgeSubscription(
                        new() { CollectionName = model.Name, Subscription = name, Token = token }, new SimCall(default));
                    await service.Subscribe(request, stream, new SimCall(stop.Token));
                    return true;
                });
            }
            catch (Exception e) when (e is ConnectionLostException or RpcException { StatusCode: StatusCode.Cancelled })
            {
                world.Log.Add($"subscriber '{name}' of {model.Name} is disconnected at {_timestamp}");
            }
            catch (Exception e)
            {
                world.Violations.Add("a call ends with a status", $"subscriber '{name}': {e}");
            }

            stream.IsClosed = true;
            if (name == "" && world.Random.Next(4) == 0)
            {
                StartOver();
            }

            await world.DelayAsync(TimeSpan.FromMilliseconds(world.Random.Next(1, 1500)));
        }
    }

    private void StartOver()
    {
        (_token, _timestamp, Watermark) = (null, 0, 0);
        _rows.Clear();
    }

    private void Receive(SubscribeResponse response, Responses stream)
    {
        if (response.Status is { Code: not 0 } failure)
        {
            world.Log.Add($"subscriber '{name}' of {model.Name}: {failure.Reason}");
            if (response.TooOld && name == "")
            {
                StartOver();
            }
            else if (!failure.Retriable && !IsStopped)
            {
                world.Violations.Add("C5 a subscriber keeps its position", $"'{name}' of {model.Name}: {failure.Reason}");
            }
        }

        foreach (var change in response.Events.TakeWhile(_ => !stream.IsClosed))
        {
            Apply(change);
            _ = name != "" && change.Op == Event.Types.Op.Watermark ? stream.Acknowledge(change.Token) : Task.CompletedTask;
            stream.IsClosed = world.Random.Next(50) == 0; // Also within a snapshot or a transaction.
        }
    }

    private void Apply(Event change)
    {
        var what = $"{change.Op} at {change.Timestamp} for subscriber '{name}'";
        if (change.Timestamp < _timestamp || (change.Timestamp <= Watermark && change.Op != Event.Types.Op.Watermark))
        {
            world.Violations.Add("C1 events are in timestamp order", $"{what} follows {_timestamp} and the watermark {Watermark}");
        }

        (_token, _timestamp) = (change.Token, change.Timestamp);
        Happened.Shared.Add(change.Resumed ? Happened.SubscriberResumed
            : change is { Source: Event.Types.Source.Snapshot, RowCount: > 0 } ? Happened.SnapshotStreamed : "a change was delivered");
        foreach (var (key, value) in model.RowsOf(change.Fields))
        {
            if (_rows.TryGetValue(key, out var old) && old == value
                && !model.Of(key).Writes.Any(write => write.Value == value && write.Op.MayRepeat))
            {
                world.Violations.Add("C2 a change is delivered once", $"{what}: key {key} = {value} follows {old}");
            }

            _rows[key] = value;
        }

        if (change.Op == Event.Types.Op.Delete)
        {
            change.Keys.IntId.Data.ToList().ForEach(key => _rows.Remove(key));
        }
        else if (change.Op == Event.Types.Op.Watermark)
        {
            model.CheckWhole(what, new ModelRead(Watermark = change.Timestamp), RowFilter.None, [.. _rows.Select(r => (r.Key, r.Value))]);
        }
    }

    private sealed class Responses(Subscriber subscriber, CancellationTokenSource stop) : IServerStreamWriter<SubscribeResponse>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Func<string, Task> Acknowledge { get; set; } = _ => Task.CompletedTask;

        public bool IsClosed { get; set; }

        public Task WriteAsync(SubscribeResponse message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(SubscribeResponse message, CancellationToken cancellationToken)
        {
            if (IsClosed)
            {
                stop.CancelAfter(TimeSpan.Zero);
            }
            else
            {
                subscriber.Receive(message.Sent(), this);
            }

            return Task.CompletedTask;
        }
    }
}
