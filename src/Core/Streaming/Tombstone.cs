using System.Buffers.Binary;
using System.Collections.Immutable;

namespace MiniMilvus.Core.Streaming;

/// <summary>
/// Keeps a deleted document out at this version and below (S24). Tombstones are logged as the result of a <see cref="WriteReceipt"/>, and
/// so are recovered, saved and forgotten like idempotency keys.
/// </summary>
/// <param name="Document">A hash of the document's collection, partition, tenant and name.</param>
public readonly record struct Tombstone(UInt128 Document, long Version)
{
    private const int EncodedBytes = 25;

    /// <summary>If set, it ends the document's tombstone, unless that has a higher version.</summary>
    public bool IsLifted { get; init; }

    /// <summary>The key of such a receipt is zero.</summary>
    public static WriteReceipt ToReceipt(ReadOnlySpan<Tombstone> tombstones)
    {
        var result = new byte[tombstones.Length * EncodedBytes];
        for (var index = 0; index < tombstones.Length; index++)
        {
            var bytes = result.AsSpan(index * EncodedBytes, EncodedBytes);
            BinaryPrimitives.WriteUInt128LittleEndian(bytes, tombstones[index].Document);
            BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], tombstones[index].Version);
            bytes[24] = tombstones[index].IsLifted ? (byte)1 : (byte)0;
        }

        return new WriteReceipt(Key: 0, Fingerprint: 1, result);
    }

    /// <summary>Empty for the receipt of an idempotency key.</summary>
    public static ImmutableArray<Tombstone> In(WriteReceipt receipt)
    {
        if (receipt.Key != 0)
        {
            return [];
        }

        var tombstones = ImmutableArray.CreateBuilder<Tombstone>(receipt.Result.Length / EncodedBytes);
        for (var bytes = receipt.Result.Span; bytes.Length >= EncodedBytes; bytes = bytes[EncodedBytes..])
        {
            var document = BinaryPrimitives.ReadUInt128LittleEndian(bytes);
            tombstones.Add(new(document, BinaryPrimitives.ReadInt64LittleEndian(bytes[16..])) { IsLifted = bytes[24] != 0 });
        }

        return tombstones.MoveToImmutable();
    }
}
