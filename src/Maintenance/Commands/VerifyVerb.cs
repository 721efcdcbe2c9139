using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Verifying;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>
/// <c>minimilvus verify</c>: reads every block, every object and every record, says what is damaged, and what of the sealed segments
/// differs from the log that they were made from; changes nothing. Damage in entries that the log was truncated above is named, and is
/// none. 1 when anything is or does; 3 when nothing is in what could be read, and something could not.
/// </summary>
internal static class VerifyVerb
{
    public static async Task<int> RunAsync(CommandContext command, bool againstLog, CancellationToken ct)
    {
        var output = command.Output;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct, isDiagnosis: true);
        var (run, damages) = (new Verification(deployment.Logs, deployment.Objects), 0L);
        var said = new HashSet<string>(StringComparer.Ordinal);
        var repairs = new SortedSet<string>(StringComparer.Ordinal);
        await SayAsync(await deployment.FindMetadataErrorAsync(ct));
        await SayAsync(await FindDamagedRecordAsync(deployment, ct));
        await foreach (var found in run.RunAsync(ct))
        {
            if (found.IsRedundant)
            {
                damages++;
                await output.WriteLineAsync($"DEGRADED {found.Problem}; redundancy is lost, but another replica has the entries");
                continue;
            }

            await SayAsync(found.Problem);
            if (found is { Problem: not null, Key: { } key } && ObjectPaths.IsIndexFile(ObjectPaths.IndexFileOf(key)))
            {
                await output.WriteLineAsync($"a running server rebuilds the index '{key}' from its rows");
                continue;
            }

            repairs.UnionWith(found.Problem is null ? [] : [found.Key is null ? "log" : "segments"]);
            if (found.Note is { } note)
            {
                await output.WriteLineAsync($"TRUNCATED {note}");
            }
        }

        foreach (var repair in repairs)
        {
            await output.WriteLineAsync($"`minimilvus repair {repair}` shows what it can rebuild, and whether any rows are lost");
        }

        var comparison = new LogVerifier(deployment.Logs, deployment.Store, deployment.Metadata.ReadAsync);
        if (againstLog)
        {
            await foreach (var line in comparison.RunAsync(ct))
            {
                await output.WriteLineAsync(line);
            }
        }

        // A folder's own metadata lies beside its log: it is lost, not out of reach.
        var isLost = deployment.Plan.IsInOneFolder && run.Logs + run.Objects > 0;
        await SayAsync(deployment.Metadata.Damage ?? (isLost ? deployment.Metadata.Unreachable : null));
        if (damages == 0 && deployment.Metadata.Unreachable is null)
        {
            await ReportDuplicatesAsync(deployment, command, ct);
        }

        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"verified {run.Logs} logs, {run.Segments} log segments, {run.Blocks} blocks, {run.Entries} entries, "
            + $"{run.TornTails} torn tails; {run.Objects} objects, {run.ObjectBytes} bytes; {damages} damaged"));
        if (comparison.HasCatalog)
        {
            await output.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture,
                $"{comparison.Segments} segments compared with the log, {comparison.Older} older than the retained log, "
                + $"{comparison.Compacted} compacted from segments that are no longer known, "
                + $"{(comparison.Inherited > 0 ? $"{comparison.Inherited} inherited by forks, " : "")}"
                + $"{comparison.Obstructed} skipped because of damage; {comparison.DeleteFiles} delete files compared; "
                + $"{comparison.Differences} differ"));
        }

        damages += comparison.Differences + comparison.Obstructed;
        if (damages == 0 && deployment.Metadata.Unreachable is { } unreachable)
        {
            await output.WriteLineAsync($"INCOMPLETE cannot detect missing data without metadata: {unreachable}");
            return 3;
        }

        return damages > 0 ? 1 : 0;

        async ValueTask SayAsync(string? problem)
        {
            // A column's damage shows at the column and at the manifest that vouches for it.
            if (problem is not null && said.Add(problem))
            {
                damages++;
                await output.WriteLineAsync($"DAMAGED {problem}");
            }
        }
    }

    /// <summary>Duplicates are data, not damage, so they do not change the exit code.</summary>
    private static async Task ReportDuplicatesAsync(Deployment deployment, CommandContext command, CancellationToken ct)
    {
        try
        {
            var source = new BackupSource(deployment.Logs, deployment.Store, deployment.Metadata.ReadAsync);
            foreach (var (collection, rows) in await new DuplicateKeys(source, command.Time).CountAsync(ct))
            {
                await command.Output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture,
                    $"DUPLICATES collection '{collection.Name}' in database '{collection.Database}': {rows} rows have a newer row "
                    + $"with the same key in their partition; the next write of a key removes its older rows"));
            }
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            await command.Output.WriteLineAsync($"duplicate keys were not counted: {e.Message}");
        }
    }

    private static async ValueTask<string?> FindDamagedRecordAsync(Deployment deployment, CancellationToken ct)
    {
        try
        {
            if (await deployment.Metadata.ReadAsync(ct) is { } known)
            {
                CatalogSnapshot.Of(known);
            }

            return null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return e.Message;
        }
    }
}
