using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Figures;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Databases, collections, partitions, aliases, indexes, loading.</summary>
public sealed partial class MilvusGrpcService
{
    public override Task<WireStatus> CreateDatabase(CreateDatabaseRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Databases.CreateAsync(request, ct));

    public override Task<WireStatus> AlterDatabase(AlterDatabaseRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Databases.AlterAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> DropDatabase(DropDatabaseRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Databases.DropAsync(request, collection => CanSee(context, collection), ct));

    public override Task<ListDatabasesResponse> ListDatabases(ListDatabasesRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Databases.ListAsync(name => CanSee(context, name), ct),
            status => new ListDatabasesResponse { Status = status });

    public override Task<DescribeDatabaseResponse> DescribeDatabase(DescribeDatabaseRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Databases.DescribeAsync(Database(context, request.DbName), ct),
            status => new DescribeDatabaseResponse { Status = status });

    public override Task<WireStatus> CreateCollection(CreateCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct =>
        {
            var database = Database(context, request.DbName);
            return _handlers.Collections.CreateAsync(database, request, MayDescribeIn(context, database), ct);
        });

    public override Task<WireStatus> DropCollection(DropCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Collections.DropAsync(Database(context, request.DbName), request.CollectionName, ct));

    public override Task<TruncateCollectionResponse> TruncateCollection(TruncateCollectionRequest request, ServerCallContext context) =>
        RunChange(context, ct => _handlers.Collections.TruncateAsync(Database(context, request.DbName), request.CollectionName, ct),
            status => new TruncateCollectionResponse { Status = status });

    public override Task<BoolResponse> HasCollection(HasCollectionRequest request, ServerCallContext context) =>
        Run(context, ct => Database(context, request.DbName) is var database
            && AccessInterceptor.PermissionsOf(context)?.CanSee(new AccessTarget(database, request.CollectionName)) != false
                ? _handlers.Collections.HasAsync(database, request, ct)
                : ValueTask.FromResult(new BoolResponse { Status = StatusMapper.Success() }),
            status => new BoolResponse { Status = status });

    public override Task<DescribeCollectionResponse> DescribeCollection(DescribeCollectionRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Collections.DescribeAsync(Database(context, request.DbName), request, ct),
            status => new DescribeCollectionResponse { Status = status });

    /// <summary>No call of Milvus's: the same as this proxy knows it.</summary>
    internal Task<DescribeCollectionResponse> DescribeKnownCollection(DescribeCollectionRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Collections.DescribeKnownAsync(Database(context, request.DbName), request, ct),
            status => new DescribeCollectionResponse { Status = status });

    public override Task<BatchDescribeCollectionResponse> BatchDescribeCollection(
        BatchDescribeCollectionRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Collections.DescribeAllAsync(Database(context, request.DbName), request, ct),
            status => new BatchDescribeCollectionResponse { Status = status });

    public override Task<ShowCollectionsResponse> ShowCollections(ShowCollectionsRequest request, ServerCallContext context) =>
        Run(context, ct => ShowCollectionsAsync(request, context, ct), status => new ShowCollectionsResponse { Status = status });

    public override Task<WireStatus> RenameCollection(RenameCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct =>
        {
            var source = Database(context, request.DbName);
            if (request.NewDBName.Length > 0 && request.NewDBName != source)
            {
                _handlers.Restrictions.CheckTransfer(nameof(RenameCollection), source, Database(context, request.NewDBName));
            }

            return _handlers.Collections.RenameAsync(source, request, RequesterOf(context), ct);
        });

    public override Task<WireStatus> AlterCollection(AlterCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Collections.AlterAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> AddCollectionFunction(AddCollectionFunctionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Functions.AddAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> AlterCollectionFunction(AlterCollectionFunctionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Functions.AlterAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> DropCollectionFunction(DropCollectionFunctionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Functions.DropAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> AddCollectionField(AddCollectionFieldRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Fields.AddAsync(Database(context, request.DbName), request, ct));

    public override Task<AlterCollectionSchemaResponse> AlterCollectionSchema(
        AlterCollectionSchemaRequest request, ServerCallContext context) =>
        RunChange(context, ct => _handlers.Fields.AlterSchemaAsync(Database(context, request.DbName), request, ct),
            status => new AlterCollectionSchemaResponse { AlterStatus = status });

    public override Task<WireStatus> AlterCollectionField(AlterCollectionFieldRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Fields.AlterAsync(Database(context, request.DbName), request, ct));

    public override Task<GetCollectionStatisticsResponse> GetCollectionStatistics(
        GetCollectionStatisticsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Counting.StatisticsAsync(Database(context, request.DbName), request.CollectionName, ct),
            status => new GetCollectionStatisticsResponse { Status = status });

    public override Task<WireStatus> CreatePartition(CreatePartitionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Partitions.CreateAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> DropPartition(DropPartitionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Partitions.DropAsync(Database(context, request.DbName), request, ct));

    public override Task<BoolResponse> HasPartition(HasPartitionRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Partitions.HasAsync(Database(context, request.DbName), request, ct),
            status => new BoolResponse { Status = status });

    public override Task<ShowPartitionsResponse> ShowPartitions(ShowPartitionsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Partitions.ShowAsync(Database(context, request.DbName), request, ct),
            status => new ShowPartitionsResponse { Status = status });

    public override Task<GetPartitionStatisticsResponse> GetPartitionStatistics(
        GetPartitionStatisticsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Partitions.StatisticsAsync(Database(context, request.DbName), request, ct),
            status => new GetPartitionStatisticsResponse { Status = status });

    public override Task<WireStatus> CreateAlias(CreateAliasRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Aliases.CreateAsync(Database(context, request.DbName), request, RequesterOf(context), ct));

    public override Task<WireStatus> AlterAlias(AlterAliasRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Aliases.AlterAsync(Database(context, request.DbName), request, RequesterOf(context), ct));

    public override Task<WireStatus> DropAlias(DropAliasRequest request, ServerCallContext context) => DropAlias(request, "", context);

    /// <param name="collection">If not empty, the collection to which the alias must point. Only REST can name one.</param>
    internal Task<WireStatus> DropAlias(DropAliasRequest request, string collection, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Aliases.DropAsync(Database(context, request.DbName), request, collection, ct));

    public override Task<DescribeAliasResponse> DescribeAlias(DescribeAliasRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Aliases.DescribeAsync(Database(context, request.DbName), request, ct),
            status => new DescribeAliasResponse { Status = status });

    public override Task<ListAliasesResponse> ListAliases(ListAliasesRequest request, ServerCallContext context) =>
        Run(context, ct =>
        {
            var database = Database(context, request.DbName);
            return _handlers.Aliases.ListAsync(database, request, MayDescribeIn(context, database), ct);
        }, status => new ListAliasesResponse { Status = status });

    public override Task<WireStatus> CreateIndex(CreateIndexRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Indexes.CreateAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> AlterIndex(AlterIndexRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Indexes.AlterAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> DropIndex(DropIndexRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Indexes.DropAsync(Database(context, request.DbName), request, ct));

    public override Task<DescribeIndexResponse> DescribeIndex(DescribeIndexRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Indexes.DescribeAsync(Database(context, request.DbName), request, ct),
            status => new DescribeIndexResponse { Status = status });

    public override Task<GetIndexStatisticsResponse> GetIndexStatistics(GetIndexStatisticsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Indexes.StatisticsAsync(Database(context, request.DbName), request, ct),
            status => new GetIndexStatisticsResponse { Status = status });

    public override Task<GetIndexStateResponse> GetIndexState(GetIndexStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Indexes.StateAsync(Database(context, request.DbName), request, ct),
            status => new GetIndexStateResponse { Status = status, FailReason = status.Reason });

    public override Task<GetIndexBuildProgressResponse> GetIndexBuildProgress(
        GetIndexBuildProgressRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Indexes.ProgressAsync(Database(context, request.DbName), request, ct),
            status => new GetIndexBuildProgressResponse { Status = status });

    public override Task<WireStatus> LoadCollection(LoadCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Loading.LoadAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> ReleaseCollection(ReleaseCollectionRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Loading.ReleaseAsync(Database(context, request.DbName), request.CollectionName, [], ct));

    public override Task<WireStatus> LoadPartitions(LoadPartitionsRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Loading.LoadPartitionsAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> ReleasePartitions(ReleasePartitionsRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Loading.ReleasePartitionsAsync(Database(context, request.DbName), request, ct));

    public override Task<GetLoadingProgressResponse> GetLoadingProgress(GetLoadingProgressRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Loading.ProgressAsync(Database(context, request.DbName), request, ct),
            status => new GetLoadingProgressResponse { Status = status });

    public override Task<GetReplicasResponse> GetReplicas(GetReplicasRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Replicas.ReplicasAsync(Database(context, request.DbName), request, ct),
            status => new GetReplicasResponse { Status = status });

    public override Task<GetLoadStateResponse> GetLoadState(GetLoadStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Loading.StateAsync(Database(context, request.DbName), request, ct),
            status => new GetLoadStateResponse { Status = status });

    public override Task<PrewarmResponse> Prewarm(PrewarmRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Prewarming.PrewarmAsync(Database(context, request.DbName), request, ct),
            status => new PrewarmResponse { Status = status });

    public override Task<DescribePrewarmTaskResponse> DescribePrewarmTask(DescribePrewarmTaskRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Prewarming.DescribeAsync(request, ct), status => new DescribePrewarmTaskResponse { Status = status });

    private async ValueTask<ShowCollectionsResponse> ShowCollectionsAsync(
        ShowCollectionsRequest request, ServerCallContext context, CancellationToken ct)
    {
        var database = Database(context, request.DbName);
        var list = CanSee(context, database)
            ? await _handlers.Collections.ShowAsync(database, request, collection => CanSee(context, collection), ct)
            : new ShowCollectionsResponse { Status = StatusMapper.Success() };
        if (request.Base?.Properties.ContainsKey(CollectionFigures.Key) == true)
        {
            await _handlers.Figures.AddAsync(list, AccessInterceptor.PermissionsOf(context), ct);
        }

        return list;
    }
}
