using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Proxy.Writes;
using static MiniMilvus.Proxy.Tests.Wire;
using Operation = MiniMilvus.Contracts.Wire.Schema.FieldPartialUpdateOp.Types.OpType;

namespace MiniMilvus.Proxy.Tests;

/// <summary>The proxy's part of S14.</summary>
public sealed class IdempotencyTests : IAsyncDisposable
{
    private const int Shards = 3;
    private readonly Harness _world = new();

    public async ValueTask DisposeAsync() => await _world.DisposeAsync();

    [Theory]
    [InlineData("insert", false)]
    [InlineData("insert", true)]
    [InlineData("upsert", false)]
    [InlineData("partial upsert", false)]
    public async Task Repeat_completes_a_request_that_reached_some_shards_and_returns_the_stored_ids(string operation, bool isVarChar)
    {
        await _world.LoadedAsync(Create("c", Shards, fields: [isVarChar ? VarCharKey(autoId: true) : Int64Key(autoId: true), Vector()]));
        var vectors = Vectors("vector", 2, [.. Enumerable.Range(0, 20).SelectMany(row => new float[] { row, 0 })]);
        var upsert = UpsertOf("c", 20, vectors);
        if (operation != "insert")
        {
            var stored = await _world.Service.Insert(InsertOf("c", 10, Vectors("vector", 2, new float[20])), _world.Call());
            upsert.FieldsData.Add(Longs("id", [.. stored.IDs.IntId.Data.SelectMany(id => new[] { id, -id })]));
            upsert.PartialUpdate = operation == "partial upsert";
        }

        await FailShardOnceAsync(1);
        Assert.Equal(10001, (await SendAsync()).Status.Code);
        var result = await SendAsync();
        Ok(result.Status);
        var appends = _world.Log.Appends.Count;
        Assert.Equal(result, await SendAsync());
        Assert.Equal(appends, _world.Log.Appends.Count);

        var found = (await _world.Service.Query(QueryOf("c", isVarChar ? "id != ''" : "id != 0", "*"), _world.Call())).FieldsData;
        var ids = isVarChar ? found[0].Scalars.StringData.Data : found[0].Scalars.LongData.Data.Select(id => $"{id}");
        Assert.Equal(
            isVarChar ? result.IDs.StrId.Data : result.IDs.IntId.Data.Select(id => $"{id}"),
            ids.Index().OrderBy(row => found[1].Vectors.FloatVector.Data[2 * row.Index]).Select(row => row.Item));

        Task<MutationResult> SendAsync() =>
            operation == "insert" ? _world.Service.Insert(InsertOf("c", 20, vectors), Call("k")) : _world.Service.Upsert(upsert, Call("k"));
    }

    [Fact]
    public async Task Another_payload_is_rejected_on_whichever_shard_it_belongs()
    {
        await _world.LoadedAsync(Create("c", Shards));
        await _world.LoadedAsync(Create("other"));
        var first = await _world.Service.Insert(Rows("c", 0, 1), Call("k"));
        for (var id = 1; id < 10; id++)
        {
            Refused((await _world.Service.Insert(Rows("c", id, 1), Call("k"))).Status, 1100, ErrorCode.IllegalArgument, "idempotency key");
        }

        Assert.Equal(1100, (await _world.Service.Upsert(UpsertOf("c", 1, [.. Rows("c", 0, 1).FieldsData]), Call("k"))).Status.Code);
        Assert.Equal(1100, (await DeleteAsync("id >= 0", "k")).Status.Code);
        Assert.Equal(first, await _world.Service.Insert(InsertOf("c", 1, [.. Rows("c", 0, 1).FieldsData.Reverse()]), Call("k")));
        Assert.Single(_world.Log.Bodies.OfType<InsertBody>());
        Ok((await _world.Service.Insert(Rows("other", 5, 1), Call("k"))).Status);
    }

    [Fact]
    public async Task Requests_without_a_key_are_not_deduplicated_and_generated_keys_touch_only_their_shards()
    {
        await _world.LoadedAsync(Create("c", Shards));
        var generated = Call("k");
        generated.RequestHeaders.Add(IdempotencyHeaders.SentAfter, IdempotencyHeaders.FirstAttempt);
        foreach (var call in new[] { _world.Call(), _world.Call(), Call(""), Call(""), generated })
        {
            Ok((await _world.Service.Insert(Rows("c", 0, 1), call)).Status);
        }

        Assert.Equal(5, _world.Log.Appends.Count);
    }

    [Theory]
    [InlineData("id < 100", 1)]
    [InlineData("id < 0", 0)]
    [InlineData("id in [0, 1, 2]", 3)]
    public async Task Repeated_delete_returns_its_count_and_spares_later_rows(string filter, int count)
    {
        await _world.LoadedAsync(Create("c", Shards));
        Ok((await _world.Service.Insert(Rows("c", 0, 1), _world.Call())).Status);
        var first = await DeleteAsync(filter, "k");
        Assert.Equal(count, first.DeleteCnt);
        Ok((await _world.Service.Insert(Rows("c", -10, 20), _world.Call())).Status);
        var appends = _world.Log.Appends.Count;
        Assert.Equal(first, await DeleteAsync(filter, "k"));
        Assert.Equal(appends, _world.Log.Appends.Count);
    }

    [Fact]
    public async Task Repeated_array_append_succeeds_although_the_first_attempt_filled_the_array()
    {
        var list = Scalar("list", DataType.Array);
        list.ElementType = DataType.Int64;
        list.TypeParams.Add(Pair("max_capacity", "2"));
        await _world.LoadedAsync(Create("c", Shards, fields: [Int64Key(), Vector(), list]));
        var arrays = Enumerable.Range(0, 9).Select(_ => new ScalarField { LongData = new LongArray { Data = { 7 } } });
        var column = new FieldData { Type = DataType.Array, FieldName = "list", Scalars = new() { ArrayData = new() } };
        column.Scalars.ArrayData.Data.AddRange(arrays);
        Ok((await _world.Service.Insert(InsertOf("c", 9, [.. Rows("c", 0, 9).FieldsData, column]), _world.Call())).Status);
        var request = UpsertOf("c", 9, Rows("c", 0, 9).FieldsData[0], column);
        request.FieldOps.Add(new FieldPartialUpdateOp { FieldName = "list", Op = Operation.ArrayAppend });

        await FailShardOnceAsync(1);
        Assert.Equal(10001, (await _world.Service.Upsert(request, Call("k"))).Status.Code);
        var result = await _world.Service.Upsert(request, Call("k"));
        Ok(result.Status);
        Assert.Equal(result, await _world.Service.Upsert(request, Call("k")));
        Refused((await _world.Service.Upsert(request, Call("new"))).Status, 1100, ErrorCode.IllegalArgument, "at most 2");
        var stored = (await _world.Service.Query(QueryOf("c", "id >= 0", "list"), _world.Call())).FieldsData[0].Scalars.ArrayData.Data;
        Assert.Equal(Enumerable.Repeat(2, 9), stored.Select(array => array.LongData.Data.Count));
    }

    [Fact]
    public async Task Rejection_of_all_rows_stays_retriable_if_other_shards_logged_only_receipts()
    {
        await _world.LoadedAsync(Create("c", Shards));
        _world.Log.InsertFate = (_, _) => MiniMilvusException.Unavailable(ErrorReason.RateLimited, "busy");
        Assert.True((await _world.Service.Insert(Rows("c", 0, 1), Call("k"))).Status.Retriable);
        _world.Log.InsertFate = (_, _) => null;
        Ok((await _world.Service.Insert(Rows("c", 0, 1), Call("k"))).Status);
        Assert.Single(_world.Log.Bodies.OfType<InsertBody>());
    }

    /// <summary>S10.</summary>
    [Fact]
    public async Task Insert_that_races_with_a_truncation_is_not_split()
    {
        await _world.LoadedAsync(Create("c", Shards));
        var old = await _world.Coordinator.FindAsync("default", "c");
        _world.News.Delay();
        await _world.Coordinator.ExecuteAsync(new TruncateCollection("default", "c"), default);
        _world.Log.InsertFate = (channel, insert) => channel == old.Channels[1] && insert.Partition == old.Partitions[0].Id
            ? MiniMilvusException.NotFound(ErrorReason.PartitionNotFound, "dropped")
            : null;
        var first = await _world.Service.Insert(Rows("c", 0, 20), Call("k"));
        Ok(first.Status);
        Assert.Equal(first, await _world.Service.Insert(Rows("c", 0, 20), Call("k")));
        Assert.All(_world.Log.Bodies.OfType<InsertBody>(), insert => Assert.Equal(old.Partitions[0].Id, insert.Partition));
    }

    [Theory]
    [InlineData("ä", 1, "found other characters")]
    [InlineData("k", 257, "found 257")]
    public async Task Invalid_key_is_rejected(string character, int length, string message)
    {
        await _world.LoadedAsync(Create("c"));
        var call = Call(string.Concat(Enumerable.Repeat(character, length)));
        Refused((await _world.Service.Insert(Rows("c", 0, 1), call)).Status, 1100, ErrorCode.IllegalArgument, message);
        Assert.Empty(_world.Log.Appends);
    }

    [Fact]
    public async Task Invalid_write_with_an_unused_key_keeps_its_error()
    {
        await _world.LoadedAsync(Create("c"));
        _world.Log.Fate = _ => MiniMilvusException.Invalid("malformed");
        Assert.Contains("malformed", (await _world.Service.Insert(Rows("c", 0, 1), Call("k"))).Status.Reason, StringComparison.Ordinal);
    }

    /// <summary>The values are stored in receipts and must never change.</summary>
    [Fact]
    public async Task Fingerprints_are_stable()
    {
        await _world.LoadedAsync(Create("c", dynamic: true));
        FieldData[] columns = [.. Rows("c", 0, 1).FieldsData, Json("$meta", true, """{"a": [1, 0.5, true, null], "b": {"c": "d"}}""")];
        var first = await WriteAsync();
        Assert.Equal([0x9B49016AF3F8F1A7, 0xBEFE8B280EB492BB, 0x755C1F8FCC49DE1D, 0xC49D07BBF37498FD], _world.Log.Fingerprints);
        Assert.Equal(first, await WriteAsync());

        async Task<MutationResult[]> WriteAsync() =>
        [
            await _world.Service.Insert(InsertOf("c", 1, columns), Call("insert")),
            await _world.Service.Upsert(UpsertOf("c", 1, columns), Call("upsert")),
            await DeleteAsync("id<5", "filter"),
            await DeleteAsync("id in [1,2]", "keys"),
        ];
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Retry_after_a_key_became_a_field_matches_in_the_old_and_the_new_encoding(bool isGenerated)
    {
        await _world.LoadedAsync(Create("c", Shards, dynamic: true));
        var old = InsertOf("c", 2, [.. Rows("c", 0, 2).FieldsData, Json("$meta", true, """{"x": 1}""", """{"page": 7, "x": 2}""")]);
        old.SchemaTimestamp = (await _world.Coordinator.FindAsync("default", "c")).UpdatedAt.Value;
        var first = await SendAsync(old, IdempotencyHeaders.FirstAttempt);
        Ok(first.Status);
        var field = Scalar("page", DataType.Int32, nullable: true).ToByteString();
        Ok(await _world.Service.AddCollectionField(new() { CollectionName = "c", Schema = field }, _world.Call()));

        Assert.Equal(first, await SendAsync(old, "1"));
        Assert.Equal(first.IDs, (await SendAsync(Rebuilt(Ints("page", DataType.Int32, 7).WithValid(false, true)), "1")).IDs);
        var moved = await SendAsync(Rebuilt(Ints("page", DataType.Int32, 7).WithValid(true, false)), "1");
        Assert.Equal(isGenerated ? 0 : 1100, moved.Status.Code);
        Assert.Equal(2, _world.Log.Bodies.OfType<InsertBody>().Sum(insert => insert.Rows.Count));

        static InsertRequest Rebuilt(FieldData page) =>
            InsertOf("c", 2, [page, Json("", true, """{"x":1}""", """{"x":2}"""), .. Rows("c", 0, 2).FieldsData]);

        Task<MutationResult> SendAsync(InsertRequest request, string sentAfter)
        {
            var call = Call("k");
            if (isGenerated)
            {
                call.RequestHeaders.Add(IdempotencyHeaders.SentAfter, sentAfter);
            }

            return _world.Service.Insert(request, call);
        }
    }

    [Theory]
    [InlineData("""{"a": 1, "b": 2}""", """{"a": 2, "b": 1}""")]
    [InlineData("""{"a": [1, 2]}""", """{"a": [2, 1]}""")]
    [InlineData("""{"a": [[1], 2]}""", """{"a": [[1, 2]]}""")]
    [InlineData("""{"a": 1}""", """{"a": "1"}""")]
    [InlineData("""{"a": {"b": null}}""", """{"a": {}}""")]
    [InlineData("""{"a": 0.1}""", """{"a": 0.10000000001}""")]
    [InlineData("""{"a": 18446744073709551614}""", """{"a": 18446744073709551615}""")]
    [InlineData("{}", "{")]
    public async Task Similar_values_are_different_requests(string first, string second)
    {
        await _world.LoadedAsync(Create("c", dynamic: true));
        Assert.Equal((0, 1100), (await SendAsync(first), await SendAsync(second)));

        async Task<int> SendAsync(string json) =>
            (await _world.Service.Insert(InsertOf("c", 1, [.. Rows("c", 0, 1).FieldsData, Json("", true, json)]), Call("k"))).Status.Code;
    }

    [Theory]
    [InlineData(ErrorReason.RateLimited)]
    [InlineData(ErrorReason.DiskFull)]
    public async Task Retry_is_answered_while_the_log_rejects_appends(ErrorReason reason)
    {
        await _world.LoadedAsync(Create("c", Shards));
        var first = await _world.Service.Insert(Rows("c", 0, 9), Call("k"));
        _world.Log.Backpressure = MiniMilvusException.Unavailable(reason, "full");
        Assert.Equal(first, await _world.Service.Insert(Rows("c", 0, 9), Call("k")));
        Assert.Contains("full", (await _world.Service.Insert(Rows("c", 0, 9), Call("new"))).Status.Reason, StringComparison.Ordinal);
    }

    private ServerCallContext Call(string key)
    {
        var call = _world.Call();
        call.RequestHeaders.Add(IdempotencyHeaders.Key, key);
        return call;
    }

    private Task<MutationResult> DeleteAsync(string filter, string key) =>
        _world.Service.Delete(new DeleteRequest { CollectionName = "c", Expr = filter }, Call(key));

    private async Task FailShardOnceAsync(int shard)
    {
        var (failing, times) = ((await _world.Coordinator.FindAsync("default", "c")).Channels[shard], 1);
        _world.Log.Fate = channel => channel == failing && times-- > 0 ? MiniMilvusException.Unavailable("no owner") : null;
    }
}
