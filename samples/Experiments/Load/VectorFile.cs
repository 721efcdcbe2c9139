using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;
using MiniMilvus.Import.Values;
using ParquetSharp;

namespace MiniMilvus.Experiments;

/// <summary>Up to <paramref name="Count"/> rows of a file, evenly spaced among the first <paramref name="Among"/>.</summary>
internal readonly record struct RowSample(long Count, long Among = 0)
{
    public static RowSample All => new(int.MaxValue);

    /// <param name="read">Is called with ascending row numbers.</param>
    public float[][] Read(long rowsInFile, Func<long, float[]> read)
    {
        var (count, among) = (Math.Min(Count, rowsInFile), Math.Min(Math.Max(Count, Among), rowsInFile));
        var first = count > 0 ? read(0) : throw new FormatException("expected vectors, found none");
        VectorSet.RequireMemory(count, first.Length);
        return [first, .. Enumerable.Range(1, (int)(count - 1)).Select(i => read(i * among / count))];
    }
}

/// <summary>Reads big-ann's vector files, .fvecs, .npy and Parquet. The last two use the readers of bulk import.</summary>
internal static class VectorFile
{
    public const string Extensions = ".fbin, .u8bin, .i8bin, .bin, .fvecs, .npy, .parquet or no extension";
    private const int DimensionMax = 32_768;

    /// <summary>Returns at least one vector. All are finite and of one dimension.</summary>
    /// <param name="companion">A file of the same data set. Its name tells whether bytes are signed if this file's name does not.</param>
    public static async Task<float[][]> ReadAsync(string path, RowSample sample, CancellationToken ct, string companion = "")
    {
        try
        {
            await using var file = File.OpenRead(path);
            var rows = Extension(path) switch
            {
                _ when !file.CanSeek => throw new FormatException("expected a file, found a pipe"),
                ".fbin" or ".u8bin" or ".i8bin" or ".bin" or "" => BigAnn(file, Extension(path), Extension(companion), sample),
                ".fvecs" => Fvecs(file, sample),
                ".npy" => Numpy(file, await NumpyHeader.ReadAsync(file, Array.MaxLength, ct), sample),
                ".parquet" => Parquet(file, sample),
                var other => throw new FormatException($"expected {Extensions}, found '{other}'"),
            };
            var dimension = Dimension(rows[0].Length);
            var bad = Array.FindIndex(rows, row => row.Length != dimension || !Array.TrueForAll(row, float.IsFinite));
            return bad < 0 ? rows : throw new FormatException(
                $"vector {bad}: expected {dimension} finite numbers, found {rows[bad].Count(float.IsFinite)}");
        }
        catch (Exception e) when (e is FormatException or ParquetException or IOException or UnauthorizedAccessException)
        {
            throw MiniMilvusException.Invalid($"{path}: {(e is EndOfStreamException ? "the file is truncated" : e.Message)}");
        }
    }

    /// <summary>big-ann appends .crop_nb_ROWS to the name of a partial download.</summary>
    private static string Extension(string path) => Path.GetExtension(Path.GetFileName(path).ToLowerInvariant().Split(".crop_nb_")[0]);

    /// <summary>The number of rows and the dimension, and then the values. The file does not record their type.</summary>
    private static float[][] BigAnn(Stream file, string type, string companionType, RowSample sample)
    {
        var (rows, dimension) = ((long)Read<uint>(file, 1)[0], Dimension(Read<int>(file, 1)[0]));
        if (type is ".bin" or "" && rows > 0 && file.Length == 8 + (rows * dimension))
        {
            type = companionType is ".u8bin" or ".i8bin"
                ? companionType
                : throw new FormatException("cannot tell whether its one-byte values are signed; name the file .i8bin or .u8bin");
        }

        var rowBytes = dimension * (type is ".u8bin" or ".i8bin" ? 1 : 4);
        if (8 + (rows * rowBytes) is var bytes && bytes != file.Length)
        {
            throw new FormatException($"expected {bytes} bytes for {rows} vectors of dimension {dimension}, found {file.Length}");
        }

        return sample.Read(rows, row =>
        {
            file.Position = 8 + (row * rowBytes);
            return type switch
            {
                ".u8bin" => Array.ConvertAll(Read<byte>(file, dimension), value => (float)value),
                ".i8bin" => Array.ConvertAll(Read<sbyte>(file, dimension), value => (float)value),
                _ => Read<float>(file, dimension),
            };
        });
    }

    /// <summary>Each vector is preceded by its dimension.</summary>
    private static float[][] Fvecs(Stream file, RowSample sample)
    {
        var rowBytes = 4 + (4 * Dimension(Read<int>(file, 1)[0]));
        if (file.Length % rowBytes != 0)
        {
            throw new FormatException($"expected a multiple of {rowBytes} bytes, the size of the first vector, found {file.Length}");
        }

        return sample.Read(file.Length / rowBytes, row =>
        {
            file.Position = row * rowBytes;
            return Read<float>(file, Dimension(Read<int>(file, 1)[0]));
        });
    }

    private static float[][] Numpy(Stream file, NumpyHeader header, RowSample sample)
    {
        var start = file.Position;
        return sample.Read(header.Rows, row =>
        {
            file.Position = start + (row * header.RowBytes);
            return Floats(NumpyRows.ReadList(header, Read<byte>(file, header.RowBytes)));
        });
    }

    private static float[][] Parquet(Stream file, RowSample sample)
    {
        using var reader = new ParquetFileReader(file, leaveOpen: true);
        using var rows = ParquetRows(reader).Index().GetEnumerator();
        return sample.Read(reader.FileMetaData.NumRows, row =>
        {
            while (rows.MoveNext())
            {
                if (rows.Current.Index == row)
                {
                    return rows.Current.Item;
                }
            }

            throw new EndOfStreamException();
        });
    }

    private static IEnumerable<float[]> ParquetRows(ParquetFileReader reader)
    {
        var schema = reader.FileMetaData.Schema;
        var columns = Enumerable.Range(0, schema.NumColumns)
            .Where(i => schema.Column(i) is { MaxRepetitionLevel: 1, PhysicalType: PhysicalType.Float or PhysicalType.Double })
            .Select(schema.ColumnRoot).ToList();
        if (columns.Count != 1)
        {
            throw new FormatException($"expected one column with lists of floats or doubles, found {columns.Count} among "
                + string.Join(", ", schema.GroupNode.Fields.Select(field => field.Name)));
        }

        for (var index = 0; index < reader.FileMetaData.NumRowGroups; index++)
        {
            using var group = new ParquetRowGroup(reader, index, Array.MaxLength);
            ParquetNode? column = null;
            for (var left = group.Rows; left > 0; left--)
            {
                group.BeginRow();
                yield return Floats((column ??= ParquetNode.Open(columns[0], group)).Read());
            }
        }
    }

    private static float[] Floats(FileValue? value) => value switch
    {
        FileValue.Packed<float> floats => floats.Values,
        FileValue.Sequence list => [.. list.Items.Select(item => item is null ? float.NaN : ScalarValues.ToReal<float>(item) ?? float.NaN)],
        _ => [],
    };

    private static int Dimension(int found) =>
        found is >= 2 and <= DimensionMax ? found : throw new FormatException($"expected 2 to {DimensionMax} dimensions, found {found}");

    private static T[] Read<T>(Stream file, int count)
        where T : unmanaged
    {
        var values = new T[count];
        file.ReadExactly(MemoryMarshal.AsBytes(values.AsSpan()));
        return values;
    }
}
