using System.Runtime.Versioning;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Tests.Library;

namespace MiniMilvus.Rag.Tests.Server;

public sealed class PrivateStoreTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Theory]
    [InlineData("dropped/a.md", "700")]
    [InlineData("unrelated.md", "755")]
    [SupportedOSPlatform("linux")]
    public void Existing_store_becomes_private_and_unrelated_content_does_not(string file, string rootMode)
    {
        Tools.RequireLinux();
        server.Write(_alias, ("server/log", "secret"), (file, "text"));
        var data = server.FolderOf(_alias);
        File.SetUnixFileMode(data, (UnixFileMode)Convert.ToInt32("755", 8));

        PrivateFolder.ProtectStore(data, Assert.Fail);
        new DroppedFolder(Path.Combine(data, "dropped"), isDiskFull: () => false).Remove(path: null);

        Assert.Equal(rootMode, ModeOf(""));
        Assert.All(["server", "dropped", "incoming", "locks"], part => Assert.Equal("700", ModeOf(part)));

        string ModeOf(string part) => Convert.ToString((int)File.GetUnixFileMode(Path.Combine(data, part)), 8);
    }

    [Fact]
    public async Task Found_server_is_used_only_by_the_store_that_it_already_holds()
    {
        var (folder, other) = (server.FolderOf(_alias), server.FolderOf(server.NewAlias()));
        Directory.CreateDirectory(ServerConnection.LockFolderOf(other));
        Assert.False(await IsHeldAsync(other, _alias));

        await new ServerClaim(folder, _alias).MarkAsync(server.Client, default);
        Assert.False(await IsHeldAsync(folder, _alias)); // A new store in the place of a deleted one.

        Directory.CreateDirectory(ServerConnection.LockFolderOf(folder));
        Assert.True(await IsHeldAsync(folder, _alias));
        Assert.False(await IsHeldAsync(folder, server.NewAlias()));
        Assert.False(await IsHeldAsync(other, _alias));

        Directory.CreateDirectory(Path.Combine(folder, "server", "meta"));
        Assert.False(await IsHeldAsync(folder, _alias));
        Assert.True(await IsHeldAsync(folder, _alias, isFolderServed: true));
        Assert.False(await IsHeldAsync(other, _alias, isFolderServed: true));

        Task<bool> IsHeldAsync(string data, string collection, bool isFolderServed = false) =>
            new ServerClaim(data, collection).IsHeldAsync(server.Address, isFolderServed, default);
    }
}
