using System.Text;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Finds the groups whose logical type is newer than the library, which then rejects the whole file. For older readers, such a group can
/// also have a converted type: a vector is marked as a list. The footer is in Thrift's compact protocol, with the ids of parquet.thrift.
/// </summary>
internal sealed class ParquetFooter(BinaryReader reader)
{
    private const int SchemaField = 2;
    private const int NameField = 4;
    private const int ChildrenField = 5;
    private const int ConvertedTypeField = 6;
    private const int LogicalTypeField = 10;
    private const int ConvertedList = 3;
    private const int LogicalList = 3;
    private const int LogicalTypeKnownMax = 18;
    private const int DepthMax = 16;

    private readonly Dictionary<long, byte> _patches = [];

    private enum Wire
    {
        True = 1,
        False = 2,
        Byte = 3,
        Int16 = 4,
        Int32 = 5,
        Int64 = 6,
        Binary = 8,
        List = 9,
        Struct = 12,
    }

    /// <summary>
    /// The bytes that turn the newer types of lists into the plain list type, by their position in the file. Throws
    /// <see cref="FormatException"/> for a group of another newer type. A malformed file gives none, and is left to the library.
    /// </summary>
    public static Dictionary<long, byte> FindPatches(Stream file)
    {
        using var reader = new BinaryReader(file, Encoding.UTF8, leaveOpen: true);
        try
        {
            return new ParquetFooter(reader).ReadSchema();
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException)
        {
            return [];
        }
    }

    /// <summary>A file ends with its footer, the footer's length and "PAR1".</summary>
    private Dictionary<long, byte> ReadSchema()
    {
        var end = reader.BaseStream.Length - 8;
        Seek(end);
        Seek(end - reader.ReadUInt32());
        foreach (var (id, type) in Fields())
        {
            if ((id, type) == (SchemaField, Wire.List))
            {
                for (var left = ReadListLength(); left > 0; left--)
                {
                    ReadSchemaElement();
                }

                break;
            }

            Skip(type, depth: 0);
        }

        return _patches;
    }

    private void ReadSchemaElement()
    {
        var name = "";
        var isGroup = false;
        var isList = false;
        foreach (var (id, type) in Fields())
        {
            switch (id, type)
            {
                case (NameField, Wire.Binary):
                    name = Encoding.UTF8.GetString(reader.ReadBytes(ReadLength()));
                    break;
                case (ChildrenField, Wire.Int32):
                    isGroup = ReadSigned() > 0;
                    break;
                case (ConvertedTypeField, Wire.Int32):
                    isList = ReadSigned() == ConvertedList;
                    break;
                case (LogicalTypeField, Wire.Struct) when isGroup:
                    ReadLogicalType(name, isList);
                    break;
                default:
                    Skip(type, depth: 0);
                    break;
            }
        }
    }

    /// <summary>The type is the id of a union's member. An id from 16 to 63 has a byte of its own.</summary>
    private void ReadLogicalType(string name, bool isList)
    {
        foreach (var (id, type) in Fields())
        {
            if (id > LogicalTypeKnownMax)
            {
                if (!isList)
                {
                    throw new FormatException($"column '{FileValue.Shorten(name)}': {ParquetTypes.Unsupported().Message}");
                }

                _patches[reader.BaseStream.Position - 1] = LogicalList << 1;
            }

            Skip(type, depth: 0);
        }
    }

    /// <summary>A header has the type, and the difference from the last id. If that is zero, the id follows.</summary>
    private IEnumerable<(long Id, Wire Type)> Fields()
    {
        var id = 0L;
        while (reader.ReadByte() is > 0 and var header)
        {
            id = header >> 4 == 0 ? ReadSigned() : id + (header >> 4);
            yield return (id, (Wire)(header & 15));
        }
    }

    private void Skip(Wire type, int depth)
    {
        switch (type)
        {
            case Wire.True or Wire.False:
                break;
            case Wire.Byte:
                reader.ReadByte();
                break;
            case Wire.Int16 or Wire.Int32 or Wire.Int64:
                ReadUnsigned();
                break;
            case Wire.Binary:
                reader.ReadBytes(ReadLength());
                break;
            case Wire.Struct when depth < DepthMax:
                foreach (var field in Fields())
                {
                    Skip(field.Type, depth + 1);
                }

                break;
            default:
                throw new InvalidDataException($"a schema has no value of type {type} at depth {depth}");
        }
    }

    private int ReadListLength()
    {
        var length = reader.ReadByte() >> 4;
        return length == 15 ? ReadLength() : length;
    }

    private int ReadLength()
    {
        var length = ReadUnsigned();
        return length is >= 0 and <= ushort.MaxValue ? (int)length : throw new InvalidDataException($"a schema has no length of {length}");
    }

    /// <summary>The lowest bit is the sign.</summary>
    private long ReadSigned()
    {
        var zigzag = ReadUnsigned();
        return (zigzag >>> 1) ^ -(zigzag & 1);
    }

    private long ReadUnsigned()
    {
        try
        {
            return reader.Read7BitEncodedInt64();
        }
        catch (FormatException e)
        {
            throw new InvalidDataException("an integer is too long", e);
        }
    }

    private void Seek(long position) =>
        reader.BaseStream.Position = position >= 0 ? position : throw new InvalidDataException("the file is shorter than its footer");
}
