namespace MiniMilvus.EndToEnd.Damage;

/// <summary>D2: a backup program copies some parts of a running server's folder before a flush, and the others after it.</summary>
public sealed class FolderCopyTests
{
    [Theory]
    [InlineData("1 3", "logs", "meta")]
    [InlineData("1 2 3", "meta")]
    public async Task Sound_copy_is_accepted_with_its_users_and_aliases(string keys, params string[] copiedFirst)
    {
        await using var site = await CopyAsync(copiedFirst);
        await site.ExpectAsync(2, "minimilvus repair metadata", "run");
        var before = Verbs.Hashes(site.Data);
        await site.ExpectAsync(1, "--confirm", "repair", "metadata");
        Assert.Equal(before, Verbs.Hashes(site.Data));

        await site.ExpectAsync(0, "repaired", "repair", "metadata", "--confirm");

        await AssertKeepsNewRowAsync(site, keys);
        Assert.Contains("reader", await site.AskAsync("users/list", new { }), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Older_log_accepts_no_write_until_it_is_repaired()
    {
        await using var site = await CopyAsync("logs");
        await site.StartAsync();
        Assert.Contains("minimilvus repair log", await site.TryInsertAsync("c", 9), StringComparison.Ordinal);
        await site.ExpectAsync(1, "writes are rejected: the log is damaged", "doctor");
        await site.StopAsync();

        await site.ExpectAsync(0, "1 logs repaired", "repair", "log", "--accept-data-loss");

        await AssertKeepsNewRowAsync(site, "1 2 3");
    }

    [Fact]
    public async Task Log_from_before_a_partition_drop_and_a_new_field_undoes_neither()
    {
        await using var site = new Site { IsHurried = false };
        var (collectionName, partitionName, vector) = ("c", "p", new[] { 1, 0 });
        await site.StartAsync();
        await site.CreateAsync("c");
        await site.PostAsync("partitions/create", new { collectionName, partitionName });
        await site.InsertAsync("c", 1);
        await site.PostAsync("entities/insert", new { collectionName, partitionName, data = new[] { new { id = 7, vector } } });
        await site.PostAsync("partitions/release", new { collectionName, partitionNames = new[] { partitionName } });

        await LoseAsync(site, "partitions/drop", new { collectionName, partitionName });
        Assert.Equal("1", await site.KeysAsync("c"));

        var schema = new { fieldName = "x", dataType = "Int64", nullable = true };
        await LoseAsync(site, "collections/fields/add", new { collectionName, schema });
        await site.PostAsync("entities/insert", new { collectionName, data = new[] { new { id = 2, x = 5, vector } } });
        await site.FlushAsync("c");
        await site.StopAsync();
        await site.StartAsync();
        var found = await site.AskAsync("entities/query", new { collectionName, filter = "x == 5", consistencyLevel = "Strong" });
        Assert.Contains("\"id\":2", found, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*.wal", true), InlineData("*.wal", false), InlineData("journal-*", true), InlineData("journal-*", false)]
    public async Task Server_exits_instead_of_writing_to_files_that_were_restored_under_it(string pattern, bool inPlace)
    {
        Tools.RequireLinux();
        await using var site = new Site { IsHurried = false };
        await site.StartAsync();
        var copies = Directory.GetFiles(site.Data, pattern, SearchOption.AllDirectories).ToDictionary(file => file, File.ReadAllBytes);
        await site.CreateAsync("c");

        foreach (var (path, bytes) in copies)
        {
            await File.WriteAllBytesAsync(inPlace ? path : site.PathOf("copy"), bytes);
            File.Move(inPlace ? path : site.PathOf("copy"), path, overwrite: true);
        }

        Assert.NotNull(await Record.ExceptionAsync(() => site.CreateAsync("lost")));
        await site.UntilAsync("replaced or deleted while in use", () => Task.FromResult(site.Server.HasExited ? site.Server.Log() : ""));
    }

    [Fact]
    public async Task Folder_whose_identity_was_overwritten_by_a_publish_is_repaired()
    {
        await using var site = await CopyAsync();
        await using var local = await CopyAsync();
        File.Copy(Path.Combine(local.Data, "objects/deployment.json"), Path.Combine(site.Data, "objects/deployment.json"), overwrite: true);
        await site.ExpectAsync(2, "minimilvus repair metadata", "run");

        await site.ExpectAsync(0, "REPLACED", "repair", "metadata", "--confirm");

        await AssertKeepsNewRowAsync(site, "1 2 3");
    }

    [Fact]
    public async Task Web_project_ignores_a_database_in_its_folder_but_not_its_own_files()
    {
        await using var site = await CopyAsync();
        var targets = Path.Combine(Tools.Root, "src/Embedded/MiniMilvus.Embedded.targets");
        await File.WriteAllTextAsync(site.PathOf("data/seed.json"), "{}");
        await File.WriteAllTextAsync(site.PathOf("app.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
              <Import Project="{targets}" />
            </Project>
            """);

        var (_, items) = await Tools.RunAsync(TimeSpan.FromMinutes(2), "dotnet", ["msbuild", "-getItem:Content,None"], site.PathOf(""));

        var item = Assert.Single(items.Split('\n'), line => line.Contains("\"Identity\"", StringComparison.Ordinal));
        Assert.Contains("seed.json", item, StringComparison.Ordinal);
    }

    /// <summary>Sends a request, and restarts on the log from before it.</summary>
    private static async Task LoseAsync(Site site, string route, object request)
    {
        var logs = Directory.GetFiles(site.Data, "*.wal", SearchOption.AllDirectories).ToDictionary(file => file, File.ReadAllBytes);
        await site.PostAsync(route, request);
        await site.StopAsync();
        logs.ToList().ForEach(file => File.WriteAllBytes(file.Key, file.Value));
        await site.ExpectAsync(0, "", "repair", "log", "--accept-data-loss");
        await site.StartAsync();
    }

    private static async Task<Site> CopyAsync(params string[] copiedFirst)
    {
        var site = new Site { IsHurried = false };
        await site.StartAsync();
        await site.CreateAsync("c");
        await site.PostAsync("aliases/create", new { collectionName = "c", aliasName = "alias" });
        await site.PostAsync("users/create", new { userName = "reader", password = "a password" });
        await site.InsertAsync("c", 1);
        var files = copiedFirst.SelectMany(part => Directory.GetFiles(Path.Combine(site.Data, part), "*", SearchOption.AllDirectories))
            .Where(file => !file.Contains("LOCK", StringComparison.Ordinal));
        var early = files.ToDictionary(file => file, File.ReadAllBytes);
        await site.InsertAsync("c", 2);
        await site.FlushAsync("c");
        await site.StopAsync();
        files.ToList().ForEach(File.Delete);
        early.ToList().ForEach(file => File.WriteAllBytes(file.Key, file.Value));
        return site;
    }

    private static async Task AssertKeepsNewRowAsync(Site site, string keys)
    {
        await site.StartAsync();
        await site.InsertAsync("c", 3);
        await site.FlushAsync("c");
        await site.StopAsync();
        await site.ExpectAsync(0, "", "verify");
        await site.StartAsync();
        Assert.Equal(keys, await site.KeysAsync("alias"));
    }
}
