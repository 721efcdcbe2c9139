using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Conformance.Disk;

public sealed class RealDiskTests : DiskConformance
{
    private readonly TemporaryFolder _folder = new();

    protected override IDisk Create() => new RealDisk(_folder.Path);

    protected override void CleanUp() => _folder.Delete();

    [Fact]
    public async Task What_the_system_does_not_answer_for_is_neither_absent_nor_empty()
    {
        var disk = new RealDisk(_folder.Path);
        File.CreateSymbolicLink(Path.Combine(_folder.Path, "round"), "round");
        await Assert.ThrowsAsync<IOException>(async () => await disk.ExistsAsync("round/file", default));
        await Assert.ThrowsAsync<IOException>(async () => await disk.ListFilesAsync("round/folder", default));
        await Assert.ThrowsAsync<IOException>(async () => await disk.DeleteFolderAsync("round/folder", default));
        Assert.False(await disk.ExistsAsync("file", default));
        Assert.Empty(await disk.ListFilesAsync("folder", default));
    }
}

public sealed class SimulatedDiskConformanceTests : DiskConformance
{
    protected override IDisk Create() => new SimulatedDisk(TimeProvider.System, 1).Mount();
}
