using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Writes;

// Two attempts of an insert with generated ids. The first reached only shard 0:
//
//              shard 0 (rows 0 and 2)               shard 1 (rows 1 and 3)
//   attempt 1  written, with the receipt "from 100"  not reached
//   attempt 2  not written: "from 100"               written, with the receipt "from 200"
//   reply      ids of rows 0 and 2 derived from 100  ids of rows 1 and 3 derived from 200
//
// Every attempt sends the same rows to the same shard, and each shard applies the first attempt that reaches it. The shards therefore
// need no coordination, and concurrent attempts get the same reply.

/// <summary>One attempt of a write with an idempotency key (S14, decision 23). It collects the result of each shard.</summary>
/// <param name="otherFingerprints">Those that an earlier attempt may have had, under an older schema.</param>
internal sealed class KeyedRequest(IdempotencyKey key, ulong fingerprint, Lazy<ulong[]> otherFingerprints)
{
    private readonly ConcurrentDictionary<VChannel, (ReadOnlyMemory<byte> Result, bool IsRepeat, Timestamp Tick)> _shards = [];
    private readonly ConcurrentDictionary<VChannel, int> _deleted = [];

    public bool MayBeRepeat => key.MayBeRepeat;

    /// <summary>Whether the result in each receipt ends with <see cref="ShardWrite.Deleted"/>.</summary>
    public bool IsReplacement { get; init; }

    /// <summary>For a replacement: the number of other rows that the shards deleted.</summary>
    public int? Deleted => IsReplacement ? _deleted.Values.Sum() : null;

    /// <summary>Whether some shard had already applied the request.</summary>
    public bool IsRepeat => _shards.Any(shard => shard.Value.IsRepeat);

    /// <summary>Whether some shard was unreachable or could not tell the outcome.</summary>
    public bool IsUnanswered { get; private set; }

    /// <summary>The result in the receipt of each shard that replied.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Results => _shards.Select(shard => shard.Value.Result);

    public Timestamp Tick => _shards.Max(shard => shard.Value.Tick);

    public bool HasReceipt(VChannel shard) => _shards.ContainsKey(shard);

    /// <summary>Whether the shard applied an earlier attempt instead of this one.</summary>
    /// <param name="result">The result of the attempt that it applied.</param>
    public bool TryGetEarlier(VChannel shard, out ReadOnlyMemory<byte> result)
    {
        (result, var isRepeat, _) = _shards.GetValueOrDefault(shard);
        return isRepeat;
    }

    /// <summary>Assigns rows that have no primary key to shards in turn, beginning with a shard that depends on the key.</summary>
    public int[] Spread(int rows, int shards)
    {
        var first = (int)(Hash("") % (uint)shards);
        return [.. Enumerable.Range(first, rows).Select(row => row % shards)];
    }

    /// <summary>
    /// Adds a write without rows for each other shard, because an earlier attempt may have written to it: one with another payload, or a
    /// delete that matched other rows. A replacement already covers all shards.
    /// </summary>
    public ImmutableArray<ShardWrite> WithOtherShards(ImmutableArray<ShardWrite> writes, ImmutableArray<VChannel> shards) =>
        MayBeRepeat && !IsReplacement
            ? [.. writes, .. shards.Except(writes.Select(write => write.Channel)).Select(shard => new ShardWrite(shard, [], 0))]
            : writes;

    public async ValueTask<AppendOutcome> AppendAsync(IWriteClient streaming, ShardWrite write, CancellationToken ct)
    {
        var sent = KeyOf(write.Channel, fingerprint, Encode(write));
        try
        {
            var outcome = await streaming.WriteAsync(write.Channel, write.Messages, write.Condition, sent, ct);
            if (outcome is Written written)
            {
                Remember(write.Channel, sent.Receipt, written.Tick, isRepeat: false);
            }
            else if (outcome is Repeated repeated)
            {
                Remember(write.Channel, repeated.Receipt, repeated.Tick, isRepeat: true);
            }

            return outcome;
        }
        catch (MiniMilvusException e) when (MayBeMismatch(e) && otherFingerprints.Value.Length > 0)
        {
            if (await LookUpAsync(streaming, write.Channel, ct) is { } first)
            {
                return first;
            }

            throw; // The key is unused, so the write was invalid for another reason.
        }
        catch (MiniMilvusException e)
        {
            NoteFailure(e);
            throw;
        }
    }

    /// <summary>Collects the receipt of a shard, if it has one. Nothing is written.</summary>
    public async Task<Repeated?> LookUpAsync(IWriteClient streaming, VChannel shard, CancellationToken ct)
    {
        for (var others = 0; ; others++)
        {
            try
            {
                var tried = others == 0 ? fingerprint : otherFingerprints.Value[others - 1];
                var first = await streaming.FindReceiptAsync(shard, KeyOf(shard, tried, result: default), ct);
                if (first is not null)
                {
                    Remember(shard, first.Receipt, first.Tick, isRepeat: true);
                }

                return first;
            }
            catch (MiniMilvusException e) when (MayBeMismatch(e) && others < otherFingerprints.Value.Length)
            {
                continue;
            }
            catch (MiniMilvusException e)
            {
                NoteFailure(e);
                throw;
            }
        }
    }

    /// <summary>Whether an attempt has written the last shard. If so, this collects the receipts that the reply needs.</summary>
    public async ValueTask<bool> HasEndedAsync(IWriteClient streaming, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        foreach (var shard in shards.Reverse())
        {
            if (!HasReceipt(shard) && await LookUpAsync(streaming, shard, ct) is null)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether the shard may have a receipt with another fingerprint.</summary>
    private static bool MayBeMismatch(MiniMilvusException e) => e is { Kind: ErrorKind.Invalid, Reason: ErrorReason.InvalidParameter };

    private static ReadOnlyMemory<byte> Encode(ShardWrite write)
    {
        if (write.Deleted is not { } deleted)
        {
            return write.Result;
        }

        var result = new byte[write.Result.Length + sizeof(int)];
        write.Result.CopyTo(result);
        BinaryPrimitives.WriteInt32LittleEndian(result.AsSpan(write.Result.Length), deleted);
        return result;
    }

    private void NoteFailure(MiniMilvusException e) => IsUnanswered |=
        e is { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown, Reason: not (ErrorReason.RateLimited or ErrorReason.DiskFull) };

    private AppendKey KeyOf(VChannel shard, ulong payload, ReadOnlyMemory<byte> result) =>
        new(new WriteReceipt(Hash(shard.Name), payload, result))
        {
            SentAfter = key.SentAfter,
            User = key.User,
            IsOriginal = key.IsOriginal,
        };

    private void Remember(VChannel shard, WriteReceipt receipt, Timestamp tick, bool isRepeat)
    {
        var result = receipt.Result;
        if (IsReplacement && result.Length >= sizeof(int))
        {
            _deleted[shard] = BinaryPrimitives.ReadInt32LittleEndian(result.Span[^sizeof(int)..]);
            result = result[..^sizeof(int)];
        }

        _shards[shard] = (result, isRepeat, tick);
    }

    private UInt128 Hash(string scope) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{scope}\n{key.Text}")));
}
