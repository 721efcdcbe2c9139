using System.Buffers.Binary;
using System.Collections;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

// A generated key is the deployment's origin plus an id from the coordinator:
//
//   0               1.8e15             2^52 = 4.5e15                       6.8e15    2^53 = 9.0e15
//   row numbers     Unix time in µs    the origins, by a hash of the                 JavaScript's last
//                                      deployment's random id                        exact integer
//
// No id is granted twice, so the keys of a deployment are unique, also among forks and whatever the clock does. Those of another deployment
// start about 10^15 away. If a client supplies a key that is soon to be generated, such as the highest plus one, the ids skip past it.

/// <summary>Generates primary keys that no row has yet, so that an insert need not replace any (S20).</summary>
internal sealed class KeyGenerator(IIdAllocator ids, Func<CancellationToken, ValueTask<string?>> readDeploymentId)
{
    private const long Origins = 1L << 51;

    /// <summary>How far above its restored keys a collection may continue.</summary>
    private const long RestoreGapMax = 1L << 40;

    /// <summary>Leaves 10^15 keys that are exact in JavaScript. A restored key above it is one that a client has supplied.</summary>
    private const long RestoredKeyMax = (1L << 53) - (1L << 50);

    /// <summary>Supplied keys that are further ahead are ignored. Otherwise, one large key would use up all ids.</summary>
    private const int SkipMax = 1 << 30;

    /// <summary>Leaves room for a client that continues to count up from the keys that it has supplied.</summary>
    private const int SkipMargin = 1 << 24;

    private long _deploymentOrigin;

    /// <summary>No id below this will be granted again.</summary>
    private long _grantedBelow;

    public async ValueTask<Column> NewAsync(CollectionRecord collection, int count, CancellationToken ct)
    {
        var first = await AllocateAsync(collection, count, ct);
        var numbers = new long[count];
        for (var row = 0; row < count; row++)
        {
            numbers[row] = first + row;
        }

        return GeneratedKeys.ToColumn(collection.Schema.PrimaryKey, numbers);
    }

    /// <returns>The keys, and for a request with an idempotency key the result to store in its receipts.</returns>
    public async ValueTask<(Column Keys, byte[] Result)> NewAsync(
        CollectionRecord collection, int count, KeyedRequest? keyed, CancellationToken ct) => keyed is null
            ? (await NewAsync(collection, count, ct), [])
            : await RepeatableIds.NewAsync(this, collection, keyed.Spread(count, collection.Channels.Length), isGenerated: null, ct);

    /// <summary>Replaces some of the keys of an upsert by new ones.</summary>
    /// <inheritdoc cref="NewAsync(CollectionRecord, int, KeyedRequest?, CancellationToken)"/>
    public async ValueTask<(Column Keys, byte[] Result)> NewWhereAsync(
        CollectionRecord collection, Column given, BitArray isGenerated, KeyedRequest? keyed, CancellationToken ct)
    {
        if (!isGenerated.HasAnySet())
        {
            return (given, []);
        }

        var (generated, result) = keyed is null
            ? (await NewBesideAsync(collection, given, ct), [])
            : await RepeatableIds.NewAsync(this, collection, RepeatableIds.ShardsOf(collection, given), isGenerated, ct);
        return (KeyColumns.Choose(given, generated, isGenerated.Get), result);
    }

    /// <summary>New keys in the shards of the old ones, so that each round and each attempt sends a row to the same shard.</summary>
    private async ValueTask<Column> NewBesideAsync(CollectionRecord collection, Column old, CancellationToken ct)
    {
        var shards = collection.Channels.Length;
        if (shards == 1)
        {
            return await NewAsync(collection, old.Count, ct);
        }

        var wanted = Enumerable.Range(0, old.Count)
            .GroupBy(row => RowBatch.KeyOf(old, row).ShardAmong(shards))
            .ToDictionary(g => g.Key, g => new Queue<int>(g));
        var (tried, picks) = (new List<Column>(), new RowPick[old.Count]);
        for (var left = old.Count; left > 0;)
        {
            tried.Add(await NewAsync(collection, left + (8 * shards), ct));
            for (var i = 0; i < tried[^1].Count; i++)
            {
                var shard = RowBatch.KeyOf(tried[^1], i).ShardAmong(shards);
                if (wanted.TryGetValue(shard, out var rows) && rows.TryDequeue(out var row))
                {
                    picks[row] = new RowPick(tried.Count - 1, i);
                    left--;
                }
            }
        }

        return ResultColumnGather.Pick([.. tried], picks);
    }

    /// <summary>Keeps the keys that a client has supplied from being generated later. Call it before they are written.</summary>
    public async ValueTask ReserveAsync(CollectionRecord collection, Column? supplied, CancellationToken ct)
    {
        var field = collection.Schema.PrimaryKey;
        if (supplied is null || !field.IsAutoId)
        {
            return;
        }

        var origin = await OriginAsync(collection, ct);
        var grantedBelow = Volatile.Read(ref _grantedBelow);
        var ahead = new List<long>();
        for (var row = 0; row < supplied.Count; row++)
        {
            if (GeneratedKeys.IdOf(field, RowBatch.KeyOf(supplied, row), origin) is { } id && id >= grantedBelow)
            {
                ahead.Add(id);
            }
        }

        if (ahead.Count == 0)
        {
            return;
        }

        var current = await AllocateIdsAsync(1, ct);
        var distance = ahead.Select(id => id - current).Where(steps => steps <= SkipMax).DefaultIfEmpty().Max();
        if (distance > 0)
        {
            await AllocateIdsAsync((int)distance + SkipMargin, ct);
        }
    }

    /// <summary>Returns the first of consecutive numbers, which <see cref="GeneratedKeys"/> turns into keys.</summary>
    public async ValueTask<long> AllocateAsync(CollectionRecord collection, int count, CancellationToken ct)
    {
        var field = collection.Schema.PrimaryKey;
        var origin = await OriginAsync(collection, ct);
        var first = await AllocateIdsAsync(count, ct);
        if (first + count > GeneratedKeys.CapacityOf(field))
        {
            throw MiniMilvusException.Invalid($"field '{field.Name}': max_length {field.MaxLength} is too short for more generated keys; "
                + $"raise it to {GeneratedKeys.DecimalLength} by altering the field");
        }

        return origin + first;
    }

    private async ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct)
    {
        var first = await ids.AllocateIdsAsync(count, ct);
        Volatile.Write(ref _grantedBelow, first + count); // If calls race, the lower bound may win, which is also true.
        return first;
    }

    /// <summary>The origin must stay the same in every release, or a new one could generate the keys of an old one again.</summary>
    private async ValueTask<long> OriginAsync(CollectionRecord collection, CancellationToken ct)
    {
        var origin = Volatile.Read(ref _deploymentOrigin);
        if (origin == 0)
        {
            var deployment = await readDeploymentId(ct)
                ?? throw MiniMilvusException.Unavailable("cannot generate keys: the deployment has no id yet");
            origin = GeneratedKeys.Lowest + Hash(deployment, Origins);
            Volatile.Write(ref _deploymentOrigin, origin);
        }

        var restored = AutoIdProperties.AboveOf(collection);
        if (restored < origin || restored > RestoredKeyMax)
        {
            return origin;
        }

        // Keys keep ascending after a restore. The gap keeps them apart from those that the backup's source continues to generate.
        return restored + Hash(FormattableString.Invariant($"{origin} {restored}"), RestoreGapMax);
    }

    private static long Hash(string text, long range) =>
        (long)(BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))) % (ulong)range);
}
