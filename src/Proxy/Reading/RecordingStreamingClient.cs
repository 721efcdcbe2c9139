using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// Reports each append that a shard has accepted, before the client can learn of it, so that default reads see it (Q1). Recording appends
/// instead of replies also covers a request that was only partly applied, and a repeat whose first attempt went through another proxy.
/// </summary>
internal sealed class RecordingStreamingClient(IStreamingClient inner, Action<VChannel, Timestamp> record) : IStreamingClient
{
    public async ValueTask<AppendResult> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var result = await inner.AppendAsync(channel, messages, ct);
        record(channel, result.Tick);
        return result;
    }

    public async ValueTask<AppendResult> AppendKeyedAsync(
        VChannel channel, ImmutableArray<MessageBody> messages, AppendKey key, CancellationToken ct)
    {
        var result = await inner.AppendKeyedAsync(channel, messages, key, ct);
        record(channel, result.Tick);
        return result;
    }

    public ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct) =>
        inner.SignalAsync(channel, atLeast, ct);

    public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp wanted, CancellationToken ct) =>
        inner.GetConfirmedTickAsync(channel, wanted, ct);
}
