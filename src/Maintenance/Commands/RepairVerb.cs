using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>
/// <c>minimilvus repair log</c>: says which entries of damaged logs are lost and, when that is accepted, gives them up, so that the logs
/// can be opened again. Only then does it take the logs over. 1 when damage is left.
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
        if (await deployment.FindMetadataErrorAsync(ct) is { } error)
        {
            throw MiniMilvusException.Invalid(error); // D2
        }

        Takeover? takeover = null;
        if (acceptsLoss)
        {
            takeover = await MetadataStores.TakeOverAsync(command, deployment.Plan, owned, ending.Cancel, ct);
            await takeover.FenceLogsAsync(name, ending.Token);
        }

        var source = await deployment.ReadForRepairAsync(ct);
        var disk = deployment.Plan.HasBucket ? null : command.Platform.Folders.Open(command.Options.DataFolder);
        var repair = new LogRepair(deployment.Logs, _ => new(source.Metadata), disk) { Cuts = cuts };
        var (logs, entries) = (0, 0L);
        await foreach (var loss in repair.FindAsync(name, ending.Token))
        {
            (logs, entries) = (logs + 1, entries + loss.Entries.Sum(e => e.Count));
            foreach (var line in loss.Problems.Select(p => $"DAMAGED {p}").Concat(loss.Entries.Select(e => $"LOST {Describe(loss, e)}")))
            {
                await output.WriteLineAsync(line);
            }

            if (takeover is not null && loss.Refusal is not null)
            {
                var step = await LogRepair.PlanAsync(source, loss, ending.Token);
                await takeover.ApplyAsync([step], ending.Token);
                await output.WriteLineAsync($"REPAIRED {step.Text}");
            }
            else if (takeover is not null)
            {
                await foreach (var line in repair.RepairAsync(loss, ending.Token))
                {
                    await output.WriteLineAsync($"REPAIRED {line}");
                }
            }
        }

        var outcome = acceptsLoss ? FormattableString.Invariant($"{logs} logs repaired")
            : "nothing was written: put the damaged data back from a copy if you have one; "
                + "otherwise --accept-data-loss discards these entries and keeps all others";
        await output.WriteLineAsync(logs == 0
            ? "no log is damaged: nothing to repair"
            : FormattableString.Invariant($"{logs} logs damaged, {entries} entries lost; {outcome}"));
        return logs > 0 && !acceptsLoss ? 1 : 0;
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
}
