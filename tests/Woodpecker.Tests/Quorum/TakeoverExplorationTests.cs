using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>
/// Every order in which a writer appends three entries to three stores while a second one takes over, and a third one after it: messages
/// arrive or never do. The decisions are the production ones.
/// </summary>
public sealed class TakeoverExplorationTests
{
    private const int Stores = 3;
    private const int Entries = 3;
    private const int Silent = -1;
    private static readonly QuorumSize s_size = new(Stores, 2);

    [Fact]
    [Trait("Speed", "Slow")]
    public void No_interleaving_of_two_takeovers_loses_an_acked_entry()
    {
        var seen = new HashSet<State> { new(default, default, default, Silent, Silent, Silent, false) };
        var next = new Queue<State>(seen);
        var completed = 0;
        while (next.TryDequeue(out var state))
        {
            Check(state);
            completed += state.End == Silent ? 0 : 1;
            foreach (var after in Steps(state).Where(seen.Add))
            {
                next.Enqueue(after);
            }
        }

        Assert.True(seen.Count > 50_000 && completed > 10_000, $"{seen.Count} states, {completed} of them completed");
    }

    /// <summary>The search finds a takeover that takes a silent store for an empty one.</summary>
    [Fact]
    public void Counting_a_silent_store_as_empty_loses_an_entry()
    {
        long?[] replies = [1, 0, null];
        var wrong = FenceDecision.TryMake(s_size, [.. replies.Select(r => r ?? 0L).Cast<long?>()])!;
        Assert.Equal((0L, 1L), (wrong.End, FenceDecision.TryMake(s_size, replies)!.End));
    }

    private static void Check(State state)
    {
        var acks = new QuorumAcks(s_size);
        for (var i = 0; i < Stores; i++)
        {
            acks.SetDurable(i, state[i].Acked);
        }

        if (state.End != Silent)
        {
            Assert.True(acks.Acked <= state.End, $"{acks.Acked} entries were acked, the segment ends at {state.End}: {state}");
            Assert.True(
                Enumerable.Range(0, Stores).Count(i => state[i].End >= state.End) >= s_size.Acks, $"too few hold the segment: {state}");
        }
    }

    private static IEnumerable<State> Steps(State state)
    {
        for (var i = 0; i < Stores; i++)
        {
            var store = state[i];

            // The first writer's next entry: stored, and the reply counted.
            var ledger = new ReplicaLedger(store.Fence, store.End);
            if (store.End < Entries && ledger.Admit(1, store.End, store.End + 1) == Admission.Accepted
                && ledger.SetDurable(1, store.End + 1))
            {
                yield return state.With(i, store with { End = store.End + 1, Acked = store.End + 1 });
            }

            foreach (var epoch in new[] { 2, 3 })
            {
                if (epoch == 3 && !state.HasThird)
                {
                    continue;
                }

                // A fence that arrives, and whose reply is heard or lost.
                if (state.Decided(epoch) == Silent && store.Reply(epoch) == 0 && new ReplicaLedger(store.Fence, store.End).TryFence(epoch))
                {
                    yield return state.With(i, store with { Fence = epoch });
                    yield return state.With(i, (store with { Fence = epoch }).WithReply(epoch, store.End + 1));
                }

                // A copy of the missing end.
                if (state.Decided(epoch) is var end && end > store.End && Decide(state, epoch)!.Targets.Contains(i)
                    && new ReplicaLedger(store.Fence, store.End).Admit(epoch, store.End, end) == Admission.Accepted)
                {
                    yield return state.With(i, store with { End = end });
                }
            }
        }

        if (!state.HasThird)
        {
            yield return state with { HasThird = true };
        }

        foreach (var epoch in new[] { 2, 3 })
        {
            if (Decide(state, epoch) is not { } decision)
            {
                continue;
            }

            if (state.Decided(epoch) == Silent)
            {
                yield return epoch == 2 ? state with { Second = (int)decision.End } : state with { Third = (int)decision.End };
            }
            else if (state.End == Silent && (epoch == 3 || !state.HasThird)
                && decision.Holders.Concat(decision.Targets).Count(i => state[i].End >= decision.End) >= s_size.Acks)
            {
                yield return state with { End = (int)decision.End }; // by compare-and-set with the log's epoch (W4, W9)
            }
        }
    }

    private static FenceDecision? Decide(State state, int epoch) =>
        FenceDecision.TryMake(
            s_size, [.. Enumerable.Range(0, Stores).Select(i => state[i].Reply(epoch) is > 0 and var reply ? reply - 1 : (long?)null)]);

    /// <param name="Acked">What the first writer has heard of.</param>
    /// <param name="Second">The reply that the second writer heard, plus one; 0: none.</param>
    private readonly record struct Store(int End, int Fence, int Acked, int Second, int Third)
    {
        public int Reply(int epoch) => epoch == 2 ? Second : Third;

        public Store WithReply(int epoch, int reply) => epoch == 2 ? this with { Second = reply } : this with { Third = reply };
    }

    /// <param name="Second">The end that the second writer decided on.</param>
    /// <param name="End">The end in the metadata.</param>
    /// <param name="HasThird">The third writer has raised the log's epoch.</param>
    private readonly record struct State(Store A, Store B, Store C, int Second, int Third, int End, bool HasThird)
    {
        public Store this[int store] => store switch { 0 => A, 1 => B, _ => C };

        public int Decided(int epoch) => epoch == 2 ? Second : Third;

        public State With(int store, Store next) =>
            store switch { 0 => this with { A = next }, 1 => this with { B = next }, _ => this with { C = next } };
    }
}
