using System.Runtime.CompilerServices;

namespace MiniMilvus.Storage.Catalog;

/// <summary>
/// Caches what was parsed from the text of a request, so that a repeated request is not parsed again. Nothing is ever invalidated: an
/// entry serves only the catalog record that it was parsed against, and any change replaces that record.
/// <para>
/// Each key maps to one slot, so the cache is bounded and needs no lock. A key takes its slot on its second consecutive miss there, so
/// requests that never repeat evict nothing and retain nothing.
/// </para>
/// </summary>
/// <typeparam name="T">Must be immutable, because concurrent requests share it.</typeparam>
internal sealed class PlanCache<T>
{
    public const int Slots = 256;

    /// <summary>Longer keys, such as filters with long lists, are not cached. This bounds the size of an entry.</summary>
    public const int KeyLengthMax = 1024;

    private readonly Entry?[] _entries = new Entry[Slots];
    private readonly int[] _lastMissed = new int[Slots];

    /// <param name="record">Compared by reference, and not kept alive.</param>
    /// <param name="key">Everything else that <paramref name="parse"/> depends on.</param>
    public T GetOrParse(object record, ReadOnlySpan<string> key, Func<T> parse)
    {
        if (HashOf(record, key) is not { } hash)
        {
            return parse();
        }

        var slot = (uint)hash % Slots;
        if (Volatile.Read(ref _entries[slot]) is { } entry && entry.Record.Target == record && key.SequenceEqual(entry.Key))
        {
            return entry.Value;
        }

        var value = parse();
        if (Interlocked.Exchange(ref _lastMissed[slot], hash) == hash)
        {
            Volatile.Write(ref _entries[slot], new Entry(new WeakReference(record), [.. key], value));
        }

        return value;
    }

    /// <summary>Null if the key is too long.</summary>
    private static int? HashOf(object record, ReadOnlySpan<string> key)
    {
        var (hash, length) = (default(HashCode), key.Length);
        hash.Add(RuntimeHelpers.GetHashCode(record));
        foreach (var text in key)
        {
            length += text.Length;
            if (length > KeyLengthMax)
            {
                return null;
            }

            hash.Add(text.GetHashCode(StringComparison.Ordinal));
        }

        return hash.ToHashCode();
    }

    private sealed record Entry(WeakReference Record, string[] Key, T Value);
}
