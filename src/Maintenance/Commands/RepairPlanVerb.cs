using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>Prints a repair plan, and applies it if the operator has accepted all that it needs.</summary>
/// <param name="AcceptsOldMetadata">Whether the plan is valid for metadata that is older than its data.</param>
internal sealed record RepairPlanVerb(Func<RepairSource, Task<List<RepairStep>>> Plan, bool AcceptsOldMetadata = false)
{
    /// <summary>Whether the plan changes no record, so that it needs no takeover.</summary>
    public bool RunsBesideServer { get; init; }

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

        using var ending = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var owned = new OwnedResources();

        // A takeover writes, so it needs a plan that is accepted. That also keeps it off old metadata that cannot be used (D2).
        var steps = await Plan(await deployment.ReadForRepairAsync(ct));
        Takeover? takeover = null;
        if (IsAccepted(steps, given) && !RunsBesideServer)
        {
            takeover = await MetadataStores.TakeOverAsync(command, deployment.Plan, owned, ending.Cancel, ct);
            if (AcceptsOldMetadata)
            {
                await takeover.FenceLogsAsync(name: null, ending.Token); // This plan adopts log segments.
            }

            steps = await Plan(await deployment.ReadForRepairAsync(ending.Token));
        }

        foreach (var step in steps)
        {
            await output.WriteLineAsync(step.Text);
        }

        if (IsAccepted(steps, given))
        {
            await (takeover?.ApplyAsync(steps, ending.Token) ?? MetadataStores.ChangeObjectsAsync(command, deployment.Plan, steps, ct));
        }

        var needed = ConsentFor(steps);
        await output.WriteLineAsync(steps.Count == 0 ? "nothing to repair"
            : needed is Consent.None or Consent.Impossible ? "nothing was written"
            : needed > given ? $"nothing was written: repeat the command with {OptionOf(needed)} to apply this"
            : "repaired");
        return needed > given ? 1 : 0;
    }

    private static Consent ConsentFor(List<RepairStep> steps) => steps.Select(step => step.Needs).DefaultIfEmpty().Max();

    private static bool IsAccepted(List<RepairStep> steps, Consent given) => ConsentFor(steps) > Consent.None && ConsentFor(steps) <= given;
}
