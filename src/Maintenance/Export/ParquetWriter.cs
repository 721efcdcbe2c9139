using Apache.Arrow;
using Apache.Arrow.Types;
using ParquetSharp;
using ParquetSharp.Arrow;

namespace MiniMilvus.Maintenance.Export;

/// <summary>Writes Parquet. Only the current row group is in memory.</summary>
internal sealed class ParquetWriter : IRowWriter
{
    private const long RowGroupBytes = 16 << 20;

    private readonly FileWriter _file;
    private long _bytesInGroup;

    public ParquetWriter(Stream output, Schema schema)
    {
        using var builder = new WriterPropertiesBuilder();
        builder.Compression(Compression.Snappy).EnablePageChecksum();
        foreach (var field in schema.FieldsList.Where(field => field.DataType is ListType { ValueDataType: FloatType }))
        {
            // Vector elements neither repeat nor compress, and no reader filters by them.
            var path = $"{field.Name}.list.element";
            builder.DisableDictionary(path).DisableStatistics(path).Compression(path, Compression.Uncompressed);
        }

        using var properties = builder.Build();
        _file = Guard(() => new FileWriter(output, schema, properties, leaveOpen: true));
    }

    public void Write(RecordBatch rows) => Guard(() =>
    {
        if (_bytesInGroup >= RowGroupBytes)
        {
            _file.NewBufferedRowGroup();
            _bytesInGroup = 0;
        }

        _bytesInGroup += rows.Arrays.Sum(array => BytesOf(array.Data));
        _file.WriteBufferedRecordBatch(rows);
        return true;
    });

    public void Complete() => Guard(() =>
    {
        _file.Close();
        return true;
    });

    public void Dispose() => _file.Dispose();

    private static long BytesOf(ArrayData data) => data.Buffers.Sum(buffer => (long)buffer.Length) + (data.Children?.Sum(BytesOf) ?? 0);

    /// <summary>The library turns an error of the stream, such as a full disk, into text with a stack trace.</summary>
    private static T Guard<T>(Func<T> write)
    {
        try
        {
            return write();
        }
        catch (ParquetException e)
        {
            throw new IOException(e.Message.Split('\n')[0].Split($"{typeof(IOException)}: ")[^1], e);
        }
    }
}
