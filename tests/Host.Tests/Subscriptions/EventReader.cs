using System.Buffers;
using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Reads a stream and checks its order (C1).</summary>
internal sealed class EventReader(AsyncServerStreamingCall<SubscribeResponse> call) : IDisposable
{
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(2));
    private readonly Queue<Event> _ready = new();
    private ulong _lowest;

    public string Token { get; private set; } = "";

    /// <summary>One line per row or key, such as "insert 3=1" for the row with id 3 and v 1. The default partition is omitted.</summary>
    public static List<string> Lines(IEnumerable<Event> events) => [.. events.SelectMany(change =>
    {
        var json = Json(change);
        var op = $"{json.GetProperty("op")}{(change.Partition is "" or "_default" ? "" : $" {change.Partition}")}";
        return json.TryGetProperty("rows", out var rows)
            ? rows.EnumerateArray().Select(row => $"{op} {row.GetProperty("id")}={row.GetProperty("v")}")
            : json.TryGetProperty("keys", out var keys) ? keys.EnumerateArray().Select(key => $"{op} {key}") : [op];
    })];

    public static JsonElement Json(Event change)
    {
        var line = new ArrayBufferWriter<byte>();
        SubscriptionText.WriteLine(line, change);
        return JsonElement.Parse(line.WrittenSpan);
    }

    public async Task<Event> NextAsync()
    {
        while (_ready.Count == 0)
        {
            Assert.True(await MoveNextAsync(), "the stream ended");
            Assert.Null(call.ResponseStream.Current.Status);
            call.ResponseStream.Current.Events.ToList().ForEach(_ready.Enqueue);
        }

        var next = _ready.Dequeue();
        Assert.True(next.Timestamp >= _lowest, $"{next.Op} at {next.Timestamp}: expected at least {_lowest}");
        (_lowest, Token) = (next.Timestamp + (next.Op == Event.Types.Op.Watermark ? 1UL : 0), next.Token);
        return next;
    }

    /// <summary>The events, other than watermarks, before the first watermark at or above the timestamp. A drop ends them too.</summary>
    public async Task<List<Event>> UntilAsync(ulong timestamp)
    {
        List<Event> events = [];
        while (events is not [.., { Op: Event.Types.Op.Drop }])
        {
            var next = await NextAsync();
            if (next.Op != Event.Types.Op.Watermark)
            {
                events.Add(next);
            }
            else if (next.Timestamp >= timestamp)
            {
                break;
            }
        }

        return events;
    }

    /// <summary>The failure that ends the stream. Only watermarks may precede it.</summary>
    public Task<SubscribeResponse> FailureAsync() => FailureAsync(ulong.MaxValue);

    /// <param name="before">The watermarks must be below this timestamp.</param>
    public async Task<SubscribeResponse> FailureAsync(ulong before)
    {
        while (await MoveNextAsync() && call.ResponseStream.Current.Status is null)
        {
            Assert.All(call.ResponseStream.Current.Events, change => Assert.Equal(Event.Types.Op.Watermark, change.Op));
            Assert.All(call.ResponseStream.Current.Events, change => Assert.True(change.Timestamp < before, "false watermark"));
        }

        return call.ResponseStream.Current;
    }

    public Task<bool> MoveNextAsync() => call.ResponseStream.MoveNext(_limit.Token);

    public void Dispose()
    {
        call.Dispose();
        _limit.Dispose();
    }
}
