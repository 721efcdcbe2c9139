using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>Grants follow the objects that they name.</summary>
public sealed class GrantDdlTests
{
    private static readonly string[] s_granted =
        ["Collection default.books", "Collection default.current", "Collection *.books", "Collection other.books", "User default.books"];

    private static readonly AccessRecord s_access = new()
    {
        Version = 1,
        Users = ImmutableSortedDictionary<string, UserRecord>.Empty,
        Roles = ImmutableSortedDictionary<string, string>.Empty,
        PrivilegeGroups = ImmutableSortedDictionary<string, ImmutableSortedSet<string>>.Empty,
        Grants = [.. s_granted.Select(g => g.Split(' ', '.')).Select(g => new GrantRecord("reader", "Query", g[0], g[2], g[1], "root"))],
    };

    [Theory]
    [InlineData("default")]
    [InlineData("other")]
    public async Task Rename_moves_the_grants_in_the_same_transaction(string database)
    {
        using var world = new World();
        var role = await StartAsync(world);
        var revision = await role.ExecuteAsync(new RenameCollection("default", "books", "moved") { NewDatabase = database }, default);
        Assert.Equal(s_granted[1..].Prepend($"Collection {database}.moved"), await GrantsAsync(world));
        Assert.Equal(revision, (await world.Meta.GetAsync(CatalogKeys.Access, default))!.ModRevision);
        Assert.Equal(revision, (await world.Meta.GetAsync(CatalogKeys.CollectionName(database, "moved"), default))!.ModRevision);

        // A proxy that read the grants before the rename cannot write them back.
        var stale = await Assert.ThrowsAsync<MiniMilvusException>(
            () => role.ExecuteAsync(new ChangeAccess(s_access with { Version = 2 }), default).AsTask());
        Assert.Equal(ErrorKind.Conflict, stale.Kind);
    }

    [Fact]
    public async Task Command_is_rejected_if_its_name_no_longer_means_the_authorized_collection()
    {
        using var world = new World();
        var role = await StartAsync(world);
        await role.ExecuteAsync(World.Collection("own"), default);
        var requester = new Requester("ann", (await world.FindAsync("own"))!.Id);
        DdlCommand[] commands =
        [
            new CreateAlias("default", "books", "a"), new AlterAlias("default", "books", "a"),
            new RenameCollection("default", "books", "b"), new RestoreSnapshot("default", "books", "s", "default", "c", new(999), null),
        ];
        foreach (var command in commands)
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(
                () => role.ExecuteAsync(command with { Requester = requester }, default).AsTask());
            Assert.Contains("reassigned", error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Failed_rename_and_drops_of_absent_objects_keep_the_grants()
    {
        using var world = new World();
        var role = await StartAsync(world);
        await role.ExecuteAsync(World.Collection("taken"), default);
        await Assert.ThrowsAsync<MiniMilvusException>(
            () => role.ExecuteAsync(new RenameCollection("default", "books", "taken"), default).AsTask());
        await role.ExecuteAsync(new DropAlias("default", "books"), default);
        await role.ExecuteAsync(new DropCollection("other", "books"), default);
        Assert.Equal(s_granted, await GrantsAsync(world));
    }

    [Fact]
    public async Task Drop_removes_the_grants_on_an_alias_a_collection_or_a_database()
    {
        using var world = new World();
        var role = await StartAsync(world);
        await role.ExecuteAsync(new CreateAlias("default", "books", "current"), default);
        await role.ExecuteAsync(new DropAlias("default", "current"), default);
        Assert.Equal(s_granted[2..].Prepend(s_granted[0]), await GrantsAsync(world));

        // The grants go with the first step of the drop, which frees the name, even if the rest is interrupted.
        world.Meta.LoseReplyTo = CatalogKeys.CollectionPrefix;
        await Assert.ThrowsAsync<MiniMilvusException>(() => role.ExecuteAsync(new DropCollection("default", "books"), default).AsTask());
        Assert.Equal(s_granted[2..], await GrantsAsync(world));

        await role.ExecuteAsync(new DropDatabase("other"), default);
        Assert.Equal(s_granted[4..].Prepend(s_granted[2]), await GrantsAsync(world));
    }

    [Fact]
    public async Task Users_and_grants_may_fill_a_transaction_and_the_error_names_that_limit()
    {
        using var world = new World();
        var role = await StartAsync(world);
        var limit = MetaLimits.TransactionBytesMax - (2 * CatalogKeys.Access.Length);
        var free = limit - CatalogCodec.Encode(Padded(2, 0)).Length;
        await role.ExecuteAsync(new ChangeAccess(Padded(2, free)), default);

        DdlCommand[] oneByteMore = [new ChangeAccess(Padded(3, free + 1)), new RenameCollection("default", "books", "books2")];
        foreach (var command in oneByteMore)
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => role.ExecuteAsync(command, default).AsTask());
            Assert.Equal(ErrorKind.Invalid, error.Kind);
            Assert.StartsWith($"users, roles and grants are limited to {limit} bytes", error.Message, StringComparison.Ordinal);
        }

        await role.ExecuteAsync(new ChangeAccess(Padded(3, 0)), default);

        static AccessRecord Padded(long version, int bytes) =>
            s_access with { Version = version, Roles = s_access.Roles.Add("reader", new string('x', bytes)) };
    }

    private static async Task<CoordinatorRole> StartAsync(World world)
    {
        var role = await world.StartAsync();
        await role.ExecuteAsync(new CreateDatabase("other", ImmutableSortedDictionary<string, string>.Empty), default);
        await role.ExecuteAsync(World.Collection("books"), default);
        await role.ExecuteAsync(new ChangeAccess(s_access), default);
        return role;
    }

    private static async Task<List<string>> GrantsAsync(World world) =>
    [
        .. CatalogCodec.Access((await world.Meta.GetAsync(CatalogKeys.Access, default))!).Grants
            .Select(g => $"{g.Object} {g.Database}.{g.ObjectName}"),
    ];
}
