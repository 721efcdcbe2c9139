using System.Diagnostics;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

/// <summary>A wrong proof would let two servers answer reads (D5).</summary>
public sealed class ProcessLockFileTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Original => Path.Combine(_folder.Path, "original");

    public void Dispose() => _folder.Delete();

    [Fact]
    public void Only_an_unlocked_file_proves_an_exit()
    {
        Tools.RequireLinux();
        End("crashed", hasCrashed: true);
        using var running = ProcessLockFile.TryAcquire(Original, "running")!;
        using var next = ProcessLockFile.TryAcquire(Original, "next")!;
        Assert.True(next.HasExited("crashed"));
        Assert.False(next.HasExited("running"));
        Assert.False(next.HasExited("unknown"));
    }

    [Fact]
    public void Copied_folder_proves_nothing()
    {
        Tools.RequireLinux();
        using var running = ProcessLockFile.TryAcquire(Original, "running")!;
        var (file, copy) = (Directory.GetFiles(Original).Single(), Directory.CreateDirectory(Path.Combine(_folder.Path, "copy")).FullName);
        File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        using var next = ProcessLockFile.TryAcquire(copy, "next")!;
        Assert.False(next.HasExited("running"));
    }

    [Fact]
    public void Process_that_closed_the_folder_may_still_run()
    {
        Tools.RequireLinux();
        End("closed", hasCrashed: false);
        using var next = ProcessLockFile.TryAcquire(Original, "next")!;
        Assert.False(next.HasExited("closed"));
    }

    [Fact]
    public void Crashes_leave_a_bounded_number_of_files()
    {
        Tools.RequireLinux();
        using var running = ProcessLockFile.TryAcquire(Original, "running")!;
        var own = Directory.GetFiles(Original).Single();
        for (var i = 0; i < 20; i++)
        {
            End($"crashed {i}", hasCrashed: true);
        }

        Assert.InRange(Directory.GetFiles(Original).Length, 16, 17);
        Assert.True(File.Exists(own));
    }

    /// <summary>Releases the lock, but keeps its inode under its name, as a reader that had opened the file would see it.</summary>
    private void End(string mark, bool hasCrashed)
    {
        var others = Directory.Exists(Original) ? Directory.GetFiles(Original) : [];
        var held = ProcessLockFile.TryAcquire(Original, mark)!;
        var (file, link) = (Directory.GetFiles(Original).Except(others).Single(), Path.Combine(_folder.Path, "link"));
        var content = File.ReadAllBytes(file);
        using (var linking = Process.Start("ln", [file, link]))
        {
            linking.WaitForExit();
        }

        held.Dispose();
        File.Move(link, file);
        if (hasCrashed)
        {
            File.WriteAllBytes(file, content);
        }
    }
}
