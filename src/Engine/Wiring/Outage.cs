using MiniMilvus.Core.Errors;
using MiniMilvus.Host;

namespace MiniMilvus.Engine.Wiring;

/// <summary>Distinguishes an unreachable coordinator, etcd or bucket, which a process waits for, from failures that end it.</summary>
internal static class Outage
{
    /// <summary>Whether the process needs another service, and so may have to wait before it can serve.</summary>
    public static bool IsPossible(HostOptions options) =>
        !options.Has(Roles.Coordinator) || options.MetaType != MetaType.Embedded || options.StorageType == StorageType.Remote;

    public static bool Explains(HostOptions options, Exception failure) =>
        IsPossible(options)
        && failure is MiniMilvusException { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown } error
        && (error.Reason != ErrorReason.DiskFull || error.InnerException is not (null or IOException)) // A full bucket is an outage.
        && failure.InnerException switch
        {
            // A failing local disk is also reported as Unavailable, but waiting does not repair it.
            IOException or UnauthorizedAccessException => !UsesDisk(options),
            MiniMilvusException { Kind: ErrorKind.Fenced or ErrorKind.NotFound } => true, // The lease expired during the outage.
            MiniMilvusException cause => Explains(options, cause),
            _ => true,
        };

    private static bool UsesDisk(HostOptions options) => options.StorageType == StorageType.Local || options.Has(Roles.LogStore)
        || (options.MetaType == MetaType.Embedded && options.Has(Roles.Coordinator));
}
