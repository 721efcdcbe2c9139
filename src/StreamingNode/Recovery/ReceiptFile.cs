using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>The unexpired receipts of a log up to one tick (docs/formats/receipts.md).</summary>
/// <param name="EvictedUntil">Receipts of generated keys at or below this tick may be missing.</param>
/// <param name="LostUntil">Any receipt at or below this tick may be missing, because an earlier file was damaged.</param>
internal sealed record ReceiptFile(Timestamp Until, Timestamp EvictedUntil, Timestamp LostUntil, ImmutableArray<LoggedReceipt> Receipts)
{
    private const int HeaderBytes = 36;

    /// <summary>The magic and the format version.</summary>
    private static ReadOnlySpan<byte> Prefix => "MMRECEIP\x01\0\0\0"u8;

    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ArrayBufferWriter<byte>(HeaderBytes + Receipts.Sum(r => sizeof(ulong) + r.Receipt.EncodedBytes) + sizeof(uint));
        to.Write(Prefix);
        Write(to, Until);
        Write(to, EvictedUntil);
        Write(to, LostUntil);
        foreach (var (receipt, tick, _) in Receipts)
        {
            Write(to, tick);
            receipt.Encode(to);
        }

        var checksum = Crc32C.Of(to.WrittenSpan);
        BinaryPrimitives.WriteUInt32LittleEndian(to.GetSpan(sizeof(uint)), checksum);
        to.Advance(sizeof(uint));
        return to.WrittenMemory;
    }

    /// <exception cref="MiniMilvusException">Corrupted: the bytes are damaged or have an unknown version.</exception>
    public static ReceiptFile Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes + sizeof(uint) || !bytes.StartsWith(Prefix)
            || Crc32C.Of(bytes[..^sizeof(uint)]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..]))
        {
            throw MiniMilvusException.Corrupted($"expected receipts of version 1 with a valid checksum, found {bytes.Length} other bytes");
        }

        var receipts = ImmutableArray.CreateBuilder<LoggedReceipt>();
        for (var rest = bytes[HeaderBytes..^sizeof(uint)]; !rest.IsEmpty;)
        {
            var receipt = WriteReceipt.Decode(rest[sizeof(ulong)..]);
            receipts.Add(new LoggedReceipt(receipt, Read(rest)));
            rest = rest[(sizeof(ulong) + receipt.EncodedBytes)..];
        }

        return new(Read(bytes[12..]), Read(bytes[20..]), Read(bytes[28..]), receipts.ToImmutable());
    }

    private static Timestamp Read(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadUInt64LittleEndian(bytes));

    private static void Write(ArrayBufferWriter<byte> to, Timestamp tick)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to.GetSpan(sizeof(ulong)), tick.Value);
        to.Advance(sizeof(ulong));
    }
}
