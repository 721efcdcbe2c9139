using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// A snapshot of a channel owner's state as of a durable log entry. It is never taken inside a transaction. The format is described in
/// docs/formats/recovery-checkpoint.md.
/// </summary>
/// <param name="Position">The last entry that the state includes.</param>
/// <param name="Tick">
/// The tick of that entry. Ticks are unique, so recovery uses it to verify that the checkpoint belongs to this log.
/// </param>
/// <param name="AppendsCompleteAbove">Every append above this tick is in <paramref name="Appends"/>.</param>
internal sealed record RecoveryCheckpoint(
    LogPosition Position,
    Timestamp Tick,
    ImmutableArray<(VChannel Channel, ShardState State)> Shards,
    Timestamp AppendsCompleteAbove,
    ImmutableArray<(AppendId Id, Written Result)> Appends,
    ImmutableArray<(LogPosition End, long Bytes)> Backlog)
{
    private const int Version = 1;

    private static ReadOnlySpan<byte> Magic => "MMRECOVR"u8;

    public ReadOnlyMemory<byte> Encode()
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(Magic);
        writer.Write(Version);
        Write(writer, Position);
        writer.Write(Tick.Value);
        WriteList(writer, Shards, shard => Write(writer, shard.Channel, shard.State));
        writer.Write(AppendsCompleteAbove.Value);
        WriteList(writer, Appends, append =>
        {
            writer.Write(append.Id.Client);
            writer.Write(append.Id.Number);
            writer.Write(append.Result.Tick.Value);
            Write(writer, append.Result.Position);
            WriteList(writer, append.Result.Sealed, segment => writer.Write(segment.Value));
        });
        WriteList(writer, Backlog, step =>
        {
            Write(writer, step.End);
            writer.Write(step.Bytes);
        });
        writer.Write(Crc32C.Of(stream.GetBuffer().AsSpan(0, (int)stream.Length)));
        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <exception cref="MiniMilvusException">Corrupted: the bytes are damaged or have an unknown version.</exception>
    public static RecoveryCheckpoint Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Magic.Length + sizeof(int) + sizeof(uint) || !bytes.StartsWith(Magic)
            || Crc32C.Of(bytes[..^sizeof(uint)]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..]))
        {
            throw MiniMilvusException.Corrupted($"invalid recovery checkpoint ({bytes.Length} bytes): bad length, magic or checksum");
        }

        using var reader = new BinaryReader(new MemoryStream(bytes[Magic.Length..].ToArray()));
        var version = reader.ReadInt32();
        if (version != Version)
        {
            throw MiniMilvusException.Corrupted($"expected a recovery checkpoint of version {Version}, found version {version}");
        }

        return new(
            ReadPosition(reader),
            new Timestamp(reader.ReadUInt64()),
            ReadList(reader, () => (new VChannel(reader.ReadString()), ReadShard(reader))),
            new Timestamp(reader.ReadUInt64()),
            ReadList(reader, () => (new AppendId(reader.ReadInt64(), reader.ReadInt64()), new Written(
                new Timestamp(reader.ReadUInt64()), ReadPosition(reader), ReadList(reader, () => new SegmentId(reader.ReadInt64()))))),
            ReadList(reader, () => (ReadPosition(reader), reader.ReadInt64())));
    }

    private static void Write(BinaryWriter writer, VChannel channel, ShardState shard)
    {
        writer.Write(channel.Name);
        writer.Write(shard.Collection.Value);
        writer.Write(shard.SchemaVersion);
        WriteList(writer, [.. shard.DroppedPartitions.Order()], partition => writer.Write(partition.Value));
        WriteList(writer, [.. shard.Growing], growing =>
        {
            var (partition, segment) = growing;
            writer.Write(partition.Value);
            writer.Write(segment.Id.Value);
            writer.Write(segment.Rows);
            writer.Write(segment.Bytes);
            writer.Write(segment.Keys.Inserted);
            writer.Write(segment.Keys.Deleted);
            WriteList(writer, [.. segment.Keys.Present], hash => writer.Write(hash));
        });
    }

    private static ShardState ReadShard(BinaryReader reader) => new(new CollectionId(reader.ReadInt64()), reader.ReadInt32())
    {
        DroppedPartitions = [.. ReadList(reader, () => new PartitionId(reader.ReadInt64()))],
        Growing = ReadList(reader, () => KeyValuePair.Create(new PartitionId(reader.ReadInt64()), ReadSegment(reader)))
            .ToImmutableSortedDictionary(),
    };

    private static GrowingAssignment ReadSegment(BinaryReader reader) => new(new SegmentId(reader.ReadInt64()))
    {
        Rows = reader.ReadInt64(),
        Bytes = reader.ReadInt64(),
        Keys = new KeySample(reader.ReadInt64(), reader.ReadInt64(), ReadList(reader, reader.ReadUInt32)),
    };

    private static void Write(BinaryWriter writer, LogPosition position)
    {
        writer.Write(position.Segment);
        writer.Write(position.Entry);
    }

    private static LogPosition ReadPosition(BinaryReader reader) => new(reader.ReadInt64(), reader.ReadInt64());

    private static void WriteList<T>(BinaryWriter writer, ImmutableArray<T> items, Action<T> write)
    {
        writer.Write(items.Length);
        foreach (var item in items)
        {
            write(item);
        }
    }

    private static ImmutableArray<T> ReadList<T>(BinaryReader reader, Func<T> read) =>
        [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => read())];
}
