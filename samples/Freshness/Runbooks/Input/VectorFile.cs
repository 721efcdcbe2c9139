using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;
using MiniMilvus.Import.Values;
using ParquetSharp;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Reads vectors from .fbin, .fvecs, .npy and Parquet files. The last two use the readers of bulk import.</summary>
internal static class VectorFile
{
    private const int DimensionMax = 32_768;

    /// <summary>Reads up to <paramref name="rowsMax"/> vectors. There is at least one; all are finite and of one dimension.</summary>
    public static async Task<float[][]> ReadAsync(string path, int rowsMax, CancellationToken ct)
    {
        try
        {
            await using var file = File.OpenRead(path);
            var source = Path.GetExtension(path).ToLowerInvariant() switch
            {
                ".fbin" => Fbin(file),
                ".fvecs" => Fvecs(file),
                ".npy" => Numpy(file, await NumpyHeader.ReadAsync(file, ct)),
                ".parquet" => Parquet(file),
                var other => throw new FormatException($"expected the extension .fbin, .fvecs, .npy or .parquet, found '{other}'"),
            };
            var rows = source.Take(rowsMax).ToArray();
            var dimension = Dimension(rows.Length > 0 ? rows[0].Length : throw new FormatException("expected vectors, found none"));
            var bad = Array.FindIndex(rows, row => row.Length != dimension || !Array.TrueForAll(row, float.IsFinite));
            return bad < 0 ? rows : throw new FormatException(
                $"vector {bad}: expected {dimension} finite numbers, found {rows[bad].Count(float.IsFinite)}");
        }
        catch (Exception e) when (e is FormatException or ParquetException or IOException or UnauthorizedAccessException)
        {
            throw MiniMilvusException.Invalid($"{path}: {(e is EndOfStreamException ? "the file is truncated" : e.Message)}");
        }
    }

    /// <summary>The number of rows and the dimension, and then the values.</summary>
    private static IEnumerable<float[]> Fbin(Stream file)
    {
        var (rows, dimension) = (Read<int>(file, 1)[0], Dimension(Read<int>(file, 1)[0]));
        var bytes = 8 + (4L * rows * dimension);
        return bytes == file.Length
            ? Enumerable.Range(0, rows).Select(_ => Read<float>(file, dimension))
            : throw new FormatException($"expected {bytes} bytes for {rows} vectors of dimension {dimension}, found {file.Length}");
    }

    /// <summary>Each vector is preceded by its dimension.</summary>
    private static IEnumerable<float[]> Fvecs(Stream file)
    {
        var rowBytes = 4 + (4 * Dimension(Read<int>(file, 1)[0]));
        if (file.Length % rowBytes != 0)
        {
            throw new FormatException($"expected a multiple of {rowBytes} bytes, the size of the first vector, found {file.Length}");
        }

        for (file.Position = 0; file.Position < file.Length;)
        {
            yield return Read<float>(file, Dimension(Read<int>(file, 1)[0]));
        }
    }

    private static IEnumerable<float[]> Numpy(Stream file, NumpyHeader header)
    {
        for (long row = 0; row < header.Rows; row++)
        {
            yield return Floats(NumpyRows.ReadList(header, Read<byte>(file, header.RowBytes)));
        }
    }

    private static IEnumerable<float[]> Parquet(Stream file)
    {
        using var reader = new ParquetFileReader(file, leaveOpen: true);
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
            using var group = new ParquetRowGroup(reader, index);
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
