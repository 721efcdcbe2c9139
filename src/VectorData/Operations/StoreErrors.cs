using Grpc.Core;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Operations;

/// <summary>Converts the client's exceptions to those that the abstractions promise.</summary>
internal static class StoreErrors
{
    /// <summary>The value of OpenTelemetry's <c>db.system.name</c>.</summary>
    public const string SystemName = "milvus";

    private const int DeniedByAdministratorCode = 9;

    public static bool IsDenied(Exception? e) =>
        e is RpcException { StatusCode: StatusCode.PermissionDenied } or MilvusException { ErrorCode: DeniedByAdministratorCode };

    public static async Task<T> WrapAsync<T>(string operation, string? collection, Func<Task<T>> call, CancellationToken ct)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && ct.IsCancellationRequested)
        {
            throw new OperationCanceledException($"{operation} was canceled.", e, ct);
        }
        catch (MilvusException e) when (e.Message.Contains("metric type not match", StringComparison.Ordinal))
        {
            throw Create(operation, collection, "the record's distance function differs from the one that the vector field was indexed "
                + "with. Restore it, or release the collection, drop the field's index and call EnsureCollectionExistsAsync. "
                + $"The server says: {e.Message}", e);
        }
        catch (Exception e) when (e is MilvusException or RpcException or TimeoutException)
        {
            throw Create(operation, collection, e.Message, e);
        }
    }

    public static VectorStoreException Create(string operation, string? collection, string reason, Exception? cause = null) =>
        new($"{operation}{(collection is null ? "" : $" on collection '{collection}'")} failed: {reason}", cause)
        {
            VectorStoreSystemName = SystemName, CollectionName = collection, OperationName = operation,
        };
}
