using System.Runtime.Versioning;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Tests.Library;

namespace MiniMilvus.Rag.Tests.Server;

public sealed class PrivateStoreTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [ConditionalTheory<Linux>]
    [InlineData("dropped/a.md", "700")]
    [InlineData("unrelated.md", "755")]
    [SupportedOSPlatform("linux")]
    public void Existing_store_becomes_private_and_unrelated_content_does_not(string file, string rootMode)
    {
        server.Write(_alias, ("server/log", "secret"), (file, "text"));
        var data = server.FolderOf(_alias);
        File.SetUnixFileMode(data, (UnixFileMode)Convert.ToInt32("755", 8));

        PrivateFolder.ProtectStore(data, Assert.Fail);
        new DroppedFolder(Path.Combine(data, "dropped")).Clear();

        Assert.Equal(rootMode, ModeOf(""));
        Assert.All(["server", "dropped", "incoming", "locks"], part => Assert.Equal("700", ModeOf(part)));

        string ModeOf(string part) => Convert.ToString((int)File.GetUnixFileMode(Path.Combine(data, part)), 8);
    }

    [Fact]
    public async Task Collection_on_a_standalone_server_belongs_to_one_data_folder()
    {
        var first = new RagOptions { DataFolder = server.FolderOf(_alias), Collection = _alias };
        var second = first with { DataFolder = server.FolderOf(server.NewAlias()) };

        Assert.False(await ClaimAsync(first with { Mcp = true }));
        Assert.True(await ClaimAsync(first));
        Assert.False(await ClaimAsync(second));
        Assert.True(await ClaimAsync(second with { Collection = server.NewAlias() }));
        Directory.CreateDirectory(ServerConnection.LockFolderOf(first.DataFolder));
        Assert.True(await ClaimAsync(first with { Mcp = true }));

        Task<bool> ClaimAsync(RagOptions options) => new ServerClaim(options).TryClaimAsync(server.Client, default);
    }
}
