using Apache.Arrow;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Maintenance.Export;

// The path of a row:
//
//   query nodes ─► proxy ─► EventStream ─► ArrowRows ─► JsonLinesWriter or ParquetWriter
//   filter it      pages    resumes after  typed
//                  by key   an outage      columns

/// <summary><c>minimilvus export</c>: writes the rows of one snapshot.</summary>
internal sealed class ExportVerb(CallInvoker server, string address, TextWriter errors, ProgressLine progress, TimeProvider time)
{
    private readonly SubscriptionService.SubscriptionServiceClient _service = new(server);

    /// <summary>The most rows to write.</summary>
    public long Limit { get; init; } = long.MaxValue;

    /// <summary>Writes JSON Lines, and returns the number of rows.</summary>
    public Task<long> ToStreamAsync(ExportRequest request, Stream output, CancellationToken ct) =>
        WriteAsync(request, schema => new JsonLinesWriter(output, schema), ct);

    /// <summary>The file gets its name only when it is complete and durable, so a failure leaves an earlier export intact.</summary>
    public async Task<long> ToFileAsync(ExportRequest request, string path, CancellationToken ct)
    {
        Func<Stream, Schema, IRowWriter> open = Path.GetExtension(path).ToLowerInvariant() switch
        {
            ".jsonl" or ".ndjson" or ".json" => (output, schema) => new JsonLinesWriter(output, schema),
            ".parquet" => (output, schema) => new ParquetWriter(output, schema),
            _ => throw MiniMilvusException.Invalid($"--to: expected a file that ends in .jsonl or .parquet, found '{path}'"),
        };

        RequireReplaceable(path);
        var target = FollowLinks(Path.GetFullPath(path));
        var folder = Path.GetDirectoryName(target)!;
        if (!Directory.Exists(folder))
        {
            throw MiniMilvusException.Invalid($"--to: the folder '{folder}' does not exist");
        }

        // An import of the folder skips a name that starts with a dot.
        var partial = Path.Combine(folder, $".{Path.GetFileName(target)}.partial");
        var file = CreatePrivate(partial);
        try
        {
            var rows = await WriteAsync(request, schema => open(file, schema), ct);
            NativeMethods.FlushData(file.SafeFileHandle, partial);
            await file.DisposeAsync();
            File.Move(partial, target, overwrite: true);
            NativeMethods.FlushFolder(folder);
            return rows;
        }
        catch
        {
            await file.DisposeAsync();
            File.Delete(partial);
            throw;
        }
    }

    /// <summary>The rename would delete a named pipe or a device. Opening the path also lets the system reject an unsafe link.</summary>
    private static void RequireReplaceable(string path)
    {
        try
        {
            // A pipe that is opened only for writing would wait for a reader.
            using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            if (file.Type != FileHandleType.RegularFile)
            {
                throw MiniMilvusException.Invalid(
                    $"--to: expected a regular file, found the pipe or device '{path}'; omit --to and redirect the standard output");
            }
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // There is nothing to replace.
        }
    }

    /// <summary>Resolves the folders first, because a link's ".." is relative to its real folder.</summary>
    private static string FollowLinks(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        var folder = FollowLinks(parent);
        var entry = new FileInfo(Path.Combine(folder, Path.GetFileName(path)));
        return entry.LinkTarget is { } link ? FollowLinks(Path.GetFullPath(link, folder)) : entry.FullName;
    }

    /// <summary>The rows may need a login, so other users of this machine cannot read them.</summary>
    private static FileStream CreatePrivate(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write, Share = FileShare.None, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    private async Task<long> WriteAsync(ExportRequest request, Func<Schema, IRowWriter> open, CancellationToken ct)
    {
        Schema? schema = null;
        IRowWriter? writer = null;
        var written = 0L;

        // Native allocators keep free memory for each thread that has used them, so one thread does all the writing.
        using var thread = new ThreadComputePool("export", threads: 1);
        try
        {
            var events = new EventStream(
                token => _service.Export(new ExportRequest(request) { Token = token ?? "" }, cancellationToken: ct), address, errors, time);
            await events.ReadAsync(async batch => await thread.RunAsync(() => batch.All(Write), ct), ct);
            writer!.Complete();
            return written;
        }
        finally
        {
            writer?.Dispose();
        }

        // Returns false when the export is complete.
        bool Write(Event change)
        {
            if (change.Op == Event.Types.Op.Schema)
            {
                schema = ArrowSchema.Of(change.Schema, hasPartitions: change.Partitions.Count > 1);
                writer = open(schema);
            }
            else if (change.Op == Event.Types.Op.Insert)
            {
                using var rows = ArrowRows.Of(change, schema!);
                var count = (int)Math.Min(rows.Length, Limit - written);
                writer!.Write(count < rows.Length ? rows.Slice(0, count) : rows);
                written += count;
                progress.Show($"exported {written:N0} rows");
            }

            return change.Op != Event.Types.Op.Watermark && written < Limit;
        }
    }
}
