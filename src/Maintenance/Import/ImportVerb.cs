using System.Runtime.CompilerServices;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Import.Formats;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Maintenance.Import;

/// <summary>
/// <c>minimilvus import</c>: reads local files twice. The first pass checks every row, here and in a dry run on the server, so that a
/// bad file writes nothing. The second inserts them. Each row has a key and replaces itself (S17), so an interrupted import can be
/// repeated.
/// </summary>
internal sealed class ImportVerb(
    RestoreTarget server, ImportTarget target, LocalFiles files, ImportOptions options, IComputePool pool, ProgressLine progress,
    TextWriter output, TextWriter errors)
{
    private readonly FileKeys[] _keys = [.. files.Groups.Select(paths => new FileKeys(paths, target.Key))];
    private readonly SortedSet<string> _partitions = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _fromFolders = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _skipped = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _unfilled = new(StringComparer.Ordinal);
    private long _checked;
    private long _sent;
    private long _stale;
    private long _replaced;
    private long _removed;

    private bool HasGeneratedKeys => _keys.Any(keys => keys.HasGenerated);

    public async Task RunAsync(CancellationToken ct)
    {
        var isWriting = false;
        try
        {
            CheckFolders();
            await CheckAsync(ct);
            await CreatePartitionsAsync(ct);
            isWriting = true;
            await InsertAsync(ct);
        }
        catch (Exception e)
        {
            progress.Erase();
            var done = _sent > 0 ? FormattableString.Invariant($" after {_sent} of {_checked} rows") : "";
            await errors.WriteLineAsync($"minimilvus: the import stopped{done}; {(isWriting ? AdviceFor(e) : "nothing was written")}");
            throw;
        }

        progress.Erase();
        await output.WriteLineAsync(FormattableString.Invariant($"imported {_sent - _stale} rows into collection '{target.Name}'"));
        await CountAsync("skipped", _stale, "of outdated versions");
        await CountAsync("replaced", _replaced, "that had the same keys");
        await CountAsync("removed", _removed, "that newer versions no longer have");
        if (HasGeneratedKeys)
        {
            await output.WriteLineAsync("derived keys from each file's name and content: an edited file would be imported as new rows");
        }

        await ListAsync("columns taken from folder names", _fromFolders);
        await ListAsync("skipped columns", _skipped);
        await ListAsync("fields that a file did not fill", _unfilled);
    }

    /// <summary>A row that passed the check is rejected only if the collection, a privilege or a file has changed since.</summary>
    private string AdviceFor(Exception error)
    {
        var isTransient = error is OperationCanceledException
            or MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown };
        var advice = isTransient ? "repeat the command to finish it" : "it can be finished only after the following error is resolved";
        return HasGeneratedKeys
            ? $"{advice}. Do not edit or rename the files: their rows would get new keys, and be stored twice"
            : advice;
    }

    /// <summary>
    /// A folder such as run=7 in an argument may be a partition of the data, or only the place where the files are kept. Unless it names a
    /// field, nothing tells which.
    /// </summary>
    private void CheckFolders()
    {
        if (files.Named.SelectMany(ColumnsOf).FirstOrDefault(column => column.Target == ImportFields.DynamicKey) is { } unclear)
        {
            throw MiniMilvusException.Invalid($"the folder '{unclear.Folder}' would add the dynamic key '{unclear.Name}' to every row; "
                + $"to omit it, pass --option skip_columns={unclear.Name}; to store it, import the folder above it, or add such a field");
        }

        _fromFolders.UnionWith(files.Groups.SelectMany(paths => ColumnsOf(paths[0])).Select(column => column.Name));

        IEnumerable<FolderColumn> ColumnsOf(string path) => RowSources.FolderColumnsOf(path, target.FileSchema, options);
    }

    private async Task CheckAsync(CancellationToken ct)
    {
        using var keys = new RepeatedKeys();
        for (var group = 0; group < files.Groups.Count; group++)
        {
            IReadOnlyList<string> unfilled = [];
            await ForEachChunkAsync(group, async (chunk, firstRow) =>
            {
                Check(chunk, new RowPlace(group, firstRow), keys, ct);
                await SendAsync(chunk, firstRow, async request => _replaced += await server.CheckAsync(request, ct), ct);
                unfilled = chunk.Unfilled;
                progress.Show($"checked {_checked:N0} rows, file {group + 1} of {files.Groups.Count}");
            }, ct);
            _unfilled.UnionWith(unfilled);
        }

        if (keys.Find(ct) is var (key, first, second))
        {
            var expected = target.HasVersions ? "in one document, and once per version" : "once";
            throw MiniMilvusException.Invalid(
                $"expected each primary key ('{target.Key.Name}') {expected}, found {key} in {Describe(first)} "
                + $"and in {Describe(second)}; to let one file update the rows of another, import them with separate commands");
        }
    }

    /// <param name="before">The row that precedes the chunk.</param>
    private void Check(RowChunk chunk, RowPlace before, RepeatedKeys keys, CancellationToken ct)
    {
        ValidRows rows;
        try
        {
            rows = target.Check(chunk, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw RowSources.InFile(e, before.Row);
        }

        var partitions = ImportTarget.PartitionsOf(chunk);
        var versions = target.VersionsOf(rows);
        for (var row = 0; row < chunk.Rows; row++)
        {
            keys.Add(partitions[row], RowBatch.KeyOf(rows.Keys!, row), versions[row], before with { Row = before.Row + row + 1 });
        }

        _partitions.UnionWith(partitions.Distinct());
        _skipped.UnionWith(chunk.Skipped);
        _checked += chunk.Rows;
    }

    private async Task CreatePartitionsAsync(CancellationToken ct)
    {
        _partitions.ExceptWith(["", CollectionRecord.DefaultPartition]);
        if (_partitions.Count == 0)
        {
            return;
        }

        foreach (var partition in _partitions.Except(await server.PartitionsAsync(target.Name, ct)))
        {
            await server.CreatePartitionAsync(target.Name, partition, ct);
        }
    }

    private async Task InsertAsync(CancellationToken ct)
    {
        for (var group = 0; group < files.Groups.Count; group++)
        {
            await ForEachChunkAsync(group, (chunk, firstRow) => SendAsync(chunk, firstRow, request => InsertAsync(request, ct), ct), ct);
        }

        if (_sent != _checked)
        {
            throw MiniMilvusException.Invalid($"the files changed during the import: expected {_checked} rows, found {_sent}");
        }
    }

    private async Task InsertAsync(InsertRequest request, CancellationToken ct)
    {
        var result = await server.InsertAsync(request, ct);
        _sent += request.NumRows;
        _stale += DocumentVersions.SkippedIn(result);
        if (DocumentVersions.CountsSkipped(result))
        {
            _removed += result.DeleteCnt;
        }

        progress.Show($"sent {_sent:N0} of {_checked:N0} rows");
    }

    /// <summary>Sends a request for each partition. The server counts the rows of a request, and the user those of the file.</summary>
    private async Task SendAsync(RowChunk chunk, long firstRow, Func<InsertRequest, Task> send, CancellationToken ct)
    {
        foreach (var (request, rows) in target.Split(chunk, ct))
        {
            try
            {
                await send(request);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
            {
                // A number beyond the request is part of a key or a value that the message quotes.
                var located = RowSources.Renumber(e, row => row < rows.Length ? firstRow + rows[row] + 1 : row);
                if (located.Message != e.Message)
                {
                    throw located;
                }

                var range = FormattableString.Invariant($"rows {firstRow + rows[0] + 1} to {firstRow + rows[^1] + 1}");
                throw new MiniMilvusException(e.Kind, e.Reason, $"{range}: {e.Message}", e);
            }
        }
    }

    /// <summary>The next chunk is read while the server has the current one. Errors name the file.</summary>
    private async Task ForEachChunkAsync(int group, Func<RowChunk, long, Task> handle, CancellationToken ct)
    {
        var handling = Task.CompletedTask;
        try
        {
            try
            {
                await foreach (var (chunk, firstRow) in ReadAsync(group, ct))
                {
                    await handling;
                    handling = handle(chunk, firstRow);
                }
            }
            finally
            {
                await handling;
            }
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw new MiniMilvusException(e.Kind, e.Reason, $"{LocalFiles.NameOf(files.Groups[group])}: {e.Message}", e);
        }
    }

    private async IAsyncEnumerable<(RowChunk Chunk, long FirstRow)> ReadAsync(int group, [EnumeratorCancellation] CancellationToken ct)
    {
        var paths = files.Groups[group];
        var streams = paths.Select(LocalFiles.Open).ToList();
        await using var source = await RowSources.OpenAsync(paths, streams, target.FileSchema, options, pool, ct);
        var rows = 0L;
        while (await RowSources.ReadAsync(source, rows, ct) is { } chunk)
        {
            yield return (await _keys[group].CompleteAsync(chunk, rows, ct), rows);
            rows += chunk.Rows;
        }
    }

    private async Task CountAsync(string verb, long rows, string description)
    {
        if (rows > 0)
        {
            await output.WriteLineAsync(FormattableString.Invariant($"{verb} {rows} rows {description}"));
        }
    }

    private async Task ListAsync(string title, IEnumerable<string> names)
    {
        if (names.Any())
        {
            await output.WriteLineAsync($"{title}: {string.Join(", ", names)}");
        }
    }

    private string Describe(RowPlace place) =>
        FormattableString.Invariant($"{LocalFiles.NameOf(files.Groups[place.Group])}, row {place.Row}");
}
