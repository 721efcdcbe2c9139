using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>
/// An append on its way to a log store: these 40 bytes, little endian, then the log's name and the blocks as they lie in the segment's
/// file.
/// </summary>
internal readonly record struct AppendFrame(long Call, long Epoch, long Segment, long Offset, int NameBytes, bool HasMore, int BlockBytes)
{
    public const int Bytes = 40;
    private const int NameBytesMax = 1024;

    /// <summary>Header and name; the blocks follow from where they are.</summary>
    public static byte[] Encode(long call, ReplicaId replica, long epoch, long offset, bool hasMore, int blockBytes)
    {
        var bytes = new byte[Bytes + Encoding.UTF8.GetByteCount(replica.Log)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, call);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), epoch);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), replica.Segment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), offset);
        BinaryPrimitives.WriteInt16LittleEndian(bytes.AsSpan(32), checked((short)(bytes.Length - Bytes)));
        bytes[34] = hasMore ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(36), blockBytes);
        Encoding.UTF8.GetBytes(replica.Log, bytes.AsSpan(Bytes));
        return bytes;
    }

    /// <summary>Null when no client of ours sends such a thing.</summary>
    public static AppendFrame? TryRead(ReadOnlySpan<byte> from)
    {
        var frame = new AppendFrame(
            BinaryPrimitives.ReadInt64LittleEndian(from),
            BinaryPrimitives.ReadInt64LittleEndian(from[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[24..]),
            BinaryPrimitives.ReadInt16LittleEndian(from[32..]),
            from[34] == 1,
            BinaryPrimitives.ReadInt32LittleEndian(from[36..]));
        return frame is { NameBytes: > 0 and <= NameBytesMax, BlockBytes: > 0 and <= TransportLimits.RequestBytesMax } ? frame : null;
    }
}

/// <summary>What became of an append: 16 bytes, and the message where it failed.</summary>
internal readonly record struct AppendAnswer(long Call, MiniMilvusException? Failure)
{
    private const int Bytes = 16;
    private const int MessageCharsMax = 1000;

    public byte[] Encode()
    {
        var message = Failure?.Message ?? "";
        message = message.Length > MessageCharsMax ? message[..MessageCharsMax] : message;
        var bytes = new byte[Bytes + Encoding.UTF8.GetByteCount(message)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Call);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), bytes.Length - Bytes);
        BinaryPrimitives.WriteInt16LittleEndian(bytes.AsSpan(12), (short)(Failure?.Kind ?? 0));
        BinaryPrimitives.WriteInt16LittleEndian(bytes.AsSpan(14), (short)(Failure is null ? 0 : (int)Failure.Reason));
        Encoding.UTF8.GetBytes(message, bytes.AsSpan(Bytes));
        return bytes;
    }

    /// <summary>False until all of it is there.</summary>
    public static bool TryRead(ReadOnlySpan<byte> from, out AppendAnswer answer, out int length)
    {
        (answer, length) = (default, 0);
        if (from.Length < Bytes || from.Length < Bytes + BinaryPrimitives.ReadInt32LittleEndian(from[8..]))
        {
            return false;
        }

        length = Bytes + BinaryPrimitives.ReadInt32LittleEndian(from[8..]);
        answer = new(BinaryPrimitives.ReadInt64LittleEndian(from), length == Bytes ? null : ReadFailure(from[..length]));
        return true;
    }

    private static MiniMilvusException ReadFailure(ReadOnlySpan<byte> from)
    {
        var (kind, reason) = (BinaryPrimitives.ReadInt16LittleEndian(from[12..]), BinaryPrimitives.ReadInt16LittleEndian(from[14..]));
        return RpcErrors.Decode(kind, reason, Encoding.UTF8.GetString(from[Bytes..]));
    }
}
