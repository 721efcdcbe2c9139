using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cli;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

[Trait("Speed", "Slow")]
public sealed class DeploymentBackupTests : IAsyncLifetime
{
    private readonly RestServer _source = new(), _target = new();
    private readonly TemporaryFolder _folder = new();

    private string Backup => Path.Combine(_folder.Path, "backup");

    private RestoreRequest Resume => new(Backup, _target.Server.GrpcAddress, null, null, IsCheck: false) { Resumes = true };

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(_source.InitializeAsync().AsTask(), _target.InitializeAsync().AsTask());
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

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_source.DisposeAsync().AsTask(), _target.DisposeAsync().AsTask());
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
            ("roles/grant_privilege_v2", "{'roleName': 'public', 'privilege': 'ListAliases', 'dbName': '*', 'collectionName': '*'}"),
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
    public async Task Resume_rejects_collections_and_aliases_that_it_did_not_make()
    {
        await BackUpAsync();
        await _target.PostAsync("collections/create", "books", "'dimension': 2");
        await AssertRejectedAsync("books");
        await _target.PostAsync("entities/insert", "books", "'data': [{'id': 2, 'vector': [0, 1]}, {'id': 3, 'vector': [0, 1]}]");
        await AssertRejectedAsync("books");

        await _target.PostAsync("collections/rename", "books", "'newCollectionName': 'other'");
        foreach (var alias in new[] { "books", "library" })
        {
            await _target.PostAsync("aliases/create", "other", $"'aliasName': '{alias}'");
            await AssertRejectedAsync(alias);
            await _target.PostAsync("aliases/drop", "other", $"'aliasName': '{alias}'");
        }

        // An application recreates a restored collection with all its properties.
        var first = Directory.GetDirectories(Path.Combine(Backup, "collections")).MinBy(path => (path.Length, path))!;
        await RestoreAsync(Resume with { From = first, Resumes = false });
        var described = await _target.Grpc.DescribeCollectionAsync(new() { CollectionName = "books" });
        var origin = described.Properties.Single(p => p.Key == "minimilvus.restored_from");
        await _target.PostAsync("collections/drop", "books");
        await _target.PostAsync("collections/create", "books", "'dimension': 2");
        await _target.PostAsync("collections/alter_properties", "books", $"'properties': {{'{origin.Key}': '{origin.Value}'}}");
        await AssertRejectedAsync("books");

        async Task AssertRejectedAsync(string name)
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(Resume));
            Assert.Contains($"'{name}' already exists in database 'default', and is not known", error.Message);
            Assert.Equal("""["default"]""", await _target.TextAsync("databases/list", "{}"));
        }
    }

    [Fact]
    public async Task Resume_recognizes_a_finished_restore_but_not_that_of_another_backup()
    {
        await AddReaderAsync(_source, "ann");
        await BackUpAsync();
        await RestoreAsync(Resume);
        await _target.PostAsync("entities/delete", "books", "'filter': 'id == 2'");

        Assert.DoesNotContain("rows into", await RestoreAsync(Resume));
        Assert.Equal("3", await KeysAsync("default"));

        await InsertAsync("default", 4);
        Directory.Delete(Backup, recursive: true);
        await BackUpAsync();
        Assert.Contains("'books' already exists", (await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(Resume))).Message);
    }

    [Theory]
    [InlineData("users/create", "{'userName': 'bob', 'password': 'bob reads'}")]
    [InlineData("collections/create", "{'collectionName': 'salaries', 'dimension': 2}")]
    public async Task Server_in_use_keeps_the_access_of_its_users(string route, string body)
    {
        await AddReaderAsync(_source, "ann");
        await GrantAsync(_source, "public", "Query");
        await ChangeAsync(_source, "users/update_password", "{'userName': 'root', 'password': 'Milvus', 'newPassword': 'of the source'}");
        await ChangeAsync(
            _source, "databases/alter_properties", "{'dbName': 'default', 'properties': {'database.force.deny.reading': 'true'}}");
        await BackUpAsync();
        await ChangeAsync(_target, route, body);
        await GrantAsync(_target, "public", "Search");
        var grants = await _target.TextAsync("roles/describe", """{"roleName": "public"}""");

        var notes = await RestoreAsync(Resume with { Resumes = false });

        Assert.Equal(grants, await _target.TextAsync("roles/describe", """{"roleName": "public"}"""));
        await ChangeAsync(_target, "users/update_password", "{'userName': 'root', 'password': 'Milvus', 'newPassword': 'a third one'}");
        Assert.Equal("2,3", await KeysAsync("default"));
        Assert.Contains("Query", await _target.TextAsync("roles/describe", """{"roleName": "reader"}"""));
        Assert.All(["root keeps its password", "Query on default.* to public", "deny.reading=true"], text => Assert.Contains(text, notes));
    }

    [Fact]
    public async Task Role_of_the_same_name_is_rejected_also_when_the_restore_resumes()
    {
        await AddReaderAsync(_source, "ann");
        await AddReaderAsync(_target, "bob");
        await BackUpAsync();

        Assert.Contains("already has role 'reader'", (await Assert.ThrowsAsync<MiniMilvusException>(() => RestoreAsync(Resume))).Message);
        Assert.Equal("[]", await _target.TextAsync("collections/list", "{}"));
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

    [Fact]
    public async Task Damaged_footers_of_all_files_of_a_backup_cost_no_row()
    {
        await BackUpAsync();
        foreach (var file in Directory.GetFiles(Backup, "*", SearchOption.AllDirectories))
        {
            var bytes = await File.ReadAllBytesAsync(file);
            bytes[^1] ^= 1;
            await File.WriteAllBytesAsync(file, bytes);
        }

        Assert.Contains("note: all rows are intact", await RestoreAsync(Resume), StringComparison.Ordinal);
        Assert.Equal(("2,3", "5,6,7,9"), (await KeysAsync("default"), await KeysAsync("shop")));
    }

    [Fact]
    public async Task Lost_file_makes_the_backup_and_its_restore_incomplete()
    {
        await _source.PostAsync("collections/release", "books", "'dbName': 'shop'");
        await _source.PostAsync("entities/insert", "books", "'dbName': 'shop', 'data': [{'id': 20, 'vector': [1, 1], 'note': 'lost'}]");
        await _source.PostAsync("collections/flush", "books", "'dbName': 'shop'");
        await _source.PostAsync("collections/flush", "books");
        var id = (await _source.PostAsync("collections/describe", "books", "'dbName': 'shop'")).GetProperty("collectionID");
        await _source.Server.DisposeAsync();
        Directory.Delete(Path.Combine(_source.Folder, "objects", "segments", $"{id}"), recursive: true);
        foreach (var log in Directory.GetFiles(_source.Folder, "*.wal", SearchOption.AllDirectories))
        {
            // The backup would otherwise take the row from the log.
            var bytes = await File.ReadAllBytesAsync(log);
            if (bytes.AsSpan().IndexOf("lost"u8) is >= 0 and var at)
            {
                bytes[at] ^= 1;
                await File.WriteAllBytesAsync(log, bytes);
            }
        }

        using var output = new StringWriter();

        Assert.Equal(1, await BackupVerb.BackupAllAsync(new(TestHost.In(_source.Folder), output), Backup, default));

        Assert.Contains("INCOMPLETE collection 'books' of database 'shop': up to", output.ToString(), StringComparison.Ordinal);
        foreach (var request in new[] { Resume with { IsCheck = true }, new($"{Backup}/collections/{id}", "", null, null, true), Resume })
        {
            output.GetStringBuilder().Clear();
            Assert.Equal(1, await BackupVerb.RestoreAsync(request, output, TimeProvider.System, default));
            Assert.Contains("rows are missing", output.ToString(), StringComparison.Ordinal);
        }

        Assert.Equal("2,3", await KeysAsync("default"));
    }

    [Fact]
    public async Task Collection_that_an_earlier_release_left_out_is_a_gap()
    {
        await BackUpAsync();
        var store = await LocalObjectStore.OpenAsync(new RealDisk(Backup), "objects", default);
        var manifest = DeploymentManifest.Decode((await store.GetAsync(DeploymentManifest.Key, default)).Span) with
        {
            LeftOut = ["collection 'old' of database 'default', whose files are damaged; run doctor"],
        };
        await store.PutAsync(DeploymentManifest.Key, new(manifest.Encode()), PutCondition.Always, default);

        Assert.Equal(1, await BackupVerb.RestoreAsync(Resume with { IsCheck = true }, TextWriter.Null, TimeProvider.System, default));
    }

    [Theory]
    [InlineData("backup --to b")]
    [InlineData("backup books --all --to b")]
    [InlineData("backup --all --at 5 --to b")]
    [InlineData("restore --from b --shards 0")]
    public async Task Contradictory_options_are_rejected(string line) => Assert.Equal(
        2, await CommandLine.RunAsync([.. line.Split(' ').Select(word => word == "b" ? Backup : word), "--data", _source.Folder]));

    private static Task<JsonElement> ChangeAsync(RestServer server, string route, string body) =>
        server.GetAsync(route, body.Replace('\'', '"'));

    private static Task<JsonElement> GrantAsync(RestServer server, string role, string privilege) => ChangeAsync(server,
        "roles/grant_privilege_v2", $"{{'roleName': '{role}', 'privilege': '{privilege}', 'dbName': 'default', 'collectionName': '*'}}");

    private static async Task AddReaderAsync(RestServer server, string user)
    {
        await ChangeAsync(server, "users/create", $"{{'userName': '{user}', 'password': '{user} reads'}}");
        await ChangeAsync(server, "roles/create", "{'roleName': 'reader'}");
        await ChangeAsync(server, "users/grant_role", $"{{'userName': '{user}', 'roleName': 'reader'}}");
        await GrantAsync(server, "reader", "Query");
    }

    private static async Task<string> RestoreAsync(RestoreRequest request)
    {
        using var output = new StringWriter();
        Assert.Equal(0, await BackupVerb.RestoreAsync(request, output, TimeProvider.System, default));
        return output.ToString();
    }

    private async Task<string> BackUpAsync()
    {
        using var output = new StringWriter();
        Assert.Equal(0, await BackupVerb.BackupAllAsync(new(TestHost.In(_source.Folder), output), Backup, default));
        return output.ToString();
    }

    private Task<JsonElement> InsertAsync(string database, params int[] keys) => _source.PostAsync("entities/insert", "books",
        $"'dbName': '{database}', 'data': [{string.Join(',', keys.Select(key => $"{{'id': {key}, 'vector': [{key}, 1]}}"))}]");

    private async Task<string> KeysAsync(string database) => string.Join(',',
        (await _target.PostAsync("entities/query", "library", $"'dbName': '{database}', 'filter': 'id > 0', 'limit': 16000, "
            + "'consistencyLevel': 'Strong'")).EnumerateArray().Select(row => row.GetProperty("id").GetInt64()).Order());
}
