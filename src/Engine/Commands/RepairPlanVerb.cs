using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Engine.Commands;

/// <summary>Prints a repair plan, and applies it if the operator has accepted all that it needs.</summary>
/// <param name="AcceptsOldMetadata">Whether the plan is valid for metadata that is older than its data.</param>
internal sealed record RepairPlanVerb(Func<RepairSource, Task<List<RepairStep>>> Plan, bool AcceptsOldMetadata = false)
{
    public static string OptionOf(Consent consent) => consent switch
    {
        Consent.Change => "--confirm",
        Consent.DataLoss => "--accept-data-loss",
        _ => "--accept-undelete",
    };

    /// <returns>1 if a repair is needed and was not applied.</returns>
    public async Task<int> RunAsync(CommandContext command, Consent given, CancellationToken ct)
    {
        var output = MetadataStores.RequireOwnSettings(command).Output;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        if (!AcceptsOldMetadata && await deployment.FindMetadataErrorAsync(ct) is { } error)
        {
            throw MiniMilvusException.Invalid(error); // D2
        }

        var source = await deployment.ReadForRepairAsync(ct);
        var steps = await Plan(source);
        foreach (var step in steps)
        {
            await output.WriteLineAsync(step.Text);
        }

        var needed = steps.Select(step => step.Needs).DefaultIfEmpty().Max();
        if (needed > Consent.None && needed <= given)
        {
            await MetadataStores.RepairAsync(command, steps, source.Metadata.Revision, ct);
        }

        await output.WriteLineAsync(steps.Count == 0 ? "nothing to repair"
            : needed is Consent.None or Consent.Impossible ? "nothing was written"
            : needed > given ? $"nothing was written: repeat the command with {OptionOf(needed)} to apply this"
            : "repaired");
        return needed > given ? 1 : 0;
    }
}
