using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>The requests of the Node SDK's query iterator, through an alias that moves.</summary>
public sealed class NodeIteratorTests
{
    private const string Node = "grpc-node-js/1.14.0";

    [Theory]
    [InlineData(0), InlineData(1), InlineData(2)]
    public async Task Iterator_fails_after_its_alias_has_moved_and_a_new_one_succeeds(int pagesBefore)
    {
        await using var world = new Harness();
        foreach (var name in new[] { "old", "new" })
        {
            await world.LoadedAsync(Create(name));
            Ok((await world.Service.Insert(Rows(name, 1, 3), world.Call())).Status);
        }

        Ok(await world.Service.CreateAlias(new() { CollectionName = "old", Alias = "live" }, world.Call()));
        var after = await IterateAsync(pagesBefore);
        Ok(await world.Service.AlterAlias(new() { CollectionName = "new", Alias = "live" }, world.Call()));

        await IterateAsync(3);
        Assert.Equal(StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(() => NextAsync(after))).StatusCode);

        async Task<long> IterateAsync(int pages)
        {
            var count = new QueryRequest { CollectionName = "live", Expr = "id >= 0", OutputFields = { "count(*)" } };
            Ok((await world.Service.Query(count, world.CallFrom(Node))).Status);
            var last = -long.MaxValue;
            for (var page = 0; page < pages; page++)
            {
                last = await NextAsync(last);
            }

            return last;
        }

        async Task<long> NextAsync(long last)
        {
            var page = new QueryRequest { CollectionName = "live", Expr = FormattableString.Invariant($"id > {last} && (id >= 0)") };
            page.QueryParams.Add(new Contracts.Wire.Common.KeyValuePair { Key = "limit", Value = "1" });
            return (await world.Service.Query(page, world.CallFrom(Node))).FieldsData.Single().Scalars.LongData.Data.Single();
        }
    }
}
