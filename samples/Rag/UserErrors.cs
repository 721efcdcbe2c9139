using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag;

/// <summary>Expected failures, which are reported in one line without a stack trace.</summary>
internal static class UserErrors
{
    public static bool IsExpected(Exception e) =>
        e is MilvusException or MiniMilvusException or RpcException or IOException or InvalidOperationException or HttpRequestException
            or TimeoutException or InvalidDataException or UnauthorizedAccessException;

    public static string MessageOf(Exception e) => e is RpcException { Status.Detail: { Length: > 0 } detail } ? detail : e.Message;

    /// <summary>Reports an expected failure instead of throwing it.</summary>
    public static async Task TryAsync(Action<string> error, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception e) when (IsExpected(e))
        {
            error(MessageOf(e));
        }
    }
}
