using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>A snapshot of the unexpired idempotency receipts of a log, up to the tick <c>Until</c> (docs/formats/receipts.md).</summary>
/// <param name="EvictedUntil">Receipts of generated keys at or below this tick may be missing.</param>
/// <param name="LostUntil">Any receipt at or below this tick may be missing, because an earlier file was damaged.</param>
internal sealed record ReceiptFile(Timestamp Until, Timestamp EvictedUntil, Timestamp LostUntil, ImmutableArray<LoggedReceipt> Receipts)
{
    private const int HeaderBytes = 36; // The 12-byte prefix and three 8-byte ticks.

    /// <summary>The magic and the format version.</summary>
    private static ReadOnlySpan<byte> Prefix => "MMRECEIP\x01\0\0\0"u8;

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ArrayBufferWriter<byte>(HeaderBytes + Receipts.Sum(r => sizeof(ulong) + r.Receipt.EncodedBytes) + sizeof(uint));
        writer.Write(Prefix);
        WriteTick(writer, Until);
        WriteTick(writer, EvictedUntil);
        WriteTick(writer, LostUntil);
        foreach (var (receipt, tick, _) in Receipts)
        {
            WriteTick(writer, tick);
            receipt.Encode(writer);
        }

        var checksum = Crc32C.Of(writer.WrittenSpan);
        BinaryPrimitives.WriteUInt32LittleEndian(writer.GetSpan(sizeof(uint)), checksum);
        writer.Advance(sizeof(uint));
        return writer.WrittenMemory;
    }

    /// <exception cref="MiniMilvusException">Corrupted: the bytes are damaged or have an unknown version.</exception>
    public static ReceiptFile Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes + sizeof(uint) || !bytes.StartsWith(Prefix)
            || Crc32C.Of(bytes[..^sizeof(uint)]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..]))
        {
            throw MiniMilvusException.Corrupted($"invalid receipt file ({bytes.Length} bytes): bad length, magic, version or checksum");
        }

        var receipts = ImmutableArray.CreateBuilder<LoggedReceipt>();
        for (var rest = bytes[HeaderBytes..^sizeof(uint)]; !rest.IsEmpty;)
        {
            var receipt = WriteReceipt.Decode(rest[sizeof(ulong)..]);
            receipts.Add(new LoggedReceipt(receipt, ReadTick(rest)));
            rest = rest[(sizeof(ulong) + receipt.EncodedBytes)..];
        }

        return new(ReadTick(bytes[12..]), ReadTick(bytes[20..]), ReadTick(bytes[28..]), receipts.ToImmutable());
    }

    private static Timestamp ReadTick(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadUInt64LittleEndian(bytes));

    private static void WriteTick(ArrayBufferWriter<byte> writer, Timestamp tick)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(writer.GetSpan(sizeof(ulong)), tick.Value);
        writer.Advance(sizeof(ulong));
    }
}
