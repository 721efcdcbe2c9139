using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Computes what a protobuf message takes once it is parsed, without parsing it. A small integer has one byte on the wire and eight in
/// memory, and an empty string or message has two on the wire and becomes an object.
/// </summary>
internal sealed class ParsedSize
{
    /// <summary>A value in a list, with the spare capacity that the list has after it has doubled.</summary>
    private const int SlotBytes = 16;

    private const int StringBytes = 24, ByteStringBytes = 56, MessageBytes = 96;

    /// <summary>The library rejects deeper messages.</summary>
    private const int DepthMax = 100;

    private readonly Stream _stream;
    private readonly byte[] _buffer = new byte[16 << 10];
    private long _position;

    private ParsedSize(Stream stream) => _stream = stream;

    public long Bytes { get; private set; }

    /// <summary>The length of the longest string, in UTF-8.</summary>
    public long LongestString { get; private set; }

    /// <summary>Counting stops where the message is damaged. The library gets no further, and reports the error.</summary>
    public static ParsedSize Of(Stream message, long length, MessageDescriptor type)
    {
        var size = new ParsedSize(new BufferedStream(message));
        try
        {
            size.AddFields(type, end: length, depth: 0);
            return size;
        }
        catch (Exception e) when (e is EndOfStreamException or InvalidDataException)
        {
            return size;
        }
    }

    private void AddFields(MessageDescriptor type, long end, int depth)
    {
        while (_position < end)
        {
            var tag = (uint)ReadVarint();
            Bytes += SlotBytes;
            switch (WireFormat.GetTagWireType(tag))
            {
                case WireFormat.WireType.Varint:
                    ReadVarint();
                    break;
                case WireFormat.WireType.Fixed32:
                    Skip(sizeof(int));
                    break;
                case WireFormat.WireType.Fixed64:
                    Skip(sizeof(long));
                    break;
                case WireFormat.WireType.LengthDelimited:
                    AddValue(type.FindFieldByNumber(WireFormat.GetTagFieldNumber(tag)), (uint)ReadVarint(), depth);
                    break;
                default:
                    Bytes += MessageBytes; // The start or end of a group, which only an unknown field can be.
                    break;
            }
        }
    }

    /// <param name="field">Null if it is unknown.</param>
    private void AddValue(FieldDescriptor? field, long length, int depth)
    {
        switch (field?.FieldType)
        {
            case FieldType.Message when depth < DepthMax:
                Bytes += MessageBytes;
                AddFields(field.MessageType, _position + length, depth + 1);
                break;
            case FieldType.String:
                Skip(length);
                Bytes += StringBytes + (sizeof(char) * length);
                LongestString = Math.Max(LongestString, length);
                break;
            case FieldType.Int64 or FieldType.UInt64 or FieldType.Int32 or FieldType.UInt32 or FieldType.Enum:
                SkipVarints(length);
                break;
            default:
                Skip(length);
                Bytes += ByteStringBytes + length;
                break;
        }
    }

    private void SkipVarints(long length)
    {
        var end = _position + length;
        while (_position < end)
        {
            ReadVarint();
            Bytes += SlotBytes;
        }
    }

    private void Skip(long length)
    {
        for (var left = length; left > 0; left -= _buffer.Length)
        {
            _stream.ReadExactly(_buffer, 0, (int)Math.Min(left, _buffer.Length));
        }

        _position += length;
    }

    private ulong ReadVarint()
    {
        var value = 0UL;
        for (var shift = 0; ; shift += 7)
        {
            var next = _stream.ReadByte();
            if (next < 0)
            {
                throw new EndOfStreamException();
            }

            _position++;
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }
    }
}
