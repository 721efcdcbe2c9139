using System.Runtime.InteropServices;
using System.Text;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Visits the values in a struct of Thrift's compact protocol, in which Parquet stores its footer and its page headers.
/// See thrift-compact-protocol.md in the Thrift repository.
/// </summary>
internal sealed class ThriftReader(Stream stream)
{
    private const int DepthMax = 64;

    /// <summary>A longer text is cut off.</summary>
    private const int TextBytesMax = 1024;

    /// <summary>A list with this size in its header has its real size behind it.</summary>
    private const int LongList = 15;

    private readonly List<int> _path = [];

    private enum Type
    {
        Stop,
        True,
        False,
        Byte,
        Int16,
        Int32,
        Int64,
        Double,
        Binary,
        List,
        Set,
        Map,
        Struct,
        Uuid,
    }

    /// <summary>Receives the path of each nested struct, when the stream is at its first field.</summary>
    public Action<ReadOnlySpan<int>>? OnStruct { get; init; }

    /// <summary>Receives the path of each text, and a function that reads it.</summary>
    public Action<ReadOnlySpan<int>, Func<string>>? OnText { get; init; }

    /// <summary>Throws <see cref="FormatException"/> for anything but a struct.</summary>
    /// <param name="onInteger">Receives the field ids and list indexes that lead to each integer, and its value.</param>
    public void ReadStruct(Action<ReadOnlySpan<int>, long> onInteger)
    {
        var id = 0;
        for (var header = ReadByte(); TypeOf(header) != Type.Stop; header = ReadByte())
        {
            var delta = header >> 4;
            id = delta == 0 ? (int)ReadSigned() : id + delta;
            if (TypeOf(header) is not (Type.True or Type.False)) // The type of such a field is its value.
            {
                ReadValue(id, TypeOf(header), onInteger);
            }
        }
    }

    private static Type TypeOf(int header) => (Type)(header & 0xF);

    private static FormatException Corrupt() => new("the file is corrupt: its footer or the header of a page is malformed");

    private void ReadValue(int step, Type type, Action<ReadOnlySpan<int>, long> onInteger)
    {
        if (_path.Count == DepthMax)
        {
            throw Corrupt();
        }

        _path.Add(step);
        switch (type)
        {
            case Type.Int16 or Type.Int32 or Type.Int64:
                onInteger(CollectionsMarshal.AsSpan(_path), ReadSigned());
                break;
            case Type.True or Type.False or Type.Byte:
                Skip(1);
                break;
            case Type.Double:
                Skip(sizeof(double));
                break;
            case Type.Uuid:
                Skip(16);
                break;
            case Type.Binary:
                ReadText();
                break;
            case Type.List or Type.Set:
                ReadList(onInteger);
                break;
            case Type.Struct:
                OnStruct?.Invoke(CollectionsMarshal.AsSpan(_path));
                ReadStruct(onInteger);
                break;
            default:
                throw Corrupt(); // Parquet uses no maps.
        }

        _path.RemoveAt(_path.Count - 1);
    }

    private void ReadText()
    {
        var length = ReadUnsigned();
        Skip(length);
        OnText?.Invoke(CollectionsMarshal.AsSpan(_path), () =>
        {
            var bytes = new byte[Math.Min(length, TextBytesMax)];
            var end = stream.Position;
            stream.Position = end - (long)length;
            stream.ReadExactly(bytes);
            stream.Position = end;
            return Encoding.UTF8.GetString(bytes);
        });
    }

    private void ReadList(Action<ReadOnlySpan<int>, long> onInteger)
    {
        var header = ReadByte();
        var count = header >> 4 == LongList ? int.CreateSaturating(ReadUnsigned()) : header >> 4;
        for (var index = 0; index < count; index++)
        {
            ReadValue(index, TypeOf(header), onInteger);
        }
    }

    /// <summary>The sign is in the lowest bit.</summary>
    private long ReadSigned()
    {
        var bits = ReadUnsigned();
        return (long)(bits >> 1) ^ -(long)(bits & 1);
    }

    private ulong ReadUnsigned()
    {
        var value = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = ReadByte();
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw Corrupt();
    }

    private int ReadByte()
    {
        var next = stream.ReadByte();
        return next >= 0 ? next : throw Corrupt();
    }

    private void Skip(ulong bytes)
    {
        if (bytes > (ulong)(stream.Length - stream.Position))
        {
            throw Corrupt();
        }

        stream.Seek((long)bytes, SeekOrigin.Current);
    }
}
