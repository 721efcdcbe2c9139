using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Tests;

public sealed class FolderCopyTests
{
    /// <summary>D10: the command has seen a reservation, and then the killed attempt's last put activates it.</summary>
    [Fact]
    public async Task Move_that_a_late_put_has_finished_is_recognized()
    {
        var (files, bucket, time) = (new MemoryObjectStore(), new MemoryObjectStore(), TimeProvider.System);
        var copy = new FolderCopy(new SimulatedDisk(time, seed: 1).Mount(), files, bucket, "the bucket", TextWriter.Null, time);
        var move = new MetadataMove(1, 7, MetadataStoreKind.Bucket, "the bucket", CopyState.Active);
        var mark = new DeploymentMark.Mark("deployment", IsPlaced: true);
        await copy.RetireAsync(mark, move, default);
        await bucket.PutAsync(DeploymentMark.ObjectKey, new((mark with { Move = move }).Encode()), PutCondition.Always, default);

        Assert.Equal(move, (await copy.ReadMarkAsync(default)).Move);
    }
}
