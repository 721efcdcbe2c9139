using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

public sealed class FolderLockTests
{
    [Fact]
    public void A_folder_has_one_owner_and_the_second_is_told_who()
    {
        var folder = new TemporaryFolder();
        using (var held = FolderLock.Acquire(folder.Path))
        {
            Assert.True(held.IsProven);
            var e = Expect.Kind(ErrorKind.Conflict, () => FolderLock.Acquire(folder.Path).Dispose());
            Assert.Contains(folder.Path, e.Message, StringComparison.Ordinal);
            Assert.Contains($"process {Environment.ProcessId}", e.Message, StringComparison.Ordinal);
        }

        using (FolderLock.Acquire(folder.Path))
        {
            Expect.Kind(ErrorKind.Conflict, () => FolderLock.Acquire(folder.Path).Dispose());
        }

        folder.Delete();
    }

    [Fact]
    public void Shared_locks_coexist_and_exclude_an_exclusive_owner()
    {
        var folder = new TemporaryFolder();
        using (FolderLock.Acquire(folder.Path))
        {
            Expect.Kind(ErrorKind.Conflict, () => FolderLock.AcquireShared(folder.Path).Dispose());
        }

        using (FolderLock.AcquireShared(folder.Path))
        {
            FolderLock.AcquireShared(folder.Path).Dispose();
            Expect.Kind(ErrorKind.Conflict, () => FolderLock.Acquire(folder.Path).Dispose());
            Assert.Equal("another process", FolderLock.FindOwner(folder.Path));
        }

        Assert.Null(FolderLock.FindOwner(folder.Path));
        folder.Delete();
    }

    [Fact]
    public void A_lock_file_left_by_a_dead_process_does_not_hold()
    {
        var folder = new TemporaryFolder();
        File.WriteAllText(Path.Combine(folder.Path, "LOCK"), "");
        File.WriteAllText(Path.Combine(folder.Path, "LOCK.owner"), "1");
        using (FolderLock.Acquire(folder.Path))
        {
            var e = Expect.Kind(ErrorKind.Conflict, () => FolderLock.Acquire(folder.Path).Dispose());
            Assert.Contains($"process {Environment.ProcessId}", e.Message, StringComparison.Ordinal);
        }

        folder.Delete();
    }
}
