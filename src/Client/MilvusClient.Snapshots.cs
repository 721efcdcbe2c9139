using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>The snapshot calls that do not name a collection.</content>
public sealed partial class MilvusClient
{
    /// <summary>Describes a job that <see cref="MilvusCollection.RestoreSnapshotAsync"/> started.</summary>
    public async Task<RestoreSnapshotJob> GetRestoreSnapshotStateAsync(long jobId, CancellationToken cancellationToken = default)
    {
        var response = await Service.GetRestoreSnapshotStateAsync(
            new GetRestoreSnapshotStateRequest { JobId = jobId }, Options(cancellationToken)).ConfigureAwait(false);
        return RestoreSnapshotJob.FromWire(response.Info);
    }

    /// <summary>Removes a pin of <see cref="MilvusCollection.PinSnapshotAsync"/>, if it exists.</summary>
    public Task UnpinSnapshotAsync(long pinId, CancellationToken cancellationToken = default) =>
        Service.UnpinSnapshotDataAsync(new UnpinSnapshotDataRequest { PinId = pinId }, Options(cancellationToken)).ResponseAsync;
}
