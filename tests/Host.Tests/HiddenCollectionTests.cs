using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests;

/// <summary>Privileges of the database and cluster levels disclose no collection. See also <see cref="DatabaseIsolationTests"/>.</summary>
[Trait("Speed", "Slow")]
public sealed class HiddenCollectionTests : IAsyncLifetime
{
    private const string Ann = "ann";

    private readonly SubscriptionServer _server = SecuredUsers.NewServer();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task Backup_restores_a_grant_of_public_only_if_an_administrator_made_it(bool isAdministrators, int restored)
    {
        var grant = new GrantRecord("public", "ListAliases", "Global", "*", "*", "root");
        var inManifest = new AccessRecord
        {
            Version = 1,
            Users = ImmutableSortedDictionary<string, UserRecord>.Empty,
            Roles = ImmutableSortedDictionary<string, string>.Empty.Add("public", ""),
            Grants = [grant with { Since = isAdministrators ? 1UL : 0 }],
            PrivilegeGroups = ImmutableSortedDictionary<string, ImmutableSortedSet<string>>.Empty,
        };
        var ofEarlierRelease = new RBACMeta { Grants = { AccessMapping.ToWire(grant) } };

        foreach (var backup in new[] { AccessMapping.ToWire(inManifest), ofEarlierRelease })
        {
            Assert.Equal("", (await _server.Milvus.RestoreRBACAsync(new() { RBACMeta = backup }, SubscriptionServer.Login())).Reason);
            Assert.Equal(restored, (await _server.PostAsync("roles/describe", new { roleName = "public" })).GetArrayLength());
        }
    }

    [Fact]
    public async Task Listings_and_errors_name_a_collection_only_to_a_user_with_a_grant_on_it()
    {
        const string dbName = "shared";
        await _server.PostAsync("databases/create", new { dbName });
        await _server.PostAsync("collections/create", new { dbName, collectionName = "payroll", dimension = 77 });
        await _server.PostAsync("aliases/create", new { dbName, collectionName = "payroll", aliasName = "wages" });
        await _server.AddUserAsync(Ann);
        await _server.GrantAsync(Ann, "CreateCollection", "*", dbName);
        await _server.GrantAsync(Ann, "ClusterAdmin", "*", "*");
        (string Route, object Body, string Secret)[] questions =
        [
            ("collections/list", new { dbName }, "payroll"),
            ("collections/has", new { dbName, collectionName = "payroll" }, "true"),
            ("collections/describe", new { dbName, collectionName = "payroll" }, "77"),
            ("collections/create", new { dbName, collectionName = "payroll", dimension = 2 }, "77"),
            ("aliases/list", new { dbName }, "wages"),
            ("databases/drop", new { dbName }, "payroll"),
            ("resource_groups/describe", new { name = "__default_resource_group" }, "payroll"),
        ];

        foreach (var (route, body, secret) in questions)
        {
            Assert.DoesNotContain(secret, await _server.AskAsync(Ann, route, body), StringComparison.Ordinal);
        }

        await _server.GrantAsync(Ann, "Insert", "payroll", dbName);
        foreach (var (route, body, secret) in questions)
        {
            Assert.Contains(secret, await _server.AskAsync(Ann, route, body), StringComparison.Ordinal);
        }
    }
}
