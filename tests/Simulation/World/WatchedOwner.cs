using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Simulation.World;

/// <summary>Loses replies to appends, bounds the rounds of a replacement, and counts the subscribers that were cut off.</summary>
internal sealed class WatchedOwner(IStreamingHandler inner, double lost, Random random, Violations violations)
    : IStreamingHandler, IDisposable
{
    /// <summary>Only older requests spoil a turn, and no scenario has more concurrent replacements than this.</summary>
    private const int SpoiledTurnsMax = 4;

    private readonly Dictionary<(VChannel Shard, Term Term, Timestamp Request), int> _spoiledTurns = [];

    public async ValueTask<AppendOutcome> AppendAsync(
        PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt,
        CancellationToken ct)
    {
        var isLost = random.NextDouble() < lost;
        var result = await inner.AppendAsync(pchannel, term, channel, messages, attempt, ct);
        if (result is Stale { Cause: StaleCause.Rows } && attempt.Condition is { Filter: not null, WaitsSince: var request }
            && request != Timestamp.Max)
        {
            var spoiled = _spoiledTurns.GetValueOrDefault((channel, term, request)) + 1;
            _spoiledTurns[(channel, term, request)] = spoiled;
            if (spoiled > SpoiledTurnsMax)
            {
                violations.Add("S22 no writer starves a replacement", $"{channel}: a replacement lost {spoiled} rounds during its turn");
            }
        }

        if (isLost)
        {
            throw MiniMilvusException.OutcomeUnknown("simulated: the reply was lost");
        }

        Happened.Shared.AddIf(result is Stale { Cause: StaleCause.Turn }, Happened.WriteYielded);
        if (attempt.RepeatedSince is not null)
        {
            Happened.Shared.Add(Happened.AppendRepeated);
        }

        return result;
    }

    public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct) =>
        inner.FindReceiptAsync(shard, term, key, ct);

    public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct) =>
        inner.FindTombstonesAsync(shard, term, documents, ct);

    public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct) =>
        inner.CheckKeysAsync(shard, term, claim, ct);

    public ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct) =>
        inner.ReserveAsync(shard, term, turn, ct);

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
