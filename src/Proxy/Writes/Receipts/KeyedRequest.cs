using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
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
    /// Adds the key to the writes. The other shards get a write without rows, because an earlier attempt may have written to them: one
    /// with another payload, or a delete that matched other rows.
    /// </summary>
    /// <param name="resultOf">The result to store in the receipt of a write.</param>
    public ImmutableArray<ShardWrite> Attach(
        IEnumerable<VChannel> shards, ImmutableArray<ShardWrite> writes, Func<ShardWrite, ReadOnlyMemory<byte>> resultOf) =>
    [
        .. writes.Select(write => write with { Request = this, Result = resultOf(write) }),
        .. shards.Where(shard => MayBeRepeat && !writes.Any(write => write.Channel == shard)).Select(WithoutRows),
    ];

    public ShardWrite WithoutRows(VChannel shard) => new(shard, [], 0) { Request = this };

    public async ValueTask<AppendResult> AppendAsync(
        IStreamingClient streaming, ShardWrite write, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var receipt = new WriteReceipt(Hash(write.Channel.Name), fingerprint, Encode(write));
        var sent = new AppendKey(receipt) { SentAfter = key.SentAfter, IsLookup = write.IsLookup, User = key.User };
        MiniMilvusException? rejection = null;
        for (var other = 0; ; other++)
        {
            try
            {
                var appended = await streaming.AppendKeyedAsync(write.Channel, sent.IsLookup ? [] : messages, sent, ct);
                var result = (appended.Earlier ?? receipt).Result;
                if (IsReplacement && result.Length >= sizeof(int))
                {
                    _deleted[write.Channel] = BinaryPrimitives.ReadInt32LittleEndian(result.Span[^sizeof(int)..]);
                    result = result[..^sizeof(int)];
                }

                _shards[write.Channel] = (result, appended.Earlier is not null, appended.Tick);
                return appended;
            }
            catch (MiniMilvusException e) when (e is { Kind: ErrorKind.Invalid, Reason: ErrorReason.InvalidParameter })
            {
                // The shard may have a receipt with another fingerprint. Lookups find out, and write nothing.
                rejection ??= e;
                if (other == otherFingerprints.Value.Length)
                {
                    throw;
                }

                sent = sent with { Receipt = receipt with { Fingerprint = otherFingerprints.Value[other] }, IsLookup = true };
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.WriteConflict && rejection is not null)
            {
                throw rejection; // The key is unused, so the write was invalid for another reason.
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
            {
                IsUnanswered |= e.Reason is not (ErrorReason.RateLimited or ErrorReason.DiskFull);
                throw;
            }
        }
    }

    /// <summary>Collects the receipt of a shard, if it has one. Nothing is written.</summary>
    public async Task<bool> LookUpAsync(IStreamingClient streaming, VChannel shard, CancellationToken ct)
    {
        try
        {
            await AppendAsync(streaming, WithoutRows(shard) with { IsLookup = true }, [], ct);
            return true;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.WriteConflict)
        {
            return false;
        }
    }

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

    private UInt128 Hash(string scope) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{scope}\n{key.Text}")));
}
