using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MsgBase = MiniMilvus.Contracts.Wire.Common.MsgBase;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Host.Tests;

/// <summary>Snapshots and forks through the gRPC API of a whole server.</summary>
public sealed class SnapshotServerTests(RestServer server) : IClassFixture<RestServer>
{
    private MilvusService.MilvusServiceClient Grpc => server.Grpc;

    [Fact]
    public async Task Snapshot_of_unflushed_rows_is_described_pinned_restored_and_dropped()
    {
        await CreateAsync("calls", 1, 2);
        Ok(await Grpc.CreateSnapshotAsync(new() { CollectionName = "calls", Name = "s", Description = "first" }));
        await InsertAsync("calls", 3);
        Assert.Equal(["s"], (await Grpc.ListSnapshotsAsync(new() { CollectionName = "calls" })).Snapshots);
        var described = await Grpc.DescribeSnapshotAsync(new() { CollectionName = "calls", Name = "s" });
        Assert.Equal(("first", "_default"), (described.Description, Assert.Single(described.PartitionNames)));

        await server.GetAsync("databases/create", """{"dbName": "other"}""");
        var job = await Grpc.RestoreSnapshotAsync(
            new() { CollectionName = "calls", Name = "s", TargetDbName = "other", TargetCollectionName = "restored" });
        var info = (await Grpc.GetRestoreSnapshotStateAsync(new() { JobId = job.JobId })).Info;
        Assert.Equal(("s", "other", "restored", 100), (info.SnapshotName, info.DbName, info.CollectionName, info.Progress));
        Assert.Equal([info], (await Grpc.ListRestoreSnapshotJobsAsync(new() { DbName = "other" })).Jobs);
        Ok(await Grpc.RenameCollectionAsync(new() { DbName = "other", OldName = "restored", NewDBName = "default", NewName = "moved" }));
        Assert.Equal("1 2", await KeysAsync("moved"));

        var pin = await Grpc.PinSnapshotDataAsync(new() { CollectionName = "calls", Name = "s" });
        Assert.Equal(2601, (await Grpc.DropSnapshotAsync(new() { CollectionName = "calls", Name = "s" })).Code);
        Ok(await Grpc.UnpinSnapshotDataAsync(new() { PinId = pin.PinId }));
        Ok(await Grpc.DropSnapshotAsync(new() { CollectionName = "calls", Name = "s" }));
        Assert.Equal(2600, (await Grpc.DescribeSnapshotAsync(new() { CollectionName = "calls", Name = "s" })).Status.Code);
    }

    /// <summary>F1: the shared files also contain the later insert and delete.</summary>
    [Fact]
    public async Task Fork_before_a_delete_outlives_its_source_and_is_verified_and_backed_up()
    {
        await CreateAsync("undo", 1, 2, 3);
        await DeleteAsync("undo", 1);
        var mistake = await DeleteAsync("undo", 2);
        await InsertAsync("undo", 4);
        Ok(await ForkAsync("undo", "undone", $"{mistake - 1}"));
        await InsertAsync("undone", 5);
        Assert.Equal("2 3 5", await KeysAsync("undone"));
        Assert.Equal("3 4", await KeysAsync("undo"));
        await PostAsync("collections/drop", "undo");

        var (options, folder) = (new HostOptions { DataFolder = server.Folder }, new TemporaryFolder());
        using var output = new StringWriter();
        Assert.True(await VerifyVerb.RunAsync(new(options, output), againstLog: true, default) == 0, output.ToString());
        Assert.Contains("inherited by forks", output.ToString());
        var backup = new BackupRequest("default", "undone", folder.Path, null);
        await BackupVerb.BackupAsync(new(options, output), backup, default);
        var restore = new RestoreRequest(folder.Path, server.Http.BaseAddress!.Authority, null, "from_backup", IsCheck: false);
        await BackupVerb.RestoreAsync(restore, output, TimeProvider.System, default);
        folder.Delete();
        Assert.Equal("2 3 5", await KeysAsync("from_backup"));
    }

    /// <summary>F6: the fork's own log does not have the deletes. Whether the source's still does depends on truncation.</summary>
    [Fact]
    public async Task Fork_whose_inherited_delete_file_is_lost_never_serves_the_deleted_row()
    {
        await CreateAsync("lossy", 1, 2);
        await DeleteAsync("lossy", 1);
        Ok(await ForkAsync("lossy", "damaged", "now"));
        var id = (await Grpc.DescribeCollectionAsync(new() { CollectionName = "lossy" })).CollectionID;
        File.Delete(Assert.Single(Directory.GetFiles($"{server.Folder}/objects/deletes/{id}", "*.del", SearchOption.AllDirectories)));
        Assert.Matches("^2$|is damaged", await KeysAsync("damaged", orError: "is damaged"));
        await PostAsync("collections/drop", "damaged");
        await PostAsync("collections/drop", "lossy");
    }

    [Fact]
    public async Task Keys_generated_in_a_fork_differ_from_inherited_ones()
    {
        const string Rows = """, "data": [{"vector": [1, 0]}, {"vector": [0, 1]}]""";
        await PostAsync("collections/create", "generated", """, "dimension": 2, "autoID": true""");
        await PostAsync("entities/insert", "generated", Rows);
        Ok(await ForkAsync("generated", "generating", "now"));
        await PostAsync("entities/insert", "generating", Rows);
        Assert.Equal(4, (await KeysAsync("generating")).Split(' ').Distinct().Count());
    }

    [Theory]
    [InlineData("yesterday", "expected now, a timestamp")]
    [InlineData("1969-01-01T00:00:00Z", "retention period")]
    [InlineData("9999-01-01T00:00:00+02:00", "up to now")]
    [InlineData("18446744073709551615", "up to now")]
    public async Task Bad_time_is_rejected(string time, string reason)
    {
        await PostAsync("collections/create", "timed", """, "dimension": 2""");
        var status = await ForkAsync("timed", "never", time);
        Assert.True(status.Code == 1100 && status.Reason.Contains(reason, StringComparison.Ordinal), status.ToString());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Restore_needs_its_privilege_on_source_and_target_and_grants_no_access_to_the_rows()
    {
        await using var secured = await SecuredServer.StartAsync();
        await secured.RootAsync("collections/create", new { collectionName = "secret", dimension = 2 });
        await secured.RootAsync("users/create", new { userName = "user", password = "password" });
        await secured.RootAsync("roles/create", new { roleName = "role" });
        await secured.RootAsync("users/grant_role", new { userName = "user", roleName = "role" });
        using var channel = GrpcChannel.ForAddress(secured.Address, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        var client = new MilvusService.MilvusServiceClient(channel);

        await GrantAsync("RestoreSnapshot", "mine");
        await DeniedAsync("mine");
        await GrantAsync("RestoreSnapshot", "secret");
        await DeniedAsync("elsewhere");
        await GrantAsync("CollectionAdmin", "readable");
        await DeniedAsync("readable");
        Ok((await RestoreAsync("mine")).Status);

        Task GrantAsync(string privilege, string collectionName) =>
            secured.RootAsync("roles/grant_privilege_v2", new { roleName = "role", privilege, collectionName, dbName = "default" });

        async Task<RestoreSnapshotResponse> RestoreAsync(string target) =>
            await client.RestoreSnapshotAsync(Fork("secret", target, "now"), new Metadata { { "authorization", "Bearer user:password" } });

        async Task DeniedAsync(string target) =>
            Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => RestoreAsync(target))).StatusCode);
    }

    private static void Ok(Status status) => Assert.True(status.Code == 0, status.Reason);

    private static RestoreSnapshotRequest Fork(string source, string target, string at) =>
        new() { CollectionName = source, TargetCollectionName = target, Base = new MsgBase { Properties = { ["minimilvus.at"] = at } } };

    private async Task<Status> ForkAsync(string source, string target, string at) =>
        (await Grpc.RestoreSnapshotAsync(Fork(source, target, at))).Status;

    private async Task CreateAsync(string name, params long[] keys)
    {
        await PostAsync("collections/create", name, """, "dimension": 2""");
        await PostAsync("collections/alter_properties", name, """, "properties": {"minimilvus.retention.seconds": "3600"}""");
        await InsertAsync(name, keys);
    }

    private Task<JsonElement> InsertAsync(string name, params long[] keys) => PostAsync(
        "entities/insert", name, $""", "data": [{string.Join(',', keys.Select(key => $$"""{"id": {{key}}, "vector": [1, 0]}"""))}]""");

    private async Task<ulong> DeleteAsync(string name, long key) =>
        (await Grpc.DeleteAsync(new() { CollectionName = name, Expr = $"id in [{key}]" })).Timestamp;

    /// <summary>Loads the collection and returns its keys, or an error that contains the given text.</summary>
    private async Task<string> KeysAsync(string name, string? orError = null)
    {
        Ok(await Grpc.LoadCollectionAsync(new() { CollectionName = name }));
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (true)
        {
            var answer = await Grpc.QueryAsync(new() { CollectionName = name, Expr = "id > 0", OutputFields = { "id" } });
            if (answer.Status.Code == 0)
            {
                return string.Join(' ', answer.FieldsData.Single().Scalars.LongData.Data.Order());
            }

            if (orError is not null && answer.Status.Reason.Contains(orError, StringComparison.Ordinal))
            {
                return answer.Status.Reason;
            }

            await Task.Delay(20, limit.Token);
        }
    }

    private Task<JsonElement> PostAsync(string route, string name, string members = "") =>
        server.GetAsync(route, $$"""{"collectionName": "{{name}}"{{members}}}""");
}
