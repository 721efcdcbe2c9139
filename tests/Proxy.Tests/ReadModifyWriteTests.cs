using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using static MiniMilvus.Proxy.Tests.Wire;
using Operation = MiniMilvus.Contracts.Wire.Schema.FieldPartialUpdateOp.Types.OpType;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Array operations, generated keys, and the proxy's part of S13.</summary>
public sealed class ReadModifyWriteTests
{
    [Theory]
    [InlineData(Operation.ArrayAppend, "1 2 1 1|3|4|7")]
    [InlineData(Operation.ArrayRemove, "2||4|")]
    public async Task Array_operation_applies_to_stored_null_and_missing_arrays(Operation operation, string expected)
    {
        await using var world = await StartAsync();
        await InsertAsync(world, [1, 2, 1], null, [4]);
        var request = Change(operation, [1], [3], null, [7]);
        request.FieldsData.Add(Vectors("vector", 2, new float[8]));
        Ok((await world.Service.Upsert(request, world.Call())).Status);
        Assert.Equal(expected, await ArraysAsync(world));
    }

    [Fact]
    public async Task Append_beyond_max_capacity_is_rejected_and_nothing_is_written()
    {
        await using var world = await StartAsync();
        await InsertAsync(world, [1], [1, 2, 3]);
        var answer = await world.Service.Upsert(Change(Operation.ArrayAppend, [2], [4, 5]), world.Call());
        Refused(answer.Status, 1100, ErrorCode.IllegalArgument, "'list', row 1", "at most 4", "found 5");
        Assert.Equal("1|1 2 3", await ArraysAsync(world));
    }

    [Theory]
    [InlineData("id", 1, "found type Int64")]
    [InlineData("other", 1, "no such field")]
    [InlineData("list", 0, "'list' twice")]
    [InlineData("vector", 9, "found 9")]
    public async Task Invalid_field_operation_is_rejected(string field, int operation, string message)
    {
        await using var world = await StartAsync();
        var request = Change(Operation.ArrayAppend, [[1]]);
        request.FieldOps.Add(new FieldPartialUpdateOp { FieldName = field, Op = (Operation)operation });
        Refused((await world.Service.Upsert(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "field_ops", message);
    }

    [Fact]
    public async Task Existing_row_keeps_its_generated_key_and_a_new_row_gets_one()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2, fields: [Int64Key(autoId: true), Vector()]));
        var key = (await world.Service.Insert(InsertOf("c", 1, Vectors("vector", 2, 1, 0)), world.Call())).IDs.IntId.Data[0];
        var request = UpsertOf("c", 2, Longs("id", -5, key), Vectors("vector", 2, 2, 0, 3, 0));
        request.PartialUpdate = true;
        var keys = (await world.Service.Upsert(request, world.Call())).IDs.IntId.Data;
        Assert.True(keys[0] > key && keys[1] == key, string.Join(", ", keys));
        var found = (await world.Service.Query(QueryOf("c", "id != 0", "*"), world.Call())).FieldsData;
        Assert.Equal([key, keys[0]], found[0].Scalars.LongData.Data);
        Assert.Equal([3, 0, 2, 0], found[1].Vectors.FloatVector.Data);
    }

    [Fact]
    public async Task Only_the_shard_that_reports_a_conflict_is_written_again()
    {
        await using var world = await StartAsync(shards: 2);
        await InsertAsync(world, [], [], [], []);
        world.Log.HasChanged = OnSecondShard(world, times: 3);
        var answer = await world.Service.Upsert(Change(Operation.ArrayAppend, [1], [2], [3], [4]), world.Call());
        Assert.Equal([1, 2, 3, 4], answer.IDs.IntId.Data);
        Assert.Equal(4, world.Node.Retrieves.Count);
        Assert.Equal(world.Node.Retrieves[^1].Point.Timestamp, world.Log.Conditions[^1].ReadAt);
        Assert.Equal("1|2|3|4", await ArraysAsync(world));
    }

    [Fact]
    public async Task Endless_conflicts_end_in_an_error_that_is_retriable_only_if_nothing_was_written()
    {
        await using var world = await StartAsync(shards: 2);
        await InsertAsync(world, [], [], [], []);
        var request = Change(Operation.ArrayAppend, [1], [2], [3], [4]);
        world.Log.HasChanged = _ => true;
        var status = (await world.Service.Upsert(request, world.Call())).Status;
        Refused(status, 8, ErrorCode.RateLimit, "100 attempts");
        Assert.True(status.Retriable);

        world.Log.HasChanged = OnSecondShard(world, int.MaxValue);
        status = (await world.Service.Upsert(request, world.Call())).Status;
        Refused(status, 10001, ErrorCode.UnexpectedError, "partly applied");
        Assert.False(status.Retriable);
    }

    [Fact]
    public async Task Append_with_an_unknown_outcome_is_not_planned_again()
    {
        await using var world = await StartAsync();
        await InsertAsync(world, [[1]]);
        world.Log.Fate = _ => MiniMilvusException.OutcomeUnknown("no reply");
        Assert.Equal(10001, (await world.Service.Upsert(Change(Operation.ArrayAppend, [[2]]), world.Call())).Status.Code);
        Assert.Single(world.Node.Retrieves);
    }

    [Fact]
    public async Task Rows_that_were_read_before_a_truncation_do_not_come_back()
    {
        await using var world = await StartAsync(shards: 2);
        await InsertAsync(world, [9], [9], [9], [9]);
        var (isDropped, truncation) = (OnSecondShard(world, times: 1), Task.CompletedTask);
        world.Log.Fate = channel =>
        {
            if (!isDropped(channel))
            {
                return null;
            }

            truncation = world.Coordinator.ExecuteAsync(new TruncateCollection("default", "c"), default).AsTask();
            return MiniMilvusException.NotFound(ErrorReason.PartitionNotFound, "dropped");
        };
        var request = Change(Operation.ArrayAppend, [1], [2], [3], [4]);
        request.FieldsData.Add(Vectors("vector", 2, new float[8]));
        Ok((await world.Service.Upsert(request, world.Call())).Status);
        await truncation;
        Assert.Equal("1|2|3|4", await ArraysAsync(world));
    }

    [Fact]
    public async Task Delete_by_expression_matches_again_after_a_conflict_and_counts_each_row_once()
    {
        await using var world = await StartAsync(shards: 2);
        await InsertAsync(world, [], [], [], []);
        world.Log.HasChanged = OnSecondShard(world, times: 2);
        Assert.Equal(4, (await world.Service.Delete(new DeleteRequest { CollectionName = "c", Expr = "id > 0" }, world.Call())).DeleteCnt);
        Assert.Equal(3, world.Node.Retrieves.Count(read => read.PageBytes == 0));
        Assert.Equal([true, true, false], world.Log.Turns.Select(turn => turn.Duration > TimeSpan.Zero));
        Assert.Equal("", await ArraysAsync(world));
    }

    [Fact]
    public async Task Writes_of_one_proxy_wait_for_a_partial_upsert_of_the_same_row_only()
    {
        await using var world = await StartAsync();
        await InsertAsync(world, [1], [1]);
        var (reading, answer) = (new TaskCompletionSource(), new TaskCompletionSource());
        world.Node.BeforeAnswer = _ => reading.TrySetResult() ? answer.Task : Task.CompletedTask;
        var first = world.Service.Upsert(Change(Operation.ArrayAppend, [[2]]), world.Call());
        await reading.Task;
        Task<MutationResult>[] waiting =
        [
            world.Service.Upsert(UpsertOf("c", 1, Longs("id", 1), Vectors("vector", 2, 0, 0)), world.Call()),
            world.Service.Delete(new DeleteRequest { CollectionName = "c", Expr = "id in [1]" }, world.Call()),
        ];
        Ok((await world.Service.Delete(new DeleteRequest { CollectionName = "c", Expr = "id in [2]" }, world.Call())).Status);
        Assert.DoesNotContain(waiting, write => write.IsCompleted);
        answer.SetResult();
        var tick = (await first).Timestamp;
        Assert.All(await Task.WhenAll(waiting), later => Assert.True(later.Timestamp > tick));
    }

    private static Func<Core.VChannel, bool> OnSecondShard(Harness world, int times)
    {
        var second = world.Log.Appends.Select(a => a.Channel).Distinct().ElementAt(1);
        return channel => channel == second && times-- > 0;
    }

    private static async Task<Harness> StartAsync(int shards = 1)
    {
        var world = new Harness();
        var list = Scalar("list", DataType.Array, nullable: true);
        list.ElementType = DataType.Int64;
        list.TypeParams.Add(Pair("max_capacity", "4"));
        await world.LoadedAsync(Create("c", shards, fields: [Int64Key(), Vector(), list]));
        return world;
    }

    private static async Task InsertAsync(Harness world, params long[]?[] arrays) => Ok((await world.Service.Insert(
        InsertOf("c", arrays.Length, [.. Columns(arrays), Vectors("vector", 2, new float[2 * arrays.Length])]), world.Call())).Status);

    private static UpsertRequest Change(Operation operation, params long[]?[] arrays)
    {
        var request = UpsertOf("c", arrays.Length, Columns(arrays));
        request.FieldOps.Add(new FieldPartialUpdateOp { FieldName = "list", Op = operation });
        return request;
    }

    /// <summary>Keys from 1 on.</summary>
    private static FieldData[] Columns(long[]?[] arrays)
    {
        var values = arrays.OfType<long[]>().Select(array => new ScalarField { LongData = new LongArray { Data = { array } } });
        var list = new FieldData { Type = DataType.Array, FieldName = "list", Scalars = new() { ArrayData = new() { Data = { values } } } };
        return [Longs("id", [.. arrays.Select((_, i) => i + 1L)]), list.WithValid([.. arrays.Select(array => array is not null)])];
    }

    private static async Task<string> ArraysAsync(Harness world) => string.Join('|',
        (await world.Service.Query(QueryOf("c", "id > 0", "list"), world.Call())).FieldsData[0].Scalars.ArrayData.Data
            .Select(array => string.Join(' ', array.LongData.Data)));
}
