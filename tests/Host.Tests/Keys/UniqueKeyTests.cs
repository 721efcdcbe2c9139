using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Maintenance.Commands;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S17 and S18. A restart makes the owner of the log forget which keys exist, so many tests run on both sides of one.</summary>
[Trait("Speed", "Slow")]
public sealed class UniqueKeyTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Theory]
    [InlineData("Int64", false)]
    [InlineData("VarChar", false)]
    [InlineData("VarChar", true)]
    public async Task Insert_replaces_the_row_of_its_key_and_is_streamed_as_an_insert(string keyType, bool restarts)
    {
        var rows = await new KeyedCollection(server, $"again_{keyType}_{restarts}") { KeyType = keyType, Shards = 1 }.CreateAsync();
        AssertOk(await rows.InsertAsync("1:a:1 2:a:1"));
        await server.CompactAsync(rows.Name);
        await RestartIfAsync(restarts);
        using var stream = await server.FollowAsync(rows.Name);
        AssertOk(await rows.InsertAsync("2:a:2 3:a:2"));
        AssertOk(await rows.InsertAsync("3:a:3"));
        AssertRejected("row 2: expected each primary key ('id') once, found 1 twice", await rows.InsertAsync("1:a:4 4:a:4 1:a:5"));
        Assert.Equal("1:a:1 2:a:2 3:a:3", await rows.RowsAsync());
        Assert.Equal(["insert 2=2", "insert 3=2", "insert 3=3"], EventReader.Lines(await stream.UntilAsync(await server.NowAsync())));
        await server.CompactAsync(rows.Name);
        await RestartIfAsync(restarts);
        Assert.Equal("1:a:1 2:a:2 3:a:3", await rows.RowsAsync());
    }

    [Fact]
    public async Task Insert_into_a_fork_replaces_an_inherited_row()
    {
        var source = await new KeyedCollection(server, "source").CreateAsync();
        AssertOk(await source.InsertAsync("1:a:1 2:a:1"));
        await server.ForkAsync(source.Name, "fork");
        var fork = new KeyedCollection(server, "fork");
        AssertOk(await fork.InsertAsync("1:a:2"));
        Assert.Contains("key 2 already has a row", await fork.ImportAsync("", "2:a:3"));
        Assert.Equal(("1:a:1 2:a:1", "1:a:2 2:a:1"), (await source.RowsAsync(), await fork.RowsAsync()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Write_without_a_partition_is_rejected_whole_if_another_partition_has_a_key(bool restarts)
    {
        var rows = await new KeyedCollection(server, $"unnamed_{restarts}").CreateAsync(loads: true, "p", "q");
        AssertOk(await rows.InsertAsync("1:a:1", "q"));
        AssertOk(await rows.AskAsync("partitions/release", new { partitionNames = new List<string> { "q" } }));
        await RestartIfAsync(restarts);
        AssertRejected("key 1 has a row in another partition", await rows.InsertAsync("1:a:2 2:a:2 3:a:2 4:a:2"));
        AssertRejected("key 1 has a row in another partition", await rows.UpsertAsync("1:a:2 2:a:2 3:a:2 4:a:2"));
        AssertRejected("key 1 has a row in another partition", await rows.ReplaceAsync("a", "1:a:2"));
        AssertOk(await rows.AskAsync("collections/release", new { }));
        AssertRejected("key 1 has a row in another partition", await rows.UpsertAsync("1:a:2"));
        Assert.Contains("has a row in another partition", await rows.ImportAsync("", "1:a:2"));
        await rows.LoadAsync();
        Assert.Equal("", await rows.RowsAsync("_default"));

        AssertOk(await rows.InsertAsync("5:a:3"));
        AssertOk(await rows.InsertAsync("1:a:3", "_default"));
        Assert.Null(await rows.ImportAsync("p", "1:a:4"));
        await rows.LoadAsync();
        Assert.Equal("1:a:3 5:a:3", await rows.RowsAsync("_default"));
        Assert.Equal(("1:a:4", "1:a:1"), (await rows.RowsAsync("p"), await rows.RowsAsync("q")));
    }

    [Theory]
    [InlineData("Int64", true, false)]
    [InlineData("VarChar", true, true)]
    [InlineData("VarChar", false, false)]
    [InlineData("Int64", false, true)]
    public async Task Insert_replaces_the_rows_of_its_own_tenant_only(string keyType, bool isLoaded, bool restarts)
    {
        var rows = await new KeyedCollection(server, $"tenants_{isLoaded}_{restarts}") { KeyType = keyType, HasTenants = true }
            .CreateAsync(isLoaded);
        AssertOk(await rows.InsertAsync("1:first:1 2:first:1 6:first:1"));
        AssertOk(await rows.DeleteAsync(keyType == "Int64" ? "id == 6" : "id == '6'"));
        await RestartIfAsync(restarts);
        var rejection = await rows.InsertAsync("3:second:2 4:second:2 5:second:2 1:second:2");
        AssertRejected("key 1 belongs to a row whose 'owner' is not 'second'", rejection);
        Assert.DoesNotContain("first", rejection.GetRawText(), StringComparison.Ordinal);
        AssertOk(await rows.InsertAsync("2:first:3 6:second:3 7:second:3"));
        await rows.LoadAsync();
        Assert.Equal("1:first:1 2:first:3 6:second:3 7:second:3", await rows.RowsAsync());
    }

    [Fact]
    public async Task Delete_by_filter_spares_the_row_of_a_key_in_another_partition()
    {
        var rows = await new KeyedCollection(server, "versions").CreateAsync(loads: true, "p", "q");
        AssertOk(await rows.InsertAsync("1:a:1 2:a:1 3:a:2 4:a:1", "p"));
        Assert.Null(await rows.ImportAsync("q", "2:a:2 3:a:1 4:a:1"));
        var deleted = await rows.DeleteAsync("v == 1");
        Assert.Equal(5, deleted.GetProperty("data").GetProperty("deleteCount").GetInt32());
        await server.CompactAsync(rows.Name);
        Assert.Equal(("3:a:2", "2:a:2"), (await rows.RowsAsync("p"), await rows.RowsAsync("q")));
    }

    [Fact]
    public async Task Delete_by_filter_is_rejected_if_it_selects_some_of_the_stored_rows_of_a_key()
    {
        var rows = await new KeyedCollection(server, "mixed") { HasTenants = true }.CreateAsync();
        await rows.AddDuplicatesAsync("1:first:1 1:second:1 2:second:1 3:second:1 3:second:2");
        AssertRejected("key 1 has several rows in partition '_default'", await rows.DeleteAsync("owner == 'second'"));
        AssertRejected("key 1 has several rows", await rows.ReplaceAsync("second", "2:second:5"));
        AssertRejected("key 1 belongs to a row", await rows.InsertAsync("1:second:2"));
        Assert.Equal(5, await rows.CountAsync());
        AssertOk(await rows.DeleteAsync("id == 1"));
        AssertOk(await rows.UpsertAsync("1:first:1"));
        AssertOk(await rows.DeleteAsync("owner == 'second'"));
        Assert.Equal("1:first:1", await rows.RowsAsync());
    }

    [Fact]
    public async Task Stored_duplicates_are_counted_backed_up_and_restored_until_their_key_is_written()
    {
        var rows = await new KeyedCollection(server, "legacy") { KeyType = "VarChar" }.CreateAsync(loads: true, "p");
        await rows.AddDuplicatesAsync("1:a:1 1:a:2 2:a:1");
        await server.CompactAsync(rows.Name);
        await rows.AddDuplicatesAsync("1:a:3 2:a:2 3:a:1");
        AssertOk(await rows.InsertAsync("3:a:1", "p"));
        Assert.Contains("DUPLICATES collection 'legacy' in database 'default': 3 rows", await VerifyAsync(), StringComparison.Ordinal);

        var snapshot = await server.ReadAsync(new() { CollectionName = rows.Name, Snapshot = true });
        Assert.Equal(7, snapshot.Sum(change => change.RowCount));
        Assert.All(snapshot, change => Assert.Distinct(EventReader.Lines([change]).Select(line => line.Split('=')[0])));

        var backup = new TemporaryFolder();
        Assert.Equal(0, await BackupVerb.BackupAsync(new(new HostOptions { DataFolder = server.Folder }, TextWriter.Null),
            new BackupRequest("default", rows.Name, backup.Path, null), default));
        var request = new RestoreRequest(backup.Path, $"{server.Server.GrpcAddress}", null, "restored", IsCheck: false);
        Assert.Equal(0, await BackupVerb.RestoreAsync(request, TextWriter.Null, TimeProvider.System, default));
        backup.Delete();
        foreach (var copy in new[] { rows, new KeyedCollection(server, "restored") { KeyType = "VarChar" } })
        {
            Assert.Equal(7, await copy.CountAsync());
            AssertOk(await copy.InsertAsync("1:a:4"));
            AssertOk(await copy.UpsertAsync("2:a:4"));
            Assert.Equal("1:a:4 2:a:4 3:a:1", await copy.RowsAsync("_default"));
        }

        Assert.DoesNotContain("'legacy'", await VerifyAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Int64")]
    [InlineData("VarChar")]
    public async Task Import_fails_whole_and_names_a_key_that_would_get_a_second_row(string keyType)
    {
        var rows = await new KeyedCollection(server, $"imported_{keyType}") { KeyType = keyType }.CreateAsync(loads: false);
        AssertOk(await rows.InsertAsync("1:a:1 2:a:1"));
        Assert.Matches("key 2 already has a row.*`minimilvus import`", await rows.ImportAsync("", "3:a:2 2:a:2"));
        Assert.Contains("found 6 twice", await rows.ImportAsync("", "6:a:2 3:a:2 6:a:2"));
        Assert.Contains("key 4 already has a row", await rows.ImportAsync("", "3:a:2 4:a:2", "5:a:2 4:a:2"));
        AssertOk(await rows.DeleteAsync(keyType == "Int64" ? "id == 2" : "id == '2'"));
        Assert.Null(await rows.ImportAsync("", "3:a:3 2:a:3"));
        Assert.Contains("already has a row", await rows.ImportAsync("", "3:a:3 2:a:3"));
        AssertOk(await rows.InsertAsync("3:a:4"));
        await rows.LoadAsync();
        Assert.Equal("1:a:1 2:a:3 3:a:4", await rows.RowsAsync());
    }

    [Fact]
    public async Task Insert_during_an_import_replaces_the_imported_row()
    {
        await server.CreateAsync("during");
        var rows = new KeyedCollection(server, "during");
        await server.ImportAsync("during", 2, [1, 2], meanwhile: () => server.WriteAsync("insert", "during", 3, [1]));
        Assert.Equal(2, await rows.CountAsync());
    }

    private async Task RestartIfAsync(bool restarts)
    {
        if (restarts)
        {
            server.Configure = options => options with { StreamingNode = new() { TailBufferBytes = 1 } };
            await server.RestartAsync();
        }
    }

    private async Task<string> VerifyAsync()
    {
        using var output = new StringWriter();
        Assert.Equal(0, await VerifyVerb.RunAsync(new(new HostOptions { DataFolder = server.Folder }, output), againstLog: true, default));
        return output.ToString();
    }
}
