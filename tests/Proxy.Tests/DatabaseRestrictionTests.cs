using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>The properties database.force.deny.*.</summary>
public sealed class DatabaseRestrictionTests
{
    private const int Denied = 9;

    [Theory]
    [InlineData("writing", "True", "Insert Upsert Delete Import TruncateCollection", "Query CreateCollection")]
    [InlineData("reading", "1", "Search HybridSearch Query", "Insert DescribeCollection")]
    [InlineData("collectionDDL", "true", "CreateCollection DropCollection RenameCollection LoadCollection", "CreatePartition")]
    [InlineData("reading", "true", "CreateSnapshot RestoreSnapshot", "DropSnapshot")]
    [InlineData("writing", "true", "RestoreSnapshot", "CreateSnapshot")]
    [InlineData("collectionDDL", "true", "CreateSnapshot DropSnapshot PinSnapshotData RestoreSnapshot", "ListSnapshots")]
    [InlineData("partitionDDL", "true", "CreatePartition DropPartition LoadPartitions ReleasePartitions", "CreateIndex")]
    [InlineData("index", "true", "CreateIndex DropIndex", "DescribeIndex")]
    [InlineData("flush", "true", "Flush FlushAll CreateSnapshot", "ManualCompaction")]
    [InlineData("compaction", "true", "ManualCompaction", "Flush")]
    [InlineData("ddl", "true", "DropCollection DropPartition DropIndex Flush ManualCompaction", "Insert Search AlterDatabase")]
    public async Task Property_denies_its_RPCs_in_its_database_until_it_is_false(string name, string value, string denied, string others)
    {
        await using var world = new Harness();
        var property = Pair($"database.force.deny.{name}", value);
        Ok(await world.Service.CreateDatabase(new CreateDatabaseRequest { DbName = "a", Properties = { property } }, world.Call()));
        Assert.Equal(denied, await DeniedAsync(world, "a", $"{denied} {others}"));
        Assert.Empty(await DeniedAsync(world, "default", denied));
        property.Value = "false";
        Ok(await world.Service.AlterDatabase(new AlterDatabaseRequest { DbName = "a", Properties = { property } }, world.Call()));
        Assert.Empty(await DeniedAsync(world, "a", denied));
    }

    [Theory]
    [InlineData("reading", true, false)]
    [InlineData("writing", false, true)]
    [InlineData("ddl", true, true)]
    public async Task Restore_and_move_read_their_source_and_write_their_target(string name, bool deniesSource, bool deniesTarget)
    {
        await using var world = new Harness();
        var property = Pair($"database.force.deny.{name}", "true");
        Ok(await world.Service.CreateDatabase(new CreateDatabaseRequest { DbName = "a", Properties = { property } }, world.Call()));
        foreach (var (source, target, isDenied) in new[] { ("a", "default", deniesSource), ("default", "a", deniesTarget) })
        {
            var restored = await world.Service.RestoreSnapshot(new() { DbName = source, TargetDbName = target }, world.Call());
            var moved = await world.Service.RenameCollection(new() { DbName = source, NewDBName = target }, world.Call());
            Assert.Equal((isDenied, isDenied), (restored.Status.Code == Denied, moved.Code == Denied));
        }
    }

    [Fact]
    public async Task Move_obeys_the_collection_limit_of_its_target()
    {
        await using var world = new Harness();
        var limit = Pair("database.max.collections", "0");
        Ok(await world.Service.CreateDatabase(new() { DbName = "a", Properties = { limit } }, world.Call()));
        Ok(await world.Service.CreateCollection(Create("c"), world.Call()));
        var moved = await world.Service.RenameCollection(new() { OldName = "c", NewName = "c", NewDBName = "a" }, world.Call());
        Assert.Contains("limit=0", moved.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Compaction_by_id_is_denied_by_the_database_of_the_collection()
    {
        await using var world = new Harness();
        var create = new CreateDatabaseRequest { DbName = "a", Properties = { Pair("database.force.deny.compaction", "true") } };
        Ok(await world.Service.CreateDatabase(create, world.Call()));
        Ok(await world.Service.CreateCollection(Create("c"), world.Call("a")));
        var compact = new ManualCompactionRequest { CollectionID = world.Catalog.Current.FindCollection("a", "c")!.Id.Value };
        Refused((await world.Service.ManualCompaction(compact, world.Call())).Status, Denied, ErrorCode.ForceDeny, "database 'a'");
    }

    [Fact]
    public async Task Value_that_is_not_a_Boolean_is_rejected()
    {
        await using var world = new Harness();
        var property = Pair("database.force.deny.writing", "yes");
        Refused(await world.Service.CreateDatabase(new() { DbName = "a", Properties = { property } }, world.Call()),
            1100, ErrorCode.IllegalArgument, "found 'yes'");
        Refused(await world.Service.AlterDatabase(new() { Properties = { property } }, world.Call()),
            1100, ErrorCode.IllegalArgument, "found 'yes'");
    }

    [Fact]
    public void Every_restricted_RPC_exists() =>
        Assert.All(DatabaseRestrictions.ByRpc, rpc => Assert.NotNull(MilvusService.Descriptor.FindMethodByName(rpc.Key)));

    private static async Task<string> DeniedAsync(Harness world, string database, string rpcs)
    {
        var denied = new List<string>();
        foreach (var rpc in rpcs.Split(' '))
        {
            var request = MilvusService.Descriptor.FindMethodByName(rpc).InputType.Parser.ParseFrom(ByteString.Empty);
            var call = (Task)typeof(MilvusGrpcService).GetMethod(rpc)!.Invoke(world.Service, [request, world.Call(database)])!;
            await call;
            var response = (IMessage)call.GetType().GetProperty("Result")!.GetValue(call)!;
            var status = response as Status ?? (Status)response.Descriptor.FindFieldByName("status").Accessor.GetValue(response);
            denied.AddRange(status.Code == Denied ? [rpc] : []);
        }

        return string.Join(' ', denied);
    }
}
