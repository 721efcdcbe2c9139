using System.Runtime.InteropServices;
using ParquetSharp;
using Encoding = System.Text.Encoding;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>Writes the ids and vectors of documents in the formats that an import reads.</summary>
internal static class ImportFiles
{
    public static void Write(string folder, string extension, Document[] documents)
    {
        var file = Path.Combine(folder, $"rows.{extension}");
        var ids = Array.ConvertAll(documents, d => d.Id);
        var vectors = Array.ConvertAll(documents, d => d.Vector);
        switch (extension)
        {
            case "csv":
                File.WriteAllLines(file, documents.Select(d => $"{d.Id},\"{Json(d.Vector)}\"").Prepend("id,vector"));
                break;
            case "jsonl":
                File.WriteAllLines(file, documents.Select(d => Json(new { id = d.Id, vector = d.Vector })));
                break;
            case "npy":
                WriteNumPy(Path.Combine(folder, "id.npy"), "<i8", $"{ids.Length},", MemoryMarshal.AsBytes<long>(ids));
                float[] values = [.. vectors.SelectMany(vector => vector)];
                var shape = $"{ids.Length}, {Workload.Dimension}";
                WriteNumPy(Path.Combine(folder, "vector.npy"), "<f4", shape, MemoryMarshal.AsBytes<float>(values));
                break;
            default:
                WriteParquet(file, ids, vectors);
                break;
        }
    }

    private static string Json(object value) => Encoding.UTF8.GetString(FeatureServer.Json(value));

    private static void WriteNumPy(string file, string type, string shape, ReadOnlySpan<byte> values)
    {
        const byte HeaderBytes = 118;
        var header = $"{{'descr': '{type}', 'fortran_order': False, 'shape': ({shape}), }}".PadRight(HeaderBytes - 1) + "\n";
        using var stream = File.Create(file);
        stream.Write([0x93, .. "NUMPY"u8, 1, 0, HeaderBytes, 0, .. Encoding.ASCII.GetBytes(header)]);
        stream.Write(values);
    }

    private static void WriteParquet(string file, long[] ids, float[][] vectors)
    {
        using var writer = new ParquetFileWriter(file, [new Column<long>("id"), new Column<float[]>("vector")]);
        using (var group = writer.AppendRowGroup())
        {
            WriteColumn(group, ids);
            WriteColumn(group, vectors);
        }

        writer.Close();
    }

    private static void WriteColumn<T>(RowGroupWriter group, T[] values)
    {
        using var column = group.NextColumn().LogicalWriter<T>();
        column.WriteBatch(values);
    }
}
