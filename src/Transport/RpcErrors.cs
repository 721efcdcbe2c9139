using System.Globalization;
using System.Net.Sockets;
using Grpc.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Transport;

/// <summary>
/// Carries a <see cref="MiniMilvusException"/> between roles: kind and reason travel in trailers, so that nothing is lost on the way.
/// </summary>
internal static class RpcErrors
{
    private const string KindKey = "minimilvus-kind";
    private const string ReasonKey = "minimilvus-reason";
    private const string StartingKey = "minimilvus-starting";
    private const int DetailMax = 2000;

    public static RpcException ToRpc(MiniMilvusException e)
    {
        var code = e.Kind switch
        {
            ErrorKind.Invalid => StatusCode.InvalidArgument,
            ErrorKind.NotFound => StatusCode.NotFound,
            ErrorKind.Conflict => StatusCode.Aborted,
            ErrorKind.Fenced => StatusCode.FailedPrecondition,
            ErrorKind.Unavailable => StatusCode.Unavailable,
            ErrorKind.Corrupted => StatusCode.DataLoss,
            ErrorKind.OutcomeUnknown => StatusCode.Unknown,
            _ => StatusCode.Internal,
        };
        var trailers = new Metadata
        {
            { KindKey, ((int)e.Kind).ToString(CultureInfo.InvariantCulture) },
            { ReasonKey, ((int)e.Reason).ToString(CultureInfo.InvariantCulture) },
        };
        return new RpcException(new Status(code, Shorten(e.Message)), trailers);
    }

    /// <summary>The reply to a call that arrives before its role has started.</summary>
    public static RpcException Starting(string message)
    {
        var error = ToRpc(MiniMilvusException.Unavailable(message));
        error.Trailers.Add(StartingKey, "true");
        return error;
    }

    /// <summary>
    /// A message may quote a caller's text of any length, and travels in a header, where a character takes up to nine bytes.
    /// </summary>
    private static string Shorten(string message) => message.Length <= DetailMax ? message : $"{message.AsSpan(0, DetailMax)} …";

    /// <summary>
    /// What a failed call means to its caller. Without our trailers the transport failed, and it may have happened: that is Unavailable for
    /// the calls of this file's users, all of which may be repeated. One that may not says so with <see cref="InDoubt"/>.
    /// </summary>
    public static MiniMilvusException FromRpc(RpcException e)
    {
        if (int.TryParse(e.Trailers.GetValue(KindKey), NumberStyles.None, CultureInfo.InvariantCulture, out var kind)
            && int.TryParse(e.Trailers.GetValue(ReasonKey), NumberStyles.None, CultureInfo.InvariantCulture, out var reason))
        {
            return Decode(kind, reason, e.Status.Detail, e);
        }

        // A connection that went silent is reported as Internal, with the transport's own exception.
        return e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled or StatusCode.Aborted
            || e.Status.DebugException is not null
            ? MiniMilvusException.Unavailable($"another role does not answer: {e.Status.Detail}", e)
            : MiniMilvusException.Internal($"another role answered {e.StatusCode}: {e.Status.Detail}", e);
    }

    /// <summary>The same for a call that does harm when it happens twice.</summary>
    public static MiniMilvusException InDoubt(MiniMilvusException e) =>
        e.InnerException is RpcException cause && e.Kind == ErrorKind.Unavailable && !IsFromRole(cause) && !IsUnsent(cause)
            ? MiniMilvusException.OutcomeUnknown(e.Message, e)
            : e;

    /// <summary>Whether the other role returned this error, as opposed to the transport.</summary>
    public static bool IsFromRole(RpcException e) => e.Trailers.GetValue(KindKey) is not null;

    /// <summary>Whether the call got no reply, because the connection failed or timed out.</summary>
    public static bool IsUnanswered(RpcException e) => !IsFromRole(e)
        && (e.StatusCode == StatusCode.Unavailable || (e.StatusCode == StatusCode.Internal && e.Status.DebugException is not null));

    /// <summary>Whether the call has certainly not reached the role.</summary>
    public static bool IsUndelivered(RpcException e) => IsUnsent(e) || e.Trailers.GetValue(StartingKey) is not null;

    /// <summary>Whether the call never left this process, because there was no connection for it.</summary>
    public static bool IsUnsent(RpcException e)
    {
        for (var cause = e.Status.DebugException; cause is not null; cause = cause.InnerException)
        {
            if (cause is IOException)
            {
                return false; // of a connection that there was: when its machine is gone it can end with "no route to host", too
            }

            if (cause is TimeoutException)
            {
                return true; // of the connection: calls have none
            }

            if (cause is SocketException socket)
            {
                return socket.SocketErrorCode is SocketError.ConnectionRefused or SocketError.HostNotFound or SocketError.HostUnreachable
                    or SocketError.NetworkUnreachable;
            }
        }

        return false;
    }

    /// <summary>Server side: runs a call and turns our errors into statuses.</summary>
    public static async Task<T> ServeAsync<T>(Func<ValueTask<T>> call)
    {
        try
        {
            return await call();
        }
        catch (MiniMilvusException e)
        {
            throw ToRpc(e);
        }
    }

    /// <summary>Client side: awaits a call and turns statuses back into our errors.</summary>
    public static async ValueTask<T> CallAsync<T>(AsyncUnaryCall<T> call, CancellationToken ct)
    {
        try
        {
            using (call)
            {
                return await call.ResponseAsync;
            }
        }
        catch (RpcException e)
        {
            ct.ThrowIfCancellationRequested();
            throw FromRpc(e);
        }
    }

    public static MiniMilvusException Decode(int kind, int reason, string message, Exception? inner = null) =>
        new((ErrorKind)kind, (ErrorReason)reason, message, inner);
}
