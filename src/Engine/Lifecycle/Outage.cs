using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>Distinguishes an unreachable coordinator, etcd or bucket, which a process waits for, from failures that end it.</summary>
internal static class Outage
{
    /// <summary>Whether the process needs another service, and so may have to wait before it can serve.</summary>
    public static bool IsPossible(DeploymentPlan plan) => !plan.IsInOneFolder;

    public static bool Explains(DeploymentPlan plan, Exception failure) =>
        IsPossible(plan)
        && failure is MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown } error
        && (error.Reason != ErrorReason.DiskFull || error.InnerException is not (null or IOException)) // A full bucket is an outage.
        && failure.InnerException switch
        {
            // A failing local disk is also reported as Unavailable, but waiting does not repair it.
            IOException or UnauthorizedAccessException => !plan.UsesFolder && !plan.IsLogStore,
            MiniMilvusException { Kind: ErrorKind.Fenced or ErrorKind.NotFound } => true, // The lease expired during the outage.
            MiniMilvusException cause => Explains(plan, cause),
            _ => true,
        };
}
