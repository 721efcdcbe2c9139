using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Maintenance;
using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Engine.Commands;

/// <summary>
/// <c>minimilvus repair log</c>: says which entries of damaged logs are lost and, when that is accepted, gives them up, so that the logs
/// can be opened again. No server may have the folder. 1 when damage is left.
/// </summary>
internal static class RepairVerb
{
    public static async Task<int> RunAsync(CommandContext command, string? name, bool acceptsLoss, CancellationToken ct)
    {
        var (options, output) = command;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var owned = new OwnedResources();
        var disk = deployment.IsLocal ? command.Platform.Folders.Open(options.DataFolder) : null;
        foreach (var folder in deployment.IsLocal ? FoldersOf(options) : [])
        {
            if (acceptsLoss)
            {
                owned.Add(await command.Platform.Folders.OwnAsync(
                    folder, disk!.IsRemote, options.AllowUnlockedDataFolder, command.Time, _ => ending.Cancel(), ct));
            }
            else if (command.Platform.Folders.FindOwner(folder) is { } owner)
            {
                throw MiniMilvusException.Conflict(
                    ErrorReason.NotReady, $"folder {Path.GetFullPath(folder)} is in use by {owner}: expected the server to be stopped");
            }
        }

        if (await deployment.FindMetadataErrorAsync(ct) is { } error)
        {
            throw MiniMilvusException.Invalid(error); // D2
        }

        if (await deployment.Metadata.FindBucketOwnerAsync(ct) is { } server)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.NotReady, $"{deployment.Name} is in use by {server}: expected the server to be stopped");
        }

        var repair = new LogRepair(deployment.Logs, deployment.Metadata.ReadAsync, disk);
        return await RunAsync(repair, name, acceptsLoss, output, ending.Token);
    }

    private static async Task<int> RunAsync(LogRepair repair, string? name, bool acceptsLoss, TextWriter output, CancellationToken ct)
    {
        var (logs, entries, left) = (0, 0L, 0);
        await foreach (var loss in repair.FindAsync(name, ct))
        {
            logs++;
            entries += loss.Entries.Sum(e => e.Count);
            foreach (var problem in loss.Problems)
            {
                await output.WriteLineAsync($"DAMAGED {problem}");
            }

            foreach (var lost in loss.Entries)
            {
                await output.WriteLineAsync($"LOST {Describe(loss, lost)}");
            }

            if (loss.Refusal is { } refusal)
            {
                await output.WriteLineAsync($"NOT REPAIRED log '{loss.Log.Name}': {refusal}; or add --cut to end the log there");
            }

            if (!acceptsLoss || loss.Refusal is not null)
            {
                left++;
                continue;
            }

            await foreach (var line in repair.RepairAsync(loss, ct))
            {
                await output.WriteLineAsync($"REPAIRED {line}");
            }
        }

        var outcome = acceptsLoss
            ? FormattableString.Invariant($"{logs - left} logs repaired")
            : "nothing was written: --accept-data-loss discards these entries and keeps all others";
        await output.WriteLineAsync(logs == 0
            ? "no log is damaged: nothing to repair"
            : FormattableString.Invariant($"{logs} logs damaged, {entries} entries lost; {outcome}"));
        return left > 0 ? 1 : 0;
    }

    private static string Describe(LogLoss loss, LostEntries lost)
    {
        var why = lost.IsDamaged ? "" : "intact, but part of an incomplete transaction; ";
        var what = lost.Collections.Count == 0
            ? "no rows or deletes are lost: every collection has flushed them"
            : $"rows or deletes of {string.Join(", ", lost.Collections.Select(c => $"'{c}'"))}, unless they were already flushed";
        return $"log '{loss.Log.Name}', entries {lost.From}..{lost.Until with { Entry = lost.Until.Entry - 1 }}: {why}{what}";
    }

    /// <summary>The metadata's folder too, when it is read there: its owner could be changing it.</summary>
    private static IEnumerable<string> FoldersOf(HostOptions options)
    {
        var data = options.DataFolder;
        return options is { MetaType: MetaType.Embedded, CoordinatorAddress: "" }
            ? [Path.Combine(data, "meta"), Path.Combine(data, "logs")]
            : [Path.Combine(data, "logs")];
    }
}
