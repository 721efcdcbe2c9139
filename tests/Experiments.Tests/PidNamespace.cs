namespace MiniMilvus.Experiments.Tests;

public sealed class PidNamespace : ITestCondition
{
    public static string? SkipReason =>
        Task.Run(TargetOptions.CanContainAsync).Result ? null : "not applicable: requires the right to create a PID namespace";
}
