using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Loads and releases a collection or some of its partitions. Reads see the loaded partitions only.</summary>
internal sealed class LoadHandler(Catalog catalog, IQueryRouter router)
{
    private const int Whole = 100;

    public ValueTask<Status> LoadAsync(string database, LoadCollectionRequest request, CancellationToken ct) => LoadAsync(
        new LoadCollection(database, request.CollectionName)
        {
            Replicas = Math.Max(0, request.ReplicaNumber),
            ResourceGroups = [.. request.ResourceGroups],
            Fields = [.. request.LoadFields],
            SkipsDynamicField = request.SkipLoadDynamicField,
        }, ct);

    public ValueTask<Status> LoadPartitionsAsync(string database, LoadPartitionsRequest request, CancellationToken ct) => LoadAsync(
        new LoadCollection(database, request.CollectionName)
        {
            Partitions = request.PartitionNames.Any(n => n.Length > 0)
                ? [.. request.PartitionNames]
                : throw MiniMilvusException.Invalid("load partitions: expected at least one partition name, found none"),
            Replicas = Math.Max(0, request.ReplicaNumber),
            ResourceGroups = [.. request.ResourceGroups],
            Fields = [.. request.LoadFields],
            SkipsDynamicField = request.SkipLoadDynamicField,
        }, ct);

    public async ValueTask<Status> ReleaseAsync(string database, string name, IEnumerable<string> partitions, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, name, ct);
        var named = Named(collection, partitions);
        if (collection.IsLoaded)
        {
            await catalog.ExecuteAsync(new ReleaseCollection(database, collection.Name) { Partitions = named }, ct);
        }

        return StatusMapper.Success();
    }

    public ValueTask<Status> ReleasePartitionsAsync(string database, ReleasePartitionsRequest request, CancellationToken ct) =>
        request.PartitionNames.Any(n => n.Length > 0)
            ? ReleaseAsync(database, request.CollectionName, request.PartitionNames, ct)
            : throw MiniMilvusException.Invalid("release partitions: expected at least one partition name, found none");

    public async ValueTask<GetLoadingProgressResponse> ProgressAsync(
        string database, GetLoadingProgressRequest request, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var collection = Catalog.Require(snapshot, database, request.CollectionName);
        Retriever.CheckLoaded(collection);
        Catalog.PartitionsToRead(collection, request.PartitionNames);
        var (progress, failure) = await ProgressAsync(snapshot, collection, ct);
        if (progress < Whole && failure is not null)
        {
            // Clients ask until the whole is loaded, or this fails.
            throw MiniMilvusException.Invalid(
                ErrorReason.SegmentLoadFailed, $"collection {collection.Name} cannot be loaded: {failure.Message}");
        }

        return new GetLoadingProgressResponse { Status = StatusMapper.Success(), Progress = progress, RefreshProgress = progress };
    }

    public async ValueTask<GetLoadStateResponse> StateAsync(string database, GetLoadStateRequest request, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var answer = new GetLoadStateResponse { Status = StatusMapper.Success() };
        answer.State = Catalog.Find(snapshot, database, request.CollectionName) switch
        {
            null => LoadState.NotExist,
            { IsLoaded: false } => LoadState.NotLoad,
            var loaded when Named(loaded, request.PartitionNames).Any(n => loaded.FindPartition(n)!.IsReleased) => LoadState.NotLoad,
            var collection => (await ProgressAsync(snapshot, collection, ct)).Percent >= Whole ? LoadState.Loaded : LoadState.Loading,
        };
        return answer;
    }

    /// <summary>Whether an assigned shard has no ready replica yet.</summary>
    public static bool AwaitsReplica(CatalogSnapshot snapshot, CollectionRecord collection) =>
        collection.Channels.Any(c => snapshot.Replicas.ContainsKey(c) && !snapshot.ReplicasOf(c).Any(r => r.Answers));

    private async ValueTask<Status> LoadAsync(LoadCollection command, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(command.Database, command.Name, ct);
        var named = Named(collection, command.Partitions);
        LoadFields.RequireIndexes(collection, command.Fields);
        var hasSameFields = (LoadFields.Skipped(collection, command) ?? []).SequenceEqual(collection.SkippedFields ?? []);
        var isLoaded = collection.IsLoaded && hasSameFields && (named.IsEmpty
            ? !collection.IsLoadedByPartition && !collection.Partitions.Any(p => p.IsReleased)
            : named.All(n => collection.FindPartition(n) is { IsReleased: false }));
        if (!isLoaded || (command.Replicas > 0 && command.Replicas != collection.Replicas) || !command.ResourceGroups.IsEmpty)
        {
            await catalog.ExecuteAsync(command with { Name = collection.Name, Partitions = named }, ct);
        }

        return StatusMapper.Success();
    }

    private static ImmutableArray<string> Named(CollectionRecord collection, IEnumerable<string> names) =>
        [.. names.Where(n => n.Length > 0).Select(n => Catalog.Partition(collection, n).Name).Distinct()];

    /// <summary>
    /// As far as the slowest shard has come, on the query node that would be asked for it; 0 while some shard has none. All of it counts as
    /// loaded when every shard can be read.
    /// </summary>
    private async ValueTask<(int Percent, MiniMilvusException? Failure)> ProgressAsync(
        CatalogSnapshot snapshot, CollectionRecord collection, CancellationToken ct)
    {
        var (states, isWhole) = await LoadStatuses.AskAsync(router, collection, ct);
        if (!isWhole)
        {
            return (0, null);
        }

        return (Math.Min(AwaitsReplica(snapshot, collection) ? Whole - 1 : Whole, states.Min(s => s.ProgressPercent)),
            states.Select(s => s.Failure).FirstOrDefault(f => f is not null));
    }
}
