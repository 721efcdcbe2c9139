using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Conformance.Meta;

public sealed class EmbeddedMetaLockTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Meta => Path.Combine(_folder.Path, "meta");

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Store_shares_the_lock_of_its_program_until_both_release_it(bool programLocksFirst, bool programReleasesFirst)
    {
        var spelling = Meta + Path.DirectorySeparatorChar;
        if (!OperatingSystem.IsWindows())
        {
            spelling = Path.Combine(Directory.CreateSymbolicLink(Path.Combine(_folder.Path, "link"), ".").FullName, "meta/");
        }

        var early = programLocksFirst ? FolderLock.Acquire(spelling) : null;
        await using (var store = await OpenAsync())
        {
            using var held = early ?? FolderLock.Acquire(spelling);
            Assert.True(held.IsProven);
            await Expect.KindAsync(ErrorKind.Conflict, OpenAsync);
            Expect.Kind(ErrorKind.Conflict, () => FolderLock.Acquire(Meta).Dispose());
            if (programReleasesFirst)
            {
                held.Dispose();
            }
            else
            {
                await store.DisposeAsync();
            }

            Assert.NotNull(FolderLock.FindOwner(Meta));
        }

        Assert.Null(FolderLock.FindOwner(Meta));
    }

    [Fact]
    public async Task Heartbeat_of_another_machine_excludes_a_store_unless_its_program_owns_the_folder()
    {
        var beat = Path.Combine(Directory.CreateDirectory(Meta).FullName, FolderHeartbeat.FileName);
        await File.WriteAllTextAsync(beat, "elsewhere/1/1 7");
        File.SetLastWriteTimeUtc(beat, TimeProvider.System.GetUtcNow().UtcDateTime.AddHours(1));
        await Expect.KindAsync(ErrorKind.Conflict, OpenAsync);

        await using var owner = await FolderOwner.AcquireAsync(Meta, true, isTrusted: true, TimeProvider.System, _ => { }, default);
        await using var store = await OpenAsync();
    }

    [Fact]
    public async Task Failed_open_releases_the_lock()
    {
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Meta).FullName, "journal-000000000001"), "");
        await Expect.KindAsync(ErrorKind.Corrupted, OpenAsync);
        Assert.Null(FolderLock.FindOwner(Meta));
    }

    private async Task<EmbeddedMetaStore> OpenAsync() => await EmbeddedMetaStore.OpenAsync(
        new RealDisk(_folder.Path), "meta", TimeProvider.System, new() { JournalBytesMax = 4096 }, default);
}
