using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Snapshots.</content>
public sealed partial class MilvusCollection
{
    /// <summary>Records every write that was acknowledged before the call. Milvus records only flushed rows.</summary>
    public Task CreateSnapshotAsync(string snapshotName, string description = "", CancellationToken cancellationToken = default) =>
        _client.Service.CreateSnapshotAsync(
            new CreateSnapshotRequest { CollectionName = Name, Name = snapshotName, Description = description },
            _client.Options(cancellationToken)).ResponseAsync;

    /// <summary>The names of the collection's snapshots.</summary>
    public async Task<IReadOnlyList<string>> ListSnapshotsAsync(CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.ListSnapshotsAsync(
            new ListSnapshotsRequest { CollectionName = Name }, _client.Options(cancellationToken)).ConfigureAwait(false);
        return response.Snapshots;
    }

    /// <summary>Describes a snapshot. Error: code 2600, no such snapshot.</summary>
    public async Task<MilvusSnapshotInfo> DescribeSnapshotAsync(string snapshotName, CancellationToken cancellationToken = default)
    {
        var response = await _client.Service.DescribeSnapshotAsync(
            new DescribeSnapshotRequest { CollectionName = Name, Name = snapshotName }, _client.Options(cancellationToken))
                .ConfigureAwait(false);
        return new(response.Name, response.Description, response.CollectionName, response.PartitionNames, (ulong)response.CreateTs);
    }

    /// <summary>Drops a snapshot, but not the collections restored from it. Error: code 2601, the snapshot is pinned.</summary>
    public Task DropSnapshotAsync(string snapshotName, CancellationToken cancellationToken = default) =>
        _client.Service.DropSnapshotAsync(
            new DropSnapshotRequest { CollectionName = Name, Name = snapshotName }, _client.Options(cancellationToken)).ResponseAsync;

    /// <summary>Restores a snapshot as a new collection, which is not loaded. It is in this database unless another is named.</summary>
    /// <returns>The id for <see cref="MilvusClient.GetRestoreSnapshotStateAsync"/>. On MiniMilvus the job is already complete.</returns>
    public async Task<long> RestoreSnapshotAsync(
        string snapshotName, string targetCollectionName, string? targetDatabaseName = null, CancellationToken cancellationToken = default)
    {
        var request = new RestoreSnapshotRequest
        {
            CollectionName = Name, Name = snapshotName, TargetCollectionName = targetCollectionName,
            TargetDbName = targetDatabaseName ?? "",
        };
        return (await _client.Service.RestoreSnapshotAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false)).JobId;
    }

    /// <summary>Prevents dropping a snapshot until it is unpinned or the time to live, rounded up to seconds, has passed.</summary>
    /// <returns>The id for <see cref="MilvusClient.UnpinSnapshotAsync"/>.</returns>
    public async Task<long> PinSnapshotAsync(
        string snapshotName, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        var request = new PinSnapshotDataRequest { CollectionName = Name, Name = snapshotName };
        if (timeToLive is { } time)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero, nameof(timeToLive)); // The server reads 0 as no limit.
            request.TtlSeconds = (long)Math.Ceiling(time.TotalSeconds);
        }
        return (await _client.Service.PinSnapshotDataAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false)).PinId;
    }
}
