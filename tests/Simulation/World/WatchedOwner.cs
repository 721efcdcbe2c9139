using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Simulation.World;

/// <summary>Loses replies to appends, and counts the subscribers that the tail buffer has cut off.</summary>
internal sealed class WatchedOwner(IStreamingHandler inner, double lost, Random random) : IStreamingHandler, IDisposable
{
    public async ValueTask<AppendResult> AppendAsync(
        PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt,
        CancellationToken ct)
    {
        var isLost = random.NextDouble() < lost;
        var result = await inner.AppendAsync(pchannel, term, channel, messages, attempt, ct);
        if (isLost)
        {
            throw MiniMilvusException.OutcomeUnknown("simulated: the reply was lost");
        }

        if (attempt.RepeatedSince is not null)
        {
            Happened.Shared.Add(Happened.AppendRepeated);
        }

        return result;
    }

    public ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct) =>
        inner.SignalAsync(channel, term, atLeast, ct);

    public async ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct)
    {
        var tick = await inner.GetConfirmedTickAsync(channel, term, wanted, ct);
        if (tick < wanted)
        {
            Happened.Shared.Add(Happened.ReadAtCut);
        }

        return tick;
    }

    public async ValueTask<TailSubscription> SubscribeAsync(PChannel channel, LogPosition from, CancellationToken ct)
    {
        var subscription = await inner.SubscribeAsync(channel, from, ct);
        return subscription with { Frames = WatchAsync(subscription.Frames, ct) };
    }

    public void Dispose() => (inner as IDisposable)?.Dispose();

    private static async IAsyncEnumerable<TailFrame> WatchAsync(
        IAsyncEnumerable<TailFrame> frames, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var enumerator = frames.GetAsyncEnumerator(ct);
        while (true)
        {
            try
            {
                if (!await enumerator.MoveNextAsync())
                {
                    yield break;
                }
            }
            catch (MiniMilvusException e) when (e.Message.Contains("behind the tail buffer", StringComparison.Ordinal))
            {
                Happened.Shared.Add(Happened.TailFellBehind);
                throw;
            }

            yield return enumerator.Current;
        }
    }
}
