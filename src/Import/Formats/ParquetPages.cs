namespace MiniMilvus.Import.Formats;

/// <summary>
/// Measures the memory that a Parquet file's pages take, from their headers. The library allocates whatever a header states, and does not
/// show the headers. The sizes in the footer do not help: they are totals, and nothing checks them. The field ids are from parquet.thrift.
/// </summary>
internal static class ParquetPages
{
    /// <summary>The library reads each column through a buffer of up to this size.</summary>
    public const int ReadBufferBytes = 1024 * 1024;

    /// <summary>An entry of a decoded dictionary, without its text.</summary>
    private const int EntryBytes = 16;

    /// <summary>The memory of the row group that needs the most, if each column holds its dictionary and its largest page.</summary>
    /// <param name="file">The library has accepted its footer.</param>
    /// <param name="leaves">The indexes of the leaf columns that will be read.</param>
    public static long Measure(Stream file, IReadOnlySet<int> leaves, CancellationToken ct)
    {
        var buffered = new BufferedStream(file); // Disposing it would close the file.
        return ReadChunks(buffered, leaves)
            .GroupBy(chunk => chunk.Key.Group, chunk => Measure(buffered, chunk.Value, ct))
            .Select(group => group.Sum())
            .DefaultIfEmpty()
            .Max();
    }

    private static Dictionary<(int Group, int Leaf), Chunk> ReadChunks(Stream file, IReadOnlySet<int> leaves)
    {
        _ = ParquetFooter.TrySeek(file);
        var chunks = new Dictionary<(int Group, int Leaf), Chunk>();
        new ThriftReader(file).ReadStruct((path, value) =>
        {
            // FileMetaData.row_groups[group].columns[leaf].meta_data
            if (path is [4, var group, 1, var leaf, 3, var field] && leaves.Contains(leaf))
            {
                var chunk = chunks.GetValueOrDefault((group, leaf));
                chunks[(group, leaf)] = field switch
                {
                    5 => chunk with { Values = value },
                    7 => chunk with { StoredBytes = value },
                    9 => chunk with { DataOffset = value },
                    11 => chunk with { DictionaryOffset = value },
                    _ => chunk,
                };
            }
        });
        return chunks;
    }

    /// <summary>Visits the pages that the library would read: those up to the chunk's last value.</summary>
    private static long Measure(Stream file, Chunk chunk, CancellationToken ct)
    {
        var dictionaryBytes = 0L;
        var largestBytes = 0L;
        var values = 0L;
        var offset = chunk.Start;
        while (values < chunk.Values && offset >= 0 && offset < file.Length && offset - chunk.Start < chunk.StoredBytes)
        {
            ct.ThrowIfCancellationRequested();
            file.Position = offset;
            var page = ReadHeader(file);
            largestBytes = Math.Max(largestBytes, page.StoredBytes + page.PlainBytes);
            if (page.Entries > 0)
            {
                dictionaryBytes += page.PlainBytes + (EntryBytes * page.Entries);
            }

            values += page.Values;
            offset = file.Position + page.StoredBytes;
        }

        return Math.Clamp(chunk.StoredBytes, 0, ReadBufferBytes) + dictionaryBytes + largestBytes;
    }

    private static Page ReadHeader(Stream file)
    {
        var page = default(Page);
        new ThriftReader(file).ReadStruct((path, value) =>
        {
            var count = Math.Clamp(value, 0, int.MaxValue);
            page = path switch
            {
                [2] => page with { PlainBytes = count },
                [3] => page with { StoredBytes = count },
                [5 or 8, 1] => page with { Values = count }, // The header of a data page, in version 1 or 2.
                [7, 1] => page with { Entries = count },
                _ => page,
            };
        });
        return page;
    }

    /// <summary>One column of one row group.</summary>
    private readonly record struct Chunk(long Values, long StoredBytes, long DataOffset, long DictionaryOffset)
    {
        public long Start => DictionaryOffset > 0 && DictionaryOffset < DataOffset ? DictionaryOffset : DataOffset;
    }

    /// <param name="Values">The number of values, if it is a data page.</param>
    /// <param name="Entries">The number of entries, if it is a dictionary.</param>
    private readonly record struct Page(long StoredBytes, long PlainBytes, long Values, long Entries);
}
