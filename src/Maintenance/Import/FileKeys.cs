using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Writes;
using CoreField = MiniMilvus.Core.Schema.FieldSchema;

namespace MiniMilvus.Maintenance.Import;

/// <summary>
/// Gives keys to the rows of a file that have none, for a collection with auto id. A key is the row's number plus a hash of the file, so a
/// repeated import replaces its own rows. Like the origin of a deployment, the hash is in the range of generated keys (S20).
/// </summary>
internal sealed class FileKeys(ImmutableArray<string> paths, CoreField key)
{
    private const long Origins = 1L << 51;

    private long? _origin;

    /// <summary>Whether some row had no key.</summary>
    public bool HasGenerated => _origin is not null;

    /// <summary>Returns the chunk with a key for each row.</summary>
    /// <param name="firstRow">The number of rows that precede the chunk in its file.</param>
    public async ValueTask<RowChunk> CompleteAsync(RowChunk chunk, long firstRow, CancellationToken ct)
    {
        var given = chunk.Columns.FirstOrDefault(column => column.FieldName == key.Name);
        if (!key.IsAutoId || given is { ValidData.Count: 0 })
        {
            return chunk;
        }

        if (GeneratedKeys.CapacityOf(key) < 2 * GeneratedKeys.Lowest)
        {
            throw MiniMilvusException.Invalid($"field '{key.Name}': max_length {key.MaxLength} is too short for the keys of an import; "
                + $"raise it to {GeneratedKeys.DecimalLength} by altering the field");
        }

        var first = (_origin ??= await HashAsync(ct)) + firstRow;
        var derived = GeneratedKeys.ToColumn(key, [.. Enumerable.Range(0, chunk.Rows).Select(row => first + row)]);
        var supplied = given?.ToColumn(key with { IsNullable = true }, chunk.Rows);
        var keys = derived.NewBuilder(chunk.Rows);
        for (var row = 0; row < chunk.Rows; row++)
        {
            keys.Set(row, supplied is null || supplied.IsNull(row) ? derived : supplied, row);
        }

        FieldData[] columns = [keys.Build().ToWire(key), .. chunk.Columns.Where(column => column.FieldName != key.Name)];
        return chunk with { Columns = columns };
    }

    /// <summary>Covers what decides the rows, and the file's name. It does not change if the file is given by another path.</summary>
    private async ValueTask<long> HashAsync(CancellationToken ct)
    {
        var hash = new XxHash3();
        foreach (var path in paths.OrderBy(Path.GetFileName, StringComparer.Ordinal))
        {
            var columns = path.Split('/')[..^1].Where(folder => folder.Contains('=', StringComparison.Ordinal));
            hash.Append(Encoding.UTF8.GetBytes(string.Join('/', [.. columns, Path.GetFileName(path), ""])));
            await using var file = LocalFiles.Open(path);
            await hash.AppendAsync(file, ct);
        }

        return GeneratedKeys.Lowest + (long)(hash.GetCurrentHashAsUInt64() % Origins);
    }
}
