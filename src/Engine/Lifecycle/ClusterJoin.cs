using System.Security.Authentication;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// A node's first call to the coordinator, made before it opens a port or registers. A wrong secret, certificate or version ends the
/// process here. Later, a failed handshake counts as an outage of the peer, so that one bad certificate cannot stop other processes.
/// </summary>
internal static class ClusterJoin
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    /// <returns>The deployment id.</returns>
    /// <exception cref="MiniMilvusException">Invalid: either side rejects the other. Unavailable: no coordinator answers.</exception>
    public static async Task<string?> RunAsync(CallInvoker coordinator, TimeProvider time, CancellationToken ct)
    {
        var meta = new RemoteMetaStore(coordinator);
        for (var began = time.GetTimestamp(); ;)
        {
            try
            {
                var mark = await DeploymentMark.FindAsync(meta, ct);
                // An older coordinator admits newer nodes, so the node checks too.
                if (mark is not null && ClusterVersion.FindMismatch(mark.Version) is { } mismatch)
                {
                    throw MiniMilvusException.Invalid($"the coordinator is of another release: {mismatch}");
                }

                return mark?.Id;
            }
            catch (MiniMilvusException e) when (e.InnerException is RpcException { Status: var status } && IsRejection(status))
            {
                throw MiniMilvusException.Invalid(status.Detail);
            }
            catch (MiniMilvusException e) when (e.IsRetriable && time.GetElapsedTime(began) < TransportLimits.CoordinatorWait)
            {
                await Task.Delay(s_pause, time, ct);
            }
        }
    }

    private static bool IsRejection(Status status) => status.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied
        || status.DebugException?.GetBaseException() is AuthenticationException;
}
