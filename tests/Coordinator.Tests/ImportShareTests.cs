using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

public sealed class ImportShareTests
{
    [Theory]
    [InlineData(ImportState.Pending, 512)]
    [InlineData(ImportState.Completed, 2048)]
    public async Task One_user_gets_half_of_the_imports_of_a_collection(ImportState state, int half)
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var books = (await world.FindAsync("books"))!;
        for (var id = 1; id < half; id++)
        {
            var import = new ImportRecord(id, books.Id, "_default", [], books.CreatedAt) { Owner = "ann", State = state };
            var put = new MetaOperation.Put(CatalogKeys.Import(books.Id, id), CatalogCodec.Encode(import));
            await world.Meta.TransactAsync([], [put], default);
        }

        await CreateAsync("ann", half);
        Assert.Equal(ErrorReason.RateLimited, (await Assert.ThrowsAsync<MiniMilvusException>(() => CreateAsync("ann", half + 1))).Reason);
        await CreateAsync("bob", half + 2);

        async Task CreateAsync(string user, long id) => await role.ExecuteAsync(
            new CreateImport("default", "books", "_default", id, [], ImmutableSortedDictionary<string, string>.Empty)
            {
                Requester = new Requester(user, default),
            }, default);
    }
}
