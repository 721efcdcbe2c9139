using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CsvHelper;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Import.Formats;

/// <summary>The file formats that can be imported, and their readers.</summary>
internal static partial class RowSources
{
    private const string Numpy = ".npy";
    private static readonly string[] s_rowFiles = [".json", ".jsonl", ".ndjson", ".csv", ".tsv", ".parquet"];

    /// <summary>Groups the .npy files of each folder. Every other file is a group of its own.</summary>
    public static IEnumerable<ImmutableArray<string>> Group(IEnumerable<string> paths) => paths
        .GroupBy(p => ExtensionOf(p) == Numpy ? p[..(p.LastIndexOf('/') + 1)] : p, StringComparer.Ordinal)
        .Select(g => g.ToImmutableArray());

    public static bool IsKnown(string path) => ExtensionOf(path) == Numpy || s_rowFiles.Contains(ExtensionOf(path));

    /// <summary>Throws Invalid for files that cannot be read, or not together.</summary>
    public static void Check(ImmutableArray<string> paths)
    {
        if (paths.IsEmpty)
        {
            throw MiniMilvusException.Invalid("files: expected at least one path in each group, found none");
        }

        foreach (var path in paths)
        {
            if (!IsKnown(path))
            {
                throw MiniMilvusException.Invalid($"file '{path}': expected one of {string.Join(", ", s_rowFiles)} or {Numpy}");
            }

            if (ExtensionOf(path) == ".parquet")
            {
                OptionalPackage.Parquet.Require($"file '{path}'");
            }
        }

        if (paths.Length > 1 && paths.Any(p => ExtensionOf(p) != Numpy))
        {
            throw MiniMilvusException.Invalid(
                $"files: expected one file in a group, or {Numpy} files with one field each, found {string.Join(", ", paths)}");
        }
    }

    /// <summary>
    /// Takes ownership of the files: they are closed with the source, or when this call fails. An error in their content is Invalid.
    /// Each folder of the paths that is called name=value adds a column.
    /// </summary>
    public static async ValueTask<IRowSource> OpenAsync(
        ImmutableArray<string> paths, IReadOnlyList<Stream> files, CollectionSchema schema, ImportOptions options, IComputePool pool,
        CancellationToken ct)
    {
        try
        {
            var fields = new ImportFields(schema, options, paths);
            var separators = options.Separator?.ToString() ?? (ExtensionOf(paths[0]) == ".tsv" ? "\t,;|" : ",;\t|");
            return ExtensionOf(paths[0]) switch
            {
                Numpy => await NumpyRows.OpenAsync([.. paths.Zip(files, (p, f) => (Path.GetFileNameWithoutExtension(p), f))], fields, ct),
                ".csv" or ".tsv" => await CsvRows.OpenAsync(files[0], fields, separators, options, ct),
                ".parquet" => await OpenParquetAsync(files[0], fields, options.MemoryBytes, pool, ct),
                _ => await JsonRows.OpenAsync(files[0], fields, ct),
            };
        }
        catch (Exception e)
        {
            foreach (var file in files)
            {
                await file.DisposeAsync();
            }

            if (AsInvalid(e) is { } invalid)
            {
                throw invalid;
            }

            throw;
        }
    }

    /// <summary>The columns that the folders of a path add to its rows. An error is Invalid.</summary>
    public static ImmutableArray<FolderColumn> FolderColumnsOf(string path, CollectionSchema schema, ImportOptions options)
    {
        try
        {
            return new ImportFields(schema, options, [path]).Folders;
        }
        catch (FormatException e)
        {
            throw MiniMilvusException.Invalid($"'{path}': {e.Message}");
        }
    }

    /// <summary>Reads the next chunk. An error in the content is Invalid, with rows numbered from 1 within the file.</summary>
    /// <param name="firstRow">The number of rows read so far.</param>
    public static async ValueTask<RowChunk?> ReadAsync(IRowSource source, long firstRow, CancellationToken ct)
    {
        try
        {
            return await source.ReadAsync(ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw InFile(e, firstRow);
        }
        catch (Exception e) when (AsInvalid(e) is { } invalid)
        {
            throw invalid;
        }
    }

    /// <summary>Converts the row number in a message from zero-based within its chunk to one-based within its file.</summary>
    public static MiniMilvusException InFile(MiniMilvusException error, long firstRow) => Renumber(error, row => firstRow + row + 1);

    /// <summary>Replaces the row number in a message, if it has one.</summary>
    public static MiniMilvusException Renumber(MiniMilvusException error, Func<int, long> numberOf) => new(
        error.Kind, error.Reason, RowNumber().Replace(
            error.Message, m => $"row {numberOf(int.Parse(m.Groups[1].Value, CultureInfo.InvariantCulture))}", 1), error);

    /// <summary>This is a separate method so that Native AOT can compile the caller without the optional Parquet package.</summary>
    private static async Task<IRowSource> OpenParquetAsync(
        Stream file, ImportFields fields, long pageBytesMax, IComputePool pool, CancellationToken ct) =>
        await ParquetRows.OpenAsync(file, fields, pageBytesMax, pool, ct);

    [GeneratedRegex(@"\brow ([0-9]{1,9})\b")]
    private static partial Regex RowNumber();

    private static MiniMilvusException? AsInvalid(Exception error) => error switch
    {
        CsvFormatException => MiniMilvusException.Invalid($"{error.Message.TrimEnd('.')}; {QuotingCheck.Remedy}"),
        FormatException => MiniMilvusException.Invalid(error.Message),
        DecoderFallbackException => MiniMilvusException.Invalid($"expected text in the encoding of its byte-order mark: {error.Message}"),
        _ => null,
    };

    private static string ExtensionOf(string path) => Path.GetExtension(path).ToLowerInvariant();
}
