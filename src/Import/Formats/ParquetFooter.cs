using System.Buffers.Binary;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>Reads a Parquet file's footer without the library. The field ids are from parquet.thrift.</summary>
internal static class ParquetFooter
{
    /// <summary>The footer's length and the magic number.</summary>
    private const int TrailerBytes = 8;

    private const int Schema = 2, Name = 4, Children = 5, ConvertedType = 6, LogicalType = 10;
    private const int ConvertedList = 3, LogicalList = 3, LogicalTypeKnownMax = 18;

    /// <returns>False if the file is too short to have a footer.</returns>
    public static bool TrySeek(Stream file)
    {
        if (file.Length < TrailerBytes)
        {
            return false;
        }

        Span<byte> trailer = stackalloc byte[TrailerBytes];
        file.Position = file.Length - TrailerBytes;
        file.ReadExactly(trailer);
        var start = file.Length - TrailerBytes - BinaryPrimitives.ReadUInt32LittleEndian(trailer);
        file.Position = Math.Max(0, start);
        return start >= 0;
    }

    /// <summary>
    /// The library rejects a file with a group whose logical type it does not know. For older readers, such a group can also have a
    /// converted type: a vector is marked as a list. Throws <see cref="FormatException"/> for any other such group.
    /// </summary>
    /// <returns>The bytes that turn those types into the plain list type, by their position in the file.</returns>
    public static Dictionary<long, byte> FindPatches(Stream file)
    {
        var patches = new Dictionary<long, byte>();
        foreach (var group in ReadSchema(new BufferedStream(file)).Where(element => element is { IsGroup: true, NewerTypeAt: > 0 }))
        {
            patches[group.NewerTypeAt] = group.IsList
                ? (byte)(LogicalList << 1)
                : throw new FormatException($"column '{FileValue.Shorten(group.Name)}': {ParquetTypes.Unsupported().Message}");
        }

        return patches;
    }

    private static List<Element> ReadSchema(Stream file)
    {
        var elements = new List<Element>();
        var reader = new ThriftReader(file)
        {
            OnStruct = path =>
            {
                if (path is [Schema, _])
                {
                    elements.Add(new Element());
                }
                else if (path is [Schema, _, LogicalType, > LogicalTypeKnownMax] && elements is [.., var element])
                {
                    element.NewerTypeAt = file.Position - 1; // The type is the id of a union's member. Such an id has a byte of its own.
                }
            },
            OnText = (path, read) =>
            {
                if (path is [Schema, _, Name] && elements is [.., var element])
                {
                    element.Name = read();
                }
            },
        };
        try
        {
            if (TrySeek(file))
            {
                reader.ReadStruct((path, value) =>
                {
                    if (path is [Schema, _, var field] && elements is [.., var element])
                    {
                        element.IsGroup |= field == Children && value > 0;
                        element.IsList |= field == ConvertedType && value == ConvertedList;
                    }
                });
            }

            return elements;
        }
        catch (FormatException)
        {
            return []; // The library describes what is wrong with the file.
        }
    }

    private sealed class Element
    {
        public string Name { get; set; } = "";

        public bool IsGroup { get; set; }

        public bool IsList { get; set; }

        public long NewerTypeAt { get; set; }
    }
}
