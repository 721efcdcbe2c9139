using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Host.Tests.Deployments;

public sealed class UnreadableFolderTests
{
    /// <summary>The folder holds only the retired copy, so a guess that the metadata is there would blame the settings.</summary>
    [Fact]
    public async Task Disk_error_in_the_search_for_the_metadata_is_reported_and_the_repeat_succeeds()
    {
        using var stored = new StoredDeployment();
        await stored.CreateAsync(StorageType.Remote, MetaType.Embedded);
        var options = stored.OptionsFor(StorageType.Remote);
        await stored.MoveAsync(options, MetaType.Bucket);
        var command = stored.CommandFor(options, TextWriter.Null) with { Platform = new() { Folders = new FailingFolders() } };

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => MoveVerb.RunAsync(command, MetaType.Etcd, default));

        Assert.Equal(ErrorKind.Unavailable, error.Kind);
        Assert.Contains("the metadata is now in etcd", await stored.MoveAsync(options, MetaType.Etcd), StringComparison.Ordinal);
    }

    private sealed class FailingFolders : Folders
    {
        public override IDisk Open(string path) => new OnceFailingDisk(base.Open(path));
    }

    private sealed class OnceFailingDisk(IDisk disk) : PassingDisk(disk)
    {
        private int _listings;

        public override ValueTask<IReadOnlyList<string>> ListFilesAsync(string folder, CancellationToken ct) =>
            ++_listings == 1 ? throw new IOException("Input/output error") : base.ListFilesAsync(folder, ct);
    }
}
