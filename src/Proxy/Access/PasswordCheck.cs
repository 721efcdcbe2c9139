using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// Verifies passwords against their hashes. Every call carries its password, so correct ones are cached. A sender's attempts are
/// serialized, and each wrong one takes a second.
/// </summary>
internal sealed class PasswordCheck(TimeProvider time)
{
    private const int Gates = 64;
    private const int CacheEntriesMax = 10_000;
    private static readonly TimeSpan s_penalty = TimeSpan.FromSeconds(1);

    /// <summary>For a user who does not exist: finding that out takes as long.</summary>
    private static readonly Lazy<string> s_nobody = new(() => PasswordHash.Of(""));
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, byte[]> _right = new(StringComparer.Ordinal);

    /// <summary>
    /// Only a sender that has logged in as a user may skip the queue. Otherwise, it could send many guesses at once and see which one is
    /// answered immediately.
    /// </summary>
    private readonly ConcurrentDictionary<(string? Kept, string Sender), bool> _loggedIn = new();

    /// <summary>A client that keeps sending an old password is delayed outside the queue, so that it blocks no other client.</summary>
    private readonly ConcurrentDictionary<(string Kept, string Mark), bool> _wrong = new();
    private readonly AsyncGate[] _gates = [.. Enumerable.Range(0, Gates).Select(_ => new AsyncGate())];

    /// <summary>Told of each comparison with a hash, which takes long on purpose.</summary>
    public Action? Compared { get; init; }

    /// <param name="kept">The user's hash; null when there is no such user.</param>
    /// <param name="sender">Where the call comes from.</param>
    public ValueTask<bool> IsRightAsync(string password, string? kept, string sender, CancellationToken ct)
    {
        var mark = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(password));
        return _loggedIn.ContainsKey((kept, sender)) && IsKnown(kept, mark)
            ? ValueTask.FromResult(true)
            : new ValueTask<bool>(CompareAsync(password, kept, mark, sender, ct));
    }

    private async Task<bool> CompareAsync(string password, string? kept, byte[] mark, string sender, CancellationToken ct)
    {
        var wrong = (kept ?? "", Convert.ToHexString(mark));
        if (!_wrong.ContainsKey(wrong))
        {
            using var turn = await _gates[(uint)sender.GetHashCode(StringComparison.Ordinal) % Gates].EnterAsync(ct);
            // Many calls may have come at once with the same password: the first one has found out for all.
            if (!_wrong.ContainsKey(wrong))
            {
                if (IsKnown(kept, mark) || MatchesHash(password, kept, mark))
                {
                    Remember(_loggedIn, (kept, sender), true);
                    return true;
                }

                Remember(_wrong, wrong, true);
                await Task.Delay(s_penalty, time, CancellationToken.None); // Disconnecting must not shorten the penalty.
                return false;
            }
        }

        await Task.Delay(s_penalty, time, ct);
        return false;
    }

    private bool MatchesHash(string password, string? kept, byte[] mark)
    {
        Compared?.Invoke();
        if (PasswordHash.Matches(password, kept ?? s_nobody.Value) && kept is not null)
        {
            Remember(_right, kept, mark); // One for each user, and one more with each change of a password.
            return true;
        }

        return false;
    }

    private static void Remember<TKey, TValue>(ConcurrentDictionary<TKey, TValue> cache, TKey key, TValue value)
        where TKey : notnull
    {
        if (cache.Count >= CacheEntriesMax)
        {
            cache.Clear();
        }

        cache[key] = value;
    }

    private bool IsKnown(string? kept, byte[] mark) =>
        kept is not null && _right.TryGetValue(kept, out var known) && CryptographicOperations.FixedTimeEquals(known, mark);
}
