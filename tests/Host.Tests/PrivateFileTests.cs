using System.Runtime.Versioning;
using System.Text.Json;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

[SupportedOSPlatform("linux")]
public sealed class PrivateFileTests : IDisposable
{
    private const UnixFileMode OpenFolder = (UnixFileMode)0b111_101_101;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData(false)]
    [InlineData(true)] // As a mounted volume, or a folder from mkdir.
    public async Task Other_accounts_cannot_read_a_new_data_folder_or_backup(bool foldersExist)
    {
        Tools.RequireLinux();
        string[] folders = [.. ((string[])["data", "one", "all"]).Select(name => Path.Combine(_folder.Path, name))];
        if (foldersExist)
        {
            Array.ForEach(folders, folder => Directory.CreateDirectory(folder).UnixFileMode = OpenFolder);
        }

        var server = new RestServer();
        await server.StartAsync(TestHost.In(folders[0]), ServerHooks.None);
        try
        {
            await PostAsync(server, "collections/create", new { collectionName = "notes", dimension = 2 });
            var row = new { id = 1, vector = new[] { 1, 0 } };
            await PostAsync(server, "entities/insert", new { collectionName = "notes", data = new[] { row } });
        }
        finally
        {
            await server.DisposeAsync();
        }

        Assert.Equal(0, await CommandLine.RunAsync(["backup", "notes", "--data", folders[0], "--to", folders[1]]));
        Assert.Equal(0, await CommandLine.RunAsync(["backup", "--all", "--data", folders[0], "--to", folders[2]]));

        Assert.All(folders, folder => Assert.NotEmpty(Directory.GetDirectories(folder)));
        Assert.All(folders.SelectMany(ReadableByOthers), file => Assert.StartsWith("LOCK", Path.GetFileName(file)));
    }

    private static IEnumerable<string> ReadableByOthers(string folder) =>
        (File.GetUnixFileMode(folder) & (UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)) == 0
            ? []
            : Directory.GetFiles(folder).Concat(Directory.GetDirectories(folder).SelectMany(ReadableByOthers));

    private static async Task PostAsync(RestServer server, string route, object body) =>
        Assert.Equal(0, (await server.AskAsync(route, JsonSerializer.Serialize(body))).GetProperty("code").GetInt32());
}
