using System.IO.MemoryMappedFiles;

namespace MiniMilvus.Experiments.Tests;

public sealed class ProcessTreeTests : IDisposable
{
    private const int FileBytes = 128 << 20;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public void File_that_is_mapped_four_times_counts_once()
    {
        Tools.RequireLinux();
        var (path, process) = (Path.Combine(_folder.Path, "file"), new ProcessTree(Environment.ProcessId));
        using var file = MemoryMappedFile.CreateFromFile(path, FileMode.CreateNew, null, FileBytes);
        var views = Enumerable.Range(0, 4).Select(_ => file.CreateViewAccessor()).ToList();
        var before = process.Memory.Mapped;
        for (var offset = 0; offset < FileBytes; offset += Environment.SystemPageSize)
        {
            views.ForEach(view => view.ReadByte(offset));
        }

        var growth = process.Memory.Mapped - before;
        views.ForEach(view => view.Dispose());

        // The pages of a folder in memory are shared memory, which counts as anonymous.
        Assert.InRange(growth, new DriveInfo(_folder.Path).DriveType == DriveType.Ram ? -FileBytes : FileBytes / 2, 2L * FileBytes);
    }
}
