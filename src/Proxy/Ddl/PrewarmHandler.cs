using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>
/// Prewarm and DescribePrewarmTask. A collection's record holds its latest request, which query nodes follow. The task of an earlier
/// request reports the progress of the one that replaced it.
/// </summary>
internal sealed class PrewarmHandler(Catalog catalog, IQueryRouter router)
{
    private const int Whole = 100;
    private const long TimeToLiveSecondsMax = 365 * 24 * 60 * 60;

    public async ValueTask<PrewarmResponse> PrewarmAsync(string database, PrewarmRequest request, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, principal: "");
        if (request.TtlSeconds is < 0 or > TimeToLiveSecondsMax)
        {
            throw MiniMilvusException.Invalid($"ttl_seconds: expected 0 to {TimeToLiveSecondsMax}, found {request.TtlSeconds}");
        }

        var before = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        await catalog.ExecuteAsync(new LoadCollection(database, before.Name)
        {
            PrewarmTimeToLive = TimeSpan.FromSeconds(request.TtlSeconds),
            Replicas = Math.Max(0, request.ReplicaNumber),
            ResourceGroups = [.. request.ResourceGroups],
            Fields = [.. request.LoadFields],
            SkipsDynamicField = request.SkipLoadDynamicField,
        }, ct);

        var after = Catalog.Require(catalog.Current, database, before.Id);
        Retriever.CheckLoaded(after);
        return after.Prewarm is { } recorded
            ? new PrewarmResponse { Status = StatusMapper.Success(), TaskID = new PrewarmTaskId(after.Id, recorded.At).ToString() }
            : throw MiniMilvusException.Unavailable($"collection '{after.Name}' was released during the prewarm request; try again");
    }

    public async ValueTask<DescribePrewarmTaskResponse> DescribeAsync(DescribePrewarmTaskRequest request, CancellationToken ct)
    {
        var task = PrewarmTaskId.TryParse(request.TaskID)
            ?? throw MiniMilvusException.Invalid($"taskID: expected an id that Prewarm returned, found {Excerpt.Of(request.TaskID)}");
        var snapshot = await catalog.FreshAsync(ct);
        var collection = RequireCollection(snapshot, task);
        var (statuses, isWhole) = await LoadStatuses.AskEveryReplicaAsync(router, collection, ct);
        var started = statuses.Select(s => ProgressOf(s, task.At)).Where(p => p.At >= task.At).ToList();
        var percent = isWhole && started.Count == statuses.Count ? started.Min(p => p.Percent) : 0;
        percent = Math.Min(percent, LoadHandler.AwaitsReplica(snapshot, collection) ? Whole - 1 : Whole);
        var failure = started.Find(p => p.Failure is not null)?.Failure;
        return new DescribePrewarmTaskResponse
        {
            Status = StatusMapper.Success(),
            TaskID = request.TaskID,
            State = failure is not null ? PrewarmTaskState.Failed
                : percent == Whole ? PrewarmTaskState.Completed
                : started.Count > 0 ? PrewarmTaskState.Warming
                : PrewarmTaskState.Pending,
            Progress = percent,
            ErrorMessage = failure ?? "",
        };
    }

    private static CollectionRecord RequireCollection(CatalogSnapshot snapshot, PrewarmTaskId task) =>
        snapshot.FindCollection(task.Collection) switch
        {
            not { State: DdlState.Created } => throw MiniMilvusException.NotFound(
                ErrorReason.CollectionNotFound, $"prewarm task {task} not found: its collection was dropped or never existed"),
            { IsLoaded: false } released => throw MiniMilvusException.Invalid(
                ErrorReason.CollectionNotLoaded, $"prewarm task {task} not found: collection '{released.Name}' is not loaded"),
            { Prewarm: { } latest } found when found.CreatedAt < task.At && task.At <= latest.At => found,
            var other => throw MiniMilvusException.Invalid(
                $"prewarm task {task} not found: collection '{other.Name}' has had no such request since it was loaded"),
        };

    /// <summary>A node is warm only once it has loaded the collection.</summary>
    private static PrewarmProgress ProgressOf(LoadStatus status, Timestamp requested) => status switch
    {
        { ProgressPercent: < Whole, Failure: { } failure } => new(requested, status.ProgressPercent, failure.Message),
        { Prewarm: { } prewarm } => prewarm with { Percent = Math.Min(prewarm.Percent, status.ProgressPercent) },
        _ => new(requested, status.ProgressPercent, null),
    };
}
