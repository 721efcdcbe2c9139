using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Compaction;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Flush;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Search;
using MiniMilvus.Proxy.Snapshots;
using MiniMilvus.Proxy.Writes;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Everything the service hands on to.</summary>
internal sealed record ProxyHandlers(
    RpcGuard Guard,
    CatalogGuard Catalog,
    DatabaseRestrictions Restrictions,
    Func<string, IMessage, IdempotencyKey?, RequestConverter?, Func<Core.Catalog.CollectionRecord, bool>, WriteCall> NewWrite,
    SystemHandler System,
    CollectionHandler Collections,
    FieldHandler Fields,
    FunctionHandler Functions,
    PartitionHandler Partitions,
    AliasHandler Aliases,
    DatabaseHandler Databases,
    IndexHandler Indexes,
    LoadHandler Loading,
    PrewarmHandler Prewarming,
    ReplicaHandler Replicas,
    RowCounter Counting,
    FiguresHandler Figures,
    SegmentHandler Segments,
    ResourceGroupHandler ResourceGroups,
    InsertHandler Inserting,
    DeleteHandler Deleting,
    SearchHandler Searching,
    HybridSearchHandler HybridSearching,
    QueryHandler Querying,
    AnalyzerHandler Analyzing,
    FlushHandler Flushing,
    CompactionHandler Compacting,
    ImportHandler Importing,
    SnapshotHandler Snapshots,
    RestoreHandler Restores,
    UserHandler Users,
    RoleHandler Roles,
    PrivilegeGroupHandler PrivilegeGroups,
    AccessBackupHandler AccessBackup,
    RowWriter ImportedRows);

/// <summary>
/// The Milvus gRPC API. Each method names its database and hands on; what is common to all lies in <see cref="RpcGuard"/>. This file has
/// the data; the other parts have the collections, the rest of the catalog, the system, and what is left out.
/// </summary>
[BindServiceMethod(typeof(RequestBinder), nameof(RequestBinder.BindService))]
public sealed partial class MilvusGrpcService : MilvusService.MilvusServiceBase
{
    private readonly ProxyHandlers _handlers;

    internal MilvusGrpcService(ProxyHandlers handlers) => _handlers = handlers;

    public override Task<MutationResult> Insert(InsertRequest request, ServerCallContext context) =>
        RunWrite(context, request.DbName, request, (call, sent, ct) =>
        {
            var mayReplace = AccessInterceptor.PermissionsOf(context)?.MayReplaceRows(new(call.Database, sent.CollectionName)) ?? true;
            return _handlers.Inserting.InsertAsync(call, sent, mayReplace, ct);
        });

    public override Task<MutationResult> Upsert(UpsertRequest request, ServerCallContext context) =>
        RunWrite(context, request.DbName, request, _handlers.Inserting.UpsertAsync);

    public override Task<MutationResult> Delete(DeleteRequest request, ServerCallContext context) =>
        RunWrite(context, request.DbName, request,
            (call, sent, ct) => _handlers.Deleting.DeleteAsync(call, sent, AccessInterceptor.RequesterOf(context)?.User, ct));

    public override Task<SearchResults> Search(SearchRequest request, ServerCallContext context) =>
        RunRead(context, request, request.DbName, request.CollectionName, ct => _handlers.Catalog.ReadAsync(
            Database(context, request.DbName), request.CollectionName,
            db => _handlers.Searching.SearchAsync(
                db, request, Caller(context), context.RequestHeaders.GetValue("user-agent") ?? "", ReadableSinceOf(context), ct),
            ct), FailedSearch);

    public override Task<SearchResults> HybridSearch(HybridSearchRequest request, ServerCallContext context) =>
        RunRead(context, request, request.DbName, request.CollectionName, ct => _handlers.Catalog.ReadAsync(
            Database(context, request.DbName), request.CollectionName,
            db => _handlers.HybridSearching.SearchAsync(db, request, ReadableSinceOf(context), ct), ct), FailedSearch);

    public override Task<QueryResults> Query(QueryRequest request, ServerCallContext context) =>
        RunRead(context, request, request.DbName, request.CollectionName, ct => _handlers.Querying.QueryAsync(
            Database(context, request.DbName), request, RpcGuard.Headers(context).GetValue("user-agent") ?? "",
            ReadableSinceOf(context), ct),
            status => new QueryResults { Status = status });

    public override Task<FlushResponse> Flush(FlushRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Flushing.FlushAsync(Database(context, request.DbName), request, ct),
            status => new FlushResponse { Status = status });

    public override Task<GetFlushStateResponse> GetFlushState(GetFlushStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Flushing.StateAsync(Database(context, request.DbName), request, ct),
            status => new GetFlushStateResponse { Status = status });

    public override Task<FlushAllResponse> FlushAll(FlushAllRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Flushing.FlushAllAsync(Database(context, request.DbName), request, ct),
            status => new FlushAllResponse { Status = status });

    public override Task<GetFlushAllStateResponse> GetFlushAllState(GetFlushAllStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Flushing.AllStateAsync(Database(context, request.DbName), request, ct),
            status => new GetFlushAllStateResponse { Status = status });

    public override Task<ManualCompactionResponse> ManualCompaction(ManualCompactionRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Compacting.CompactAsync(Database(context, _handlers.Restrictions.DatabaseOf(request)), request, ct),
            status => new ManualCompactionResponse { Status = status });

    public override Task<GetCompactionStateResponse> GetCompactionState(GetCompactionStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Compacting.StateAsync(request, ct), status => new GetCompactionStateResponse { Status = status });

    public override Task<GetCompactionPlansResponse> GetCompactionStateWithPlans(
        GetCompactionPlansRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Compacting.PlansAsync(request, ct), status => new GetCompactionPlansResponse { Status = status });

    /// <summary>Also on failure the IDs and the results are there: clients look into them before they look at the status.</summary>
    private static MutationResult FailedMutation(WireStatus status) => new() { Status = status, IDs = new() };

    private static SearchResults FailedSearch(WireStatus status) => new() { Status = status, Results = new() };

    /// <summary>The database of a call. Throws if one of its properties denies the RPC.</summary>
    private string Database(ServerCallContext context, string inMessage, [CallerMemberName] string rpc = "")
    {
        var database = RpcGuard.Database(context, inMessage);
        _handlers.Restrictions.Check(rpc, database);
        return database;
    }

    /// <summary>These checks apply to a new write, but not to the repeat of one that was applied.</summary>
    private void AdmitWrite(ServerCallContext context, string database, string rpc)
    {
        AccessInterceptor.RequireMayWrite(context);
        _handlers.Restrictions.Check(rpc, database);
    }

    private Task<MutationResult> RunWrite<TRequest>(
        ServerCallContext context, string inMessage, TRequest request,
        Func<WriteCall, TRequest, CancellationToken, ValueTask<MutationResult>> handle, [CallerMemberName] string rpc = "")
        where TRequest : IMessage => _handlers.Guard.RunAsync(rpc, context, async ct =>
        {
            var key = IdempotencyKeys.Of(context, "");
            var database = RpcGuard.Database(context, inMessage);
            var call = _handlers.NewWrite(database, request, key, (context as Rest.RpcContext)?.Converter,
                AccessInterceptor.MayRepeatIn(context, rpc, database, request));
            return await _handlers.Catalog.WriteAsync(database, AccessTarget.NameIn(request), () => call.RunAsync(() =>
            {
                AdmitWrite(context, call.Database, rpc);
                return handle(call, request, ct);
            }, ct), ct);
        }, FailedMutation, request);

    private Task<TResponse> Run<TResponse>(
        ServerCallContext context, Func<CancellationToken, ValueTask<TResponse>> work, Func<WireStatus, TResponse> failed,
        [CallerMemberName] string rpc = "")
        where TResponse : IMessage => _handlers.Guard.RunAsync(rpc, context, work, failed);

    private Task<TResponse> RunRead<TResponse>(
        ServerCallContext context, IMessage request, string inMessage, string collection,
        Func<CancellationToken, ValueTask<TResponse>> work, Func<WireStatus, TResponse> failed, [CallerMemberName] string rpc = "")
        where TResponse : IMessage =>
        _handlers.Guard.RunAsync(rpc, context, work, failed, request, (RpcGuard.Database(context, inMessage), collection));

    private Task<TResponse> RunChange<TResponse>(
        ServerCallContext context, Func<CancellationToken, ValueTask<TResponse>> work, Func<WireStatus, TResponse> failed,
        [CallerMemberName] string rpc = "")
        where TResponse : IMessage => Run(context, ct => _handlers.Catalog.ChangeAsync(work, ct), failed, rpc);

    /// <summary>Every RPC that returns only a status changes the catalog.</summary>
    private Task<WireStatus> RunStatus(
        ServerCallContext context, Func<CancellationToken, ValueTask<WireStatus>> work, [CallerMemberName] string rpc = "") =>
        RunChange(context, work, status => status, rpc);
}
