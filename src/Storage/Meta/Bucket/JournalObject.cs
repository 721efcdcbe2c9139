using System.Buffers;
using System.Buffers.Binary;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Storage.Meta;

internal enum JournalObjectKind : byte
{
    /// <summary>The whole state. Every owner begins with one.</summary>
    Snapshot = 1,

    /// <summary>A group of transactions. An empty group is a heartbeat.</summary>
    Records = 2,

    /// <summary>The owner has stopped.</summary>
    Release = 3,

    /// <summary>Occupies the number under which the previous owner would continue.</summary>
    Fence = 4,
}

/// <summary>One object of a <see cref="BucketJournal"/> (docs/formats/meta-journal.md).</summary>
/// <param name="Base">The number of the snapshot that it builds on, which for a snapshot is its own.</param>
/// <param name="Previous">The checksum of the preceding object.</param>
/// <param name="Owner">Empty in a fence.</param>
internal sealed record JournalObject(JournalObjectKind Kind, long Number, long Base, uint Previous, string Owner, byte[] Payload)
{
    /// <summary>Every other object has an owner and is longer, so a listing identifies the fences.</summary>
    public const int FenceBytes = 41;

    private static ReadOnlySpan<byte> Magic => "MMMETAO\u0001"u8;

    public bool IsOwned => Kind is JournalObjectKind.Snapshot or JournalObjectKind.Records;

    public static uint ChecksumOf(ReadOnlySpan<byte> encoded) => BinaryPrimitives.ReadUInt32LittleEndian(encoded[^4..]);

    public static byte[] PayloadOf(IEnumerable<MetaRecord> records)
    {
        var to = new ArrayBufferWriter<byte>();
        foreach (var record in records)
        {
            MetaJournalFormat.Append(record, durable: 0, to);
        }

        return to.WrittenSpan.ToArray();
    }

    public static JournalObject Decode(long number, ReadOnlySpan<byte> bytes, string where)
    {
        if (bytes.Length < FenceBytes || !bytes.StartsWith(Magic[..^1]) || ChecksumOf(bytes) != Crc32C.Of(bytes[..^4]))
        {
            throw MiniMilvusException.Corrupted($"{where} is damaged: its {bytes.Length} bytes do not match their checksum");
        }

        if (!bytes.StartsWith(Magic))
        {
            throw MiniMilvusException.Invalid($"{where}: expected version 1, found {bytes[Magic.Length - 1]}; upgrade this process");
        }

        var from = new MetaByteReader(bytes[Magic.Length..^4], where);
        var found = new JournalObject(
            (JournalObjectKind)from.Byte(), from.Int64(), from.Int64(), (uint)from.Int32(), from.Text(), from.Blob());
        from.End();
        var hasValidBase = found.Kind == JournalObjectKind.Snapshot ? found.Base == number : found.Base > 0 && found.Base < number;
        return found.Number == number && hasValidBase && Enum.IsDefined(found.Kind)
            ? found
            : throw MiniMilvusException.Corrupted($"{where} is damaged: it holds {found.Kind} {found.Number} of snapshot {found.Base}");
    }

    public byte[] Encode()
    {
        var to = new ArrayBufferWriter<byte>();
        to.Write(Magic);
        to.PutByte((byte)Kind);
        to.PutInt64(Number);
        to.PutInt64(Base);
        to.PutInt32((int)Previous);
        to.PutText(Owner);
        to.PutBlob(Payload);
        to.PutInt32((int)Crc32C.Of(to.WrittenSpan));
        return to.WrittenSpan.ToArray();
    }

    /// <summary>Returns the state after this object. Records change <paramref name="state"/> in place.</summary>
    public MetaState ApplyTo(MetaState state, string where)
    {
        if (Kind == JournalObjectKind.Snapshot)
        {
            return MetaSnapshotFormat.Decode(Number, Payload, where);
        }

        for (ReadOnlySpan<byte> rest = Payload; !rest.IsEmpty;)
        {
            var record = MetaJournalFormat.TryRead(rest) ?? throw MiniMilvusException.Corrupted($"{where} holds an invalid record");
            rest = rest[MetaJournalFormat.RecordHeaderBytes..];
            state.Apply(MetaJournalFormat.ReadPayload(record.Sequence, rest[..record.Length], where));
            rest = rest[record.Length..];
        }

        return state;
    }
}
