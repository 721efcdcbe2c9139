using System.Buffers;
using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// Finds out at start what a store does with conditional puts, by trying: one put against an object that is there, then rounds of racers on
/// scratch keys under <see cref="Scratch"/>, which it removes. What it cannot decide is Unavailable, never a guess. Some stores (Google
/// Cloud Storage, R2) take about one write a second to a key and answer 429 to more, so whatever is Unavailable is tried again after a
/// pause.
/// </summary>
/// <param name="storeName">The store as messages name it.</param>
/// <param name="condition">How the store is told, as "header: value".</param>
/// <param name="random">Names the scratch keys, so that two processes that start at once do not meet on them.</param>
public sealed class ConditionalPutProbe(IObjectStore store, string storeName, string condition, Random random, TimeProvider time)
{
    public const string Scratch = "probe/";
    private const int Racers = 8;
    private const int Rounds = 3;
    private static readonly TimeSpan s_cleaningMax = TimeSpan.FromSeconds(10);
    private readonly string _prefix = string.Create(CultureInfo.InvariantCulture, $"{Scratch}{random.NextInt64():x16}/");
    private readonly List<string> _keys = [];
    private readonly StartupRetry _retry = new(time);
    private int _races;

    public ConditionalPutProbe(S3ObjectStore store, Random random, TimeProvider time)
        : this(store, store.Options.Name, $"{store.Options.Profile.IfAbsent.Key}: {store.Options.Profile.IfAbsent.Value}", random, time)
    {
    }

    /// <summary>Does not judge: <see cref="StoreCapabilities.RequireSafe"/> does.</summary>
    public ValueTask<StoreCapabilities> RunAsync(CancellationToken ct) => RunAsync(recorded: null, ct);

    /// <param name="recorded">The result of an earlier start. If it is this store's, one race is enough to confirm it.</param>
    internal async ValueTask<StoreCapabilities> RunAsync(StoreCapabilities? recorded, CancellationToken ct)
    {
        try
        {
            if (recorded is { ConditionalPuts: ConditionalPuts.Honoured, ReadsAfterWrites: true }
                && (recorded.Store, recorded.Condition) == (storeName, condition) && await IsStillHonoredAsync(ct))
            {
                await CleanAsync(ct);
                return recorded;
            }

            var (puts, evidence) = await TryConditionsAsync(ct);
            var stale = await FindStaleReadAsync("again", ct);
            if (stale is not null && _retry.HasRetried)
            {
                // A failed write that arrives late looks like a stale read (W14).
                stale = await FindStaleReadAsync("once-more", ct);
            }

            await CleanAsync(ct);
            return new StoreCapabilities(storeName, condition, puts, stale is null, stale ?? evidence);
        }
        catch
        {
            await CleanAfterFailureAsync();
            throw;
        }
    }

    private async ValueTask CleanAfterFailureAsync()
    {
        using var limit = new CancellationTokenSource(s_cleaningMax, time);
        try
        {
            await CleanAsync(limit.Token);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            // The store does not answer; what the probe failed with says so.
        }
    }

    /// <summary>Takes two round trips. After any unexpected or missing answer, the full probe decides.</summary>
    private async ValueTask<bool> IsStillHonoredAsync(CancellationToken ct)
    {
        const string Name = "known";
        var outcomes = await Task.WhenAll(
            PutAsync(Name, 0, PutCondition.Absent, ct).AsTask(), PutAsync(Name, 1, PutCondition.Absent, ct).AsTask());
        if (outcomes.Count(outcome => outcome is Outcome.Won) != 1)
        {
            return false;
        }

        var (late, stored, isListed) =
            (PutAsync(Name, 2, PutCondition.Absent, ct).AsTask(), ReadAsync(Name, ct).AsTask(), ListsAsync(Name, ct).AsTask());
        await Task.WhenAll(late, stored, isListed);
        return await late is Outcome.Lost && await stored == Array.IndexOf(outcomes, Outcome.Won) && await isListed;
    }

    private async ValueTask<(ConditionalPuts Puts, string Evidence)> TryConditionsAsync(CancellationToken ct)
    {
        // This result is saved permanently, so one reply is not enough.
        if (await PutAsync("first", 0, PutCondition.Absent, ct) is Outcome.NotSupported
            && await PutAsync("first", 0, PutCondition.Absent, ct) is Outcome.NotSupported)
        {
            return (ConditionalPuts.NotSupported, "it answered 501");
        }

        if (await PutAsync("first", 1, PutCondition.Absent, ct) is Outcome.Won)
        {
            return (ConditionalPuts.Ignored, "a second put of the same key succeeded");
        }

        return await _retry.RunAsync(() => RaceAsync(ct), ct);
    }

    private async ValueTask<(ConditionalPuts Puts, string Evidence)> RaceAsync(CancellationToken ct)
    {
        var decided = 0;
        for (var round = 0; round < Rounds; round++)
        {
            var name = $"race-{_races++}";
            var outcomes = await Task.WhenAll(Enumerable.Range(0, Racers).Select(i => PutAsync(name, i, PutCondition.Absent, ct).AsTask()));
            var winners = Enumerable.Range(0, Racers).Where(i => outcomes[i] is Outcome.Won).ToList();
            var stored = await ReadAsync(name, ct);
            if (winners.Count > 1)
            {
                return (ConditionalPuts.Ignored, $"{winners.Count} of {Racers} racers for one key won");
            }

            if (winners.Count == 1 && stored != winners[0])
            {
                return (ConditionalPuts.Ignored, "the object of a race's winner was replaced by a loser's");
            }

            decided += winners.Count;
        }

        return decided > 0
            ? (ConditionalPuts.Honoured, $"one of {Racers} racers won, {decided} times")
            : throw MiniMilvusException.Unavailable($"{storeName}: no winner in any of {Rounds} races of conditional puts ('{condition}'), "
                + "so support for them is unknown");
    }

    /// <summary>What a read got wrong; null when each read showed the write before it.</summary>
    private async ValueTask<string?> FindStaleReadAsync(string name, CancellationToken ct)
    {
        for (var value = 0; value < Rounds; value++)
        {
            await PutAsync(name, value, PutCondition.Always, ct);
            if (await ReadAsync(name, ct) != value)
            {
                return "a get after a put showed an older object";
            }

            if (await HeadAsync(name, ct) is null || !await ListsAsync(name, ct))
            {
                return "an object that had been put was not found";
            }
        }

        await DeleteAsync(name, ct);
        return await HeadAsync(name, ct) is not null || await ListsAsync(name, ct)
            ? "an object that had been deleted was found"
            : null;
    }

    private async ValueTask<Outcome> PutAsync(string name, int value, PutCondition how, CancellationToken ct)
    {
        lock (_keys)
        {
            if (!_keys.Contains(name))
            {
                _keys.Add(name);
            }
        }

        var isRace = how is PutCondition.IfAbsent && name != "first";
        try
        {
            var bytes = new ReadOnlySequence<byte>([(byte)value]);
            await (isRace ? store.PutAsync(_prefix + name, bytes, how, ct)
                : _retry.RunAsync(() => store.PutAsync(_prefix + name, bytes, how, ct), ct));
            return Outcome.Won;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            return Outcome.Lost;
        }
        catch (MiniMilvusException e) when (e is { Kind: ErrorKind.Invalid, Reason: ErrorReason.NotSupported })
        {
            return Outcome.NotSupported;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && isRace)
        {
            return Outcome.Unknown; // a race goes on without it; everything else must be known
        }
    }

    private async ValueTask<int> ReadAsync(string name, CancellationToken ct)
    {
        try
        {
            return (await _retry.RunAsync(() => store.GetAsync(_prefix + name, ct), ct)).Span is [var value] ? value : -1;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return -1;
        }
    }

    private ValueTask<ObjectInfo?> HeadAsync(string name, CancellationToken ct) =>
        _retry.RunAsync(() => store.HeadAsync(_prefix + name, ct), ct);

    private ValueTask<bool> ListsAsync(string name, CancellationToken ct) =>
        _retry.RunAsync(() => store.ListAsync(_prefix, ct).AnyAsync(info => info.Key == _prefix + name, ct), ct);

    private async ValueTask CleanAsync(CancellationToken ct)
    {
        foreach (var name in _keys)
        {
            await DeleteAsync(name, ct);
        }
    }

    private ValueTask<bool> DeleteAsync(string name, CancellationToken ct) => _retry.RunAsync(async () =>
    {
        await store.DeleteAsync(_prefix + name, ct);
        return true;
    }, ct);

    private enum Outcome
    {
        Won,
        Lost,
        NotSupported,
        Unknown,
    }
}
