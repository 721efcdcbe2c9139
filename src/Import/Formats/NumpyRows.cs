using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>One .npy file per column, named after the column ($meta.npy for the dynamic field).</summary>
internal sealed class NumpyRows : IRowSource
{
    private const long NotATime = long.MinValue;

    private static readonly UTF32Encoding s_utf32 = new(bigEndian: false, byteOrderMark: false, throwOnInvalidCharacters: true);
    private readonly ImportFields _fields;
    private readonly Stream[] _files;
    private readonly List<Column> _columns;
    private readonly long _rowBytes;
    private long _rowsLeft;

    private NumpyRows(ImportFields fields, Stream[] files, List<Column> columns)
    {
        (_fields, _files, _columns) = (fields, files, columns);
        (_rowsLeft, _rowBytes) = (columns[0].Header.Rows, columns.Sum(c => (long)c.Header.RowBytes));
    }

    public long BytesRead => _columns.Sum(c => c.File.Position);

    /// <param name="files">With their names, without the extension.</param>
    public static async ValueTask<NumpyRows> OpenAsync(
        IReadOnlyList<(string Name, Stream File)> files, ImportFields fields, CancellationToken ct)
    {
        var columns = new List<Column>();
        var matches = fields.MatchAny([.. files.Select(f => f.Name)]);
        foreach (var ((name, file), field) in files.Zip(matches).Where(f => f.Second != ImportFields.Skip))
        {
            try
            {
                var header = await NumpyHeader.ReadAsync(file, fields.RowBytesMax, ct);
                columns.Add(columns is [var first, ..] && first.Header.Rows != header.Rows
                    ? throw new FormatException($"expected {first.Header.Rows} rows as in '{first.Name}.npy', found {header.Rows}")
                    : new Column(field, name, file, header));
            }
            catch (FormatException e)
            {
                throw new FormatException($"'{name}.npy': {e.Message}", e);
            }
        }

        return new NumpyRows(fields, [.. files.Select(f => f.File)], columns);
    }

    public async ValueTask<RowChunk?> ReadAsync(CancellationToken ct)
    {
        var storedBytes = Math.Max(_rowBytes, _fields.VectorBytes) + _fields.DefaultBytes;
        var count = (int)Math.Min(_rowsLeft, Math.Clamp(IRowSource.ChunkBytes / storedBytes, 1, IRowSource.ChunkRows));
        var blocks = _columns.ConvertAll(c => new byte[count * c.Header.RowBytes]);
        foreach (var (column, block) in _columns.Zip(blocks))
        {
            await column.File.ReadExactlyAsync(block, ct);
        }

        var rows = new ChunkBuilder(_fields);
        while (rows.Count < count)
        {
            AddRow(rows, blocks);
        }

        _rowsLeft -= count;
        return rows.Build();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var file in _files)
        {
            await file.DisposeAsync();
        }
    }

    private void AddRow(ChunkBuilder rows, List<byte[]> blocks)
    {
        var at = 0;
        try
        {
            for (; at < _columns.Count; at++)
            {
                var (field, name, _, header) = _columns[at];
                var row = blocks[at].AsSpan(rows.Count * header.RowBytes, header.RowBytes);
                var type = field >= 0 ? _fields[field].DataType : DataType.Json;
                var isList = header.PerRow > 1
                    || (header.Kind is not ('U' or 'S') && (type == DataType.Array || VectorText.IsVector(type)));
                rows.Add(field, name, isList ? ReadList(header, row) : Read(header, row));
            }

            rows.EndRow(_rowBytes);
        }
        catch (FormatException e)
        {
            throw at < _columns.Count
                ? rows.Error(_columns[at].Name, $"{e.Message}; the file has the dtype {_columns[at].Header.Type}")
                : rows.Error(null, e.Message);
        }
    }

    public static Sequence ReadList(NumpyHeader header, ReadOnlySpan<byte> row)
    {
        switch (header.Kind, header.Size)
        {
            case ('f', 4):
                return new Packed<float>(MemoryMarshal.Cast<byte, float>(row).ToArray());
            case ('f', 8):
                return new Packed<double>(MemoryMarshal.Cast<byte, double>(row).ToArray());
            case ('f', 2):
                return new Packed<float>(Array.ConvertAll(MemoryMarshal.Cast<byte, Half>(row).ToArray(), static v => (float)v));
            case ('u', 1):
                return new Packed<int>(Array.ConvertAll(row.ToArray(), static v => (int)v));
            default:
                var items = new FileValue?[header.PerRow];
                for (var i = 0; i < items.Length; i++)
                {
                    items[i] = Read(header, row.Slice(i * header.Size, header.Size));
                }

                return new Elements(items);
        }
    }

    private static FileValue? Read(NumpyHeader header, ReadOnlySpan<byte> element) => (header.Kind, header.Size) switch
    {
        ('b', _) => new Flag(element[0] != 0),
        ('i', 1) => new Integer(unchecked((sbyte)element[0])),
        ('i', 2) => new Integer(MemoryMarshal.Read<short>(element)),
        ('i', 4) => new Integer(MemoryMarshal.Read<int>(element)),
        ('i', _) => new Integer(MemoryMarshal.Read<long>(element)),
        ('u', 1) => new Integer(element[0]),
        ('u', 2) => new Integer(MemoryMarshal.Read<ushort>(element)),
        ('u', 4) => new Integer(MemoryMarshal.Read<uint>(element)),
        ('u', _) => new Number(MemoryMarshal.Read<ulong>(element).ToString(CultureInfo.InvariantCulture), IsExact: true),
        ('f', 2) => new Real((double)MemoryMarshal.Read<Half>(element)),
        ('f', 4) => new Real(MemoryMarshal.Read<float>(element)),
        ('f', _) => new Real(MemoryMarshal.Read<double>(element)),
        ('S', _) => new Text(TextFile.Decode(element.TrimEnd((byte)0))),
        ('U', _) => new Text(Utf32(element).TrimEnd('\0')),
        _ => Time(MemoryMarshal.Read<long>(element), header.Unit),
    };

    private static Formatted? Time(long ticks, string unit) => ticks == NotATime ? null
        : unit == "D" ? TimeValues.Date(ticks)
        : TimeValues.Timestamp(
            ticks, unit switch { "s" => 1, "ms" => 1_000, "us" => 1_000_000, _ => TimeValues.NanosecondsPerSecond }, isUtc: false);

    private static string Utf32(ReadOnlySpan<byte> element)
    {
        try
        {
            return s_utf32.GetString(element);
        }
        catch (DecoderFallbackException)
        {
            throw new FormatException("expected Unicode text, found an unpaired surrogate or an invalid code point");
        }
    }

    private sealed record Column(int Field, string Name, Stream File, NumpyHeader Header);
}
