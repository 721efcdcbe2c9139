using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Engine.Commands;

/// <summary>
/// <c>minimilvus repair log</c>: says which entries of damaged logs are lost and, when that is accepted, gives them up, so that the logs
/// can be opened again. No server may have the folder. 1 when damage is left.
/// </summary>
internal static class RepairVerb
{
    /// <param name="cuts">See <see cref="LogRepair.Cuts"/>.</param>
    public static async Task<int> RunAsync(CommandContext command, string? name, bool acceptsLoss, CancellationToken ct, bool cuts = false)
    {
        var output = command.Output;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var owned = new OwnedResources();
        var disk = deployment.IsLocal ? await OwnFolderAsync(command, acceptsLoss, owned, ending, ct) : null;
        if (await deployment.FindMetadataErrorAsync(ct) is { } error)
        {
            throw MiniMilvusException.Invalid(error); // D2
        }

        if (await deployment.Metadata.FindBucketOwnerAsync(ct) is { } server)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.NotReady, $"{deployment.Name} is in use by {server}: expected the server to be stopped");
        }

        var source = await deployment.ReadForRepairAsync(ct);
        var repair = new LogRepair(deployment.Logs, _ => new(source.Metadata), disk) { Cuts = cuts };
        var (logs, entries, steps) = (0, 0L, new List<RepairStep>());
        await foreach (var loss in repair.FindAsync(name, ending.Token))
        {
            (logs, entries) = (logs + 1, entries + loss.Entries.Sum(e => e.Count));
            foreach (var line in loss.Problems.Select(p => $"DAMAGED {p}").Concat(loss.Entries.Select(e => $"LOST {Describe(loss, e)}")))
            {
                await output.WriteLineAsync(line);
            }

            if (acceptsLoss && loss.Refusal is not null)
            {
                steps.Add(await LogRepair.PlanAsync(source, loss, ending.Token));
            }
            else if (acceptsLoss)
            {
                await foreach (var line in repair.RepairAsync(loss, ending.Token))
                {
                    await output.WriteLineAsync($"REPAIRED {line}");
                }
            }
        }

        await owned.DisposeAsync(); // The next step takes the metadata's lock itself.
        await (steps.Count > 0 ? MetadataStores.RepairAsync(command, steps, source.Metadata.Revision, ct) : Task.CompletedTask);
        foreach (var step in steps)
        {
            await output.WriteLineAsync($"REPAIRED {step.Text}");
        }

        var outcome = acceptsLoss ? FormattableString.Invariant($"{logs} logs repaired")
            : "nothing was written: put the damaged data back from a copy if you have one; "
                + "otherwise --accept-data-loss discards these entries and keeps all others";
        await output.WriteLineAsync(logs == 0
            ? "no log is damaged: nothing to repair"
            : FormattableString.Invariant($"{logs} logs damaged, {entries} entries lost; {outcome}"));
        return logs > 0 && !acceptsLoss ? 1 : 0;
    }

    private static async Task<IDisk> OwnFolderAsync(
        CommandContext command, bool writes, OwnedResources owned, CancellationTokenSource ending, CancellationToken ct)
    {
        var (options, folders) = (command.Options, command.Platform.Folders);
        var disk = folders.Open(options.DataFolder);
        foreach (var folder in FoldersOf(options))
        {
            if (writes)
            {
                owned.Add(await folders.OwnAsync(
                    folder, disk.IsRemote, options.AllowUnlockedDataFolder, command.Time, _ => ending.Cancel(), ct));
            }
            else if (folders.FindOwner(folder) is { } owner)
            {
                throw MiniMilvusException.Conflict(
                    ErrorReason.NotReady, $"folder {Path.GetFullPath(folder)} is in use by {owner}: expected the server to be stopped");
            }
        }

        return disk;
    }

    private static string Describe(LogLoss loss, LostEntries lost)
    {
        var why = lost.IsDamaged ? "" : "intact, but part of an incomplete transaction; ";
        var what = lost.Collections.Count == 0
            ? "no rows or deletes are lost: every collection has flushed them"
            : $"rows or deletes of {string.Join(", ", lost.Collections.Select(c => $"'{c}'"))}, unless they were already flushed";
        var last = $"{lost.Until with { Entry = lost.Until.Entry - 1 }}{(lost.IsOpenEnded ? " and any later ones" : "")}";
        return $"log '{loss.Log.Name}', entries {lost.From}..{last}: {why}{what}";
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
