using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// A user with seeded grants runs a seeded sequence of operations. No step may make rows readable that were not at the start. The name of
/// a collection's primary key tells where its rows came from, because forks, aliases and renames keep it.
/// </summary>
public sealed class AccessSequenceTests
{
    private static readonly string[] s_names = ["a", "b", "c", "d"];
    private static readonly string[] s_operations =
        "RenameCollection CreateAlias DropAlias CreateCollection CreateIndex Load DropCollection CreateSnapshot RestoreSnapshot".Split(' ');

    /// <summary>A route that occurs twice is chosen twice as often.</summary>
    private static readonly string[] s_routes = ("collections/rename collections/rename collections/rename snapshots/restore "
        + "snapshots/restore snapshots/restore snapshots/create aliases/create aliases/create aliases/alter aliases/alter aliases/drop "
        + "collections/create collections/drop roles/grant_privilege_v2 roles/grant_privilege_v2").Split(' ');

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task No_sequence_of_operations_makes_more_rows_readable()
    {
        await using var server = await SecuredServer.StartAsync();
        var succeeded = new HashSet<string>();
        for (var seed = 0; seed < (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 48 : 6); seed++)
        {
            succeeded.UnionWith(await new Run(server, seed).ExecuteAsync());
        }

        Assert.Equal(s_routes.Distinct().Order(), succeeded.Order());
    }

    private sealed class Run(SecuredServer server, int seed)
    {
        private readonly Random _random = new(seed);
        private readonly string _user = $"user{seed}";
        private readonly string[] _databases = [$"own{seed}", $"other{seed}"];

        public async Task<List<string>> ExecuteAsync()
        {
            await PrepareAsync();
            var (names, allowed) = await InspectAsync();
            allowed.UnionWith(["new", .. s_names.Select(name => $"{_databases[0]}_{name}")]);
            List<string> routes = [], history = [];
            for (var step = 0; step < 60 && names.Count > 0; step++)
            {
                var (route, (dbName, name), target, newName) = (Pick(s_routes), Pick(names), Pick(_databases), Pick(s_names));
                object body = route switch
                {
                    "aliases/drop" => new { dbName, aliasName = newName },
                    "collections/drop" => new { dbName, collectionName = name },
                    "roles/grant_privilege_v2" => new { dbName, collectionName = name, roleName = _user, privilege = "Query" },
                    "snapshots/restore" => new
                    {
                        dbName, snapshotName = "s", sourceCollectionName = name, targetDbName = target, targetCollectionName = newName,
                    },
                    "collections/create" => new { dbName, collectionName = newName, dimension = 2, primaryFieldName = "new" },
                    "collections/rename" => new { dbName, collectionName = name, newDbName = target, newCollectionName = newName },
                    "snapshots/create" => new { dbName, collectionName = name, snapshotName = "s" },
                    _ => new { dbName, collectionName = name, aliasName = newName },
                };
                if (await CodeAsync(route, body) == 0)
                {
                    routes.Add(route);
                    history.Add($"{route} {dbName}.{name} {target}.{newName}");
                    (names, var readable) = await InspectAsync();
                    Assert.True(readable.IsSubsetOf(allowed),
                        $"seed {seed}: gained {string.Join(", ", readable.Except(allowed))} after\n{string.Join('\n', history)}");
                }
            }

            return routes;
        }

        private async Task PrepareAsync()
        {
            await server.RootAsync("users/create", new { userName = _user, password = "password" });
            await server.RootAsync("roles/create", new { roleName = _user });
            await server.RootAsync("users/grant_role", new { userName = _user, roleName = _user });
            var collections = new List<(string Database, string Name)>();
            foreach (var dbName in _databases)
            {
                await server.RootAsync("databases/create", new { dbName });
                foreach (var collectionName in s_names.Take(dbName == _databases[0] ? 1 : 2))
                {
                    var primaryFieldName = $"{dbName}_{collectionName}";
                    await server.RootAsync("collections/create", new { dbName, collectionName, dimension = 2, primaryFieldName });
                    collections.Add((dbName, collectionName));
                }
            }

            foreach (var privilege in s_operations)
            {
                await GrantAsync(privilege, "*", "*");
            }

            await GrantAsync("Query", Pick<string>([.. _databases, "*"]), Pick(s_names[1..]));
            await GrantAsync(seed % 3 == 1 ? "ManageOwnership" : "Query", seed % 3 == 2 ? "*" : _databases[0], "*");

            // The user could not restore a snapshot from before its grants.
            foreach (var (dbName, collectionName) in collections)
            {
                await server.RootAsync("snapshots/create", new { dbName, collectionName, snapshotName = "s" });
            }

            if (seed % 3 == 2)
            {
                var properties = new Dictionary<string, string> { ["database.force.deny.reading"] = "true" };
                await server.RootAsync("databases/alter", new { dbName = _databases[1], properties });
            }
        }

        /// <summary>All names and aliases, and the origins of those that the user may query now or after a load.</summary>
        private async Task<(List<(string, string)> Names, HashSet<string> Readable)> InspectAsync()
        {
            const int notLoaded = 101;
            var (names, readable) = (new List<(string, string)>(), new HashSet<string>());
            foreach (var (dbName, collectionName) in _databases.SelectMany(_ => s_names, (database, name) => (database, name)))
            {
                var body = new { dbName, collectionName };
                if ((await server.RootAsync("collections/has", body)).GetProperty("has").GetBoolean())
                {
                    names.Add((dbName, collectionName));
                    var query = new { dbName, collectionName, limit = 1, consistencyLevel = "Eventually" };
                    if (await CodeAsync("entities/query", query) is 0 or notLoaded)
                    {
                        var described = await server.RootAsync("collections/describe", body);
                        readable.Add(described.GetProperty("fields")[0].GetProperty("name").GetString()!);
                    }
                }
            }

            return (names, readable);
        }

        private Task<JsonElement> GrantAsync(string privilege, string dbName, string objectName) => server.RootAsync(
            "roles/grant_privilege",
            new { roleName = _user, privilege, dbName, objectName, objectType = Proxy.Access.Privileges.ObjectOf(privilege) });

        private async Task<int> CodeAsync(string route, object body) =>
            JsonElement.Parse(await server.SendAsync($"{_user}:password", "POST", $"/v2/vectordb/{route}", body))
                .GetProperty("code").GetInt32();

        private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];
    }
}
