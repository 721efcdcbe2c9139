using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Import.Formats;

/// <summary>Consecutive rows of a file, in the columnar form of an insert request.</summary>
internal sealed record RowChunk(IReadOnlyList<FieldData> Columns, int Rows)
{
    /// <inheritdoc cref="ImportFields.Skipped"/>
    public IReadOnlyList<string> Skipped { get; init; } = [];

    /// <summary>The fields that no column has filled up to this chunk. The last chunk has the list for the whole file.</summary>
    public IReadOnlyList<string> Unfilled { get; init; } = [];
}

/// <summary>
/// Reads the rows of a file, or of a group of files with one field each, holding one chunk at a time. An error in a row is Invalid, and
/// its message contains "row" and the row's zero-based position in the chunk.
/// </summary>
internal interface IRowSource : IAsyncDisposable
{
    /// <summary>The approximate size of a chunk. A chunk has at least one row.</summary>
    const int ChunkBytes = 4 * 1024 * 1024;

    const int ChunkRows = 16 * 1024;

    /// <summary>How far the files have been read.</summary>
    long BytesRead { get; }

    /// <summary>The most memory that the file's pages take while it is read. Only Parquet has pages.</summary>
    long PageBytes => 0;

    /// <summary>Returns null at the end.</summary>
    ValueTask<RowChunk?> ReadAsync(CancellationToken ct);

    /// <summary>Frees the pages until the next read.</summary>
    ValueTask ReleasePagesAsync() => default;
}
