using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Maintenance.Doctor;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>
/// <c>minimilvus doctor</c>: a line for each thing that it looked at, and that it has read no data. 1 when there is a problem.
/// </summary>
internal static class DoctorVerb
{
    public static async Task<int> RunAsync(CommandContext command, bool json, CancellationToken ct)
    {
        var (options, output) = command;
        using var connections = command.Connect();
        InstructionSets.Choose(options.SimdType);
        var check = new HealthCheck(options, connections, command.Time)
        {
            CheckCache = new CacheCheck(options, connections.Peers).RunAsync,
            AskForFaults = new FaultCheck(options, connections.Peers).RunAsync,
            CheckLinks = new LinkCheck(options, connections.Peers, command.Time).RunAsync,
            CheckRecall = new RecallCheck(options, connections.Peers).RunAsync,
        };
        HealthFinding[] findings =
        [
            HealthFinding.Ok("instruction set", $"graphs use {InstructionSets.Chosen} of {string.Join(", ", InstructionSets.Available)}"),
            .. await check.RunAsync(ct),
        ];
        foreach (var line in json ? [HealthReportText.Json(findings)] : HealthReportText.Lines(findings))
        {
            await output.WriteLineAsync(line);
        }

        if (!json)
        {
            await output.WriteLineAsync("Rows, vectors and indexes were not read: `minimilvus verify` reads every byte.");
        }

        return findings.Any(f => f.Level == HealthLevel.Problem) ? 1 : 0;
    }
}
