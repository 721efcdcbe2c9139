using System.Collections.Immutable;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Imports of files.</summary>
public sealed partial class MilvusGrpcService
{
    public override Task<ImportResponse> Import(ImportRequest request, ServerCallContext context) => ImportAsync(request, null, context);

    public override Task<GetImportStateResponse> GetImportState(GetImportStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Importing.StateAsync(request, ct), status => new GetImportStateResponse { Status = status });

    public override Task<ListImportTasksResponse> ListImportTasks(ListImportTasksRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Importing.ListAsync(Database(context, request.DbName), request, ct),
            status => new ListImportTasksResponse { Status = status });

    /// <summary>As the REST API asks, which says what is read together.</summary>
    internal Task<ImportResponse> ImportAsync(
        ImportRequest request, IEnumerable<ImmutableArray<string>>? groups, ServerCallContext context) =>
        Run(context, async ct =>
        {
            var database = RpcGuard.Database(context, request.DbName);
            var key = Writes.IdempotencyKeys.Of(context, request.IdempotencyKey);
            var mayRepeatIn = Access.AccessInterceptor.MayRepeatIn(context, nameof(Import), database, request);
            var requester = RequesterOf(context);
            if (key is not null
                && await _handlers.Importing.FindFirstAsync(database, request, groups, key, requester, mayRepeatIn, ct) is { } first)
            {
                return first;
            }

            AdmitWrite(context, database, nameof(Import));
            return await _handlers.Importing.ImportAsync(database, request, groups, key, requester, ct);
        }, status => new ImportResponse { Status = status }, nameof(Import));

    /// <summary>What gRPC's messages have no place for. Whoever asks has been let through by <see cref="GetImportState"/>.</summary>
    internal ValueTask<(ImportRecord Import, CollectionRecord Collection)> FindImportAsync(long id, CancellationToken ct) =>
        _handlers.Importing.FindAsync(id, ct);
}
