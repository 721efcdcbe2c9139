using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

[Trait("Speed", "Slow")]
public sealed class DeploymentBackupTests : IAsyncLifetime
{
    private readonly RestServer _source = new(), _target = new();
    private readonly TemporaryFolder _folder = new();

    private string Backup => Path.Combine(_folder.Path, "backup");

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_source.InitializeAsync(), _target.InitializeAsync());
        await _source.GetAsync("databases/create", """{"dbName": "shop"}""");
        foreach (var (database, first) in new[] { ("default", 1), ("shop", 5) })
        {
            await _source.PostAsync("collections/create", "books", $"'dbName': '{database}', 'dimension': 2");
            await _source.PostAsync("aliases/create", "books", $"'dbName': '{database}', 'aliasName': 'library'");
            await InsertAsync(database, first, first + 1);
            await _source.PostAsync("snapshots/create", "books", $"'dbName': '{database}', 'snapshotName': 'monday'");
            await InsertAsync(database, first + 2, 9);
        }

        // The key exists in both collections, which may share a log.
        await _source.PostAsync("entities/delete", "books", "'filter': 'id in [1, 9]'");
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_source.DisposeAsync(), _target.DisposeAsync());
        _folder.Delete();
    }

    [Fact]
    public async Task Databases_collections_aliases_and_credentials_are_restored()
    {
        (string Route, string Body)[] changes =
        [
            ("users/create", "{'userName': 'ann', 'password': 'ann reads'}"),
            ("users/update_password", "{'userName': 'root', 'password': 'Milvus', 'newPassword': 'not the default'}"),
            ("roles/create", "{'roleName': 'reader'}"),
            ("users/grant_role", "{'userName': 'ann', 'roleName': 'reader'}"),
            ("roles/grant_privilege_v2", "{'roleName': 'reader', 'privilege': 'Query', 'dbName': 'shop', 'collectionName': 'library'}"),
            ("roles/revoke_privilege_v2", "{'roleName': 'public', 'privilege': 'ListAliases', 'dbName': '*', 'collectionName': '*'}"),
            ("databases/alter_properties", "{'dbName': 'shop', 'properties': {'database.force.deny.writing': 'true'}}"),
        ];
        var initial = await _source.TextAsync("roles/describe", """{"roleName": "public"}""");
        foreach (var (route, body) in changes)
        {
            await _source.GetAsync(route, body.Replace('\'', '"'));
        }

        Assert.NotEqual(initial, await _source.TextAsync("roles/describe", """{"roleName": "public"}"""));
        Assert.Contains("left out: snapshots (2)", await BackUpAsync(), StringComparison.Ordinal);
        await RestoreAsync(new(Backup, _target.Server.GrpcAddress, null, null, IsCheck: false) { Shards = 3 });

        Assert.Equal(("2,3", "5,6,7,9"), (await KeysAsync("default"), await KeysAsync("shop")));
        Assert.Equal(3, (await _target.PostAsync("collections/describe", "books")).GetProperty("shardsNum").GetInt32());
        (string Route, string Body)[] questions =
        [
            ("users/describe", """{"userName": "ann"}"""), ("roles/describe", """{"roleName": "public"}"""),
            ("roles/describe", """{"roleName": "reader", "dbName": "shop"}"""),
        ];
        await Assert.AllAsync(questions, async q =>
            Assert.Equal(await _source.TextAsync(q.Route, q.Body), await _target.TextAsync(q.Route, q.Body)));
        Assert.Equal(9, (await _target.ErrorAsync("entities/delete", "books", "'dbName': 'shop', 'filter': 'id > 0'")).Code);
        await _target.GetAsync(
            "users/update_password", """{"userName": "root", "password": "not the default", "newPassword": "third one"}""");
        await _target.GetAsync("users/update_password", """{"userName": "ann", "password": "ann reads", "newPassword": "ann writes"}""");
        if (!OperatingSystem.IsWindows())
        {
            foreach (var part in Directory.GetFileSystemEntries(Backup))
            {
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(part));
            }
        }
    }

    [Fact]
    public async Task Names_in_use_are_rejected_before_any_change_unless_the_restore_resumes()
    {
        await BackUpAsync();
        var whole = new RestoreRequest(Backup, _target.Server.GrpcAddress, null, null, IsCheck: false);
        var first = (await RestoreAsync(whole with { IsCheck = true })).Split('\n')[0].Split(" in ")[^1].Trim();
        await RestoreAsync(whole with { From = first });

        Assert.Contains("'books' already exists", (await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(whole))).Message);
        Assert.Equal("""["default"]""", await _target.TextAsync("databases/list", "{}"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(whole with { Collection = "other" }));

        Assert.Contains("skipped collection 'books' of database 'default'", await RestoreAsync(whole with { Resumes = true }));
        Assert.Equal(("2,3", "5,6,7,9"), (await KeysAsync("default"), await KeysAsync("shop")));
    }

    [Fact]
    public async Task Collections_are_cut_at_one_tick_while_a_writer_alternates_between_them()
    {
        using var stop = new CancellationTokenSource();
        var writer = Task.Run(async () =>
        {
            for (var key = 100; !stop.IsCancellationRequested; key++)
            {
                await InsertAsync("default", key);
                await InsertAsync("shop", key);
            }
        });
        await BackUpAsync();
        await stop.CancelAsync();
        await writer;

        var report = await RestoreAsync(new(Backup, _target.Server.GrpcAddress, null, null, IsCheck: false));
        Assert.Single(report.Split("at tick ").Skip(1).Select(text => text.Split(' ')[0]).Distinct());
        Assert.InRange((await KeysAsync("default")).Split(',').Length - 2 - ((await KeysAsync("shop")).Split(',').Length - 4), 0, 1);
    }

    [Fact]
    public async Task Collection_that_is_named_like_an_unfinished_restore_is_backed_up()
    {
        await _source.PostAsync("collections/rename", "books", "'newCollectionName': 'art_restoring_20270103'");
        await BackUpAsync();
        await RestoreAsync(new(Backup, _target.Server.GrpcAddress, null, null, IsCheck: false));

        Assert.Equal("""["art_restoring_20270103"]""", await _target.TextAsync("collections/list", "{}"));
        Assert.Equal("2,3", await KeysAsync("default"));
    }

    [Fact]
    public async Task Damaged_backup_of_one_collection_restores_nothing()
    {
        await BackUpAsync();
        File.Delete(Directory.GetFiles(Backup, "*.col", SearchOption.AllDirectories).Max()!);

        await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(new(Backup, _target.Server.GrpcAddress, null, null, false)));
        Assert.Equal("[]", await _target.TextAsync("collections/list", "{}"));
    }

    [Theory]
    [InlineData("backup --to b")]
    [InlineData("backup books --all --to b")]
    [InlineData("backup --all --at 5 --to b")]
    [InlineData("restore --from b --shards 0")]
    public async Task Contradictory_options_are_rejected(string line) => Assert.Equal(
        2, await CommandLine.RunAsync([.. line.Split(' ').Select(word => word == "b" ? Backup : word), "--data", _source.Folder]));

    private static async Task<string> RestoreAsync(RestoreRequest request)
    {
        using var output = new StringWriter();
        Assert.Equal(0, await BackupVerb.RestoreAsync(request, output, TimeProvider.System, default));
        return output.ToString();
    }

    private async Task<string> BackUpAsync()
    {
        using var output = new StringWriter();
        Assert.Equal(0, await BackupVerb.BackupAllAsync(TestHost.In(_source.Folder), Backup, output, TimeProvider.System, default));
        return output.ToString();
    }

    private Task<JsonElement> InsertAsync(string database, params int[] keys) => _source.PostAsync("entities/insert", "books",
        $"'dbName': '{database}', 'data': [{string.Join(',', keys.Select(key => $"{{'id': {key}, 'vector': [{key}, 1]}}"))}]");

    private async Task<string> KeysAsync(string database) => string.Join(',',
        (await _target.PostAsync("entities/query", "library", $"'dbName': '{database}', 'filter': 'id > 0', 'limit': 16000, "
            + "'consistencyLevel': 'Strong'")).EnumerateArray().Select(row => row.GetProperty("id").GetInt64()).Order());
}
