using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Routes;
using static MiniMilvus.Host.Tests.IsolationProbe;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// Sends every RPC and REST route as a user who has every privilege on one database: once addressing another database, and once addressing
/// names and ids that do not exist. The two responses must be the same, and the other database must not change.
/// </summary>
public sealed partial class DatabaseIsolationTests : IAsyncLifetime
{
    private const string Login = $"{User}:tenant password";
    private const string Hidden = "hidden_db";

    private static readonly ProbedObjects s_absent = new(
        "absent_db", "absent_rows", "absent_alias", "absent_part", "absent_channel", 900001, 900002, 900003, 900004, 900005, 900006);

    private static readonly Marshaller<byte[]> s_bytes = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);
    private readonly Dictionary<string, List<string>> _rejectedMembers = [];
    private SecuredServer _server = null!;
    private GrpcChannel _channel = null!;

    private MilvusService.MilvusServiceClient Grpc => new(_channel);

    public async ValueTask InitializeAsync()
    {
        _server = await SecuredServer.StartAsync();
        _channel = GrpcChannel.ForAddress(_server.Address, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        await CreateAsync(OwnDatabase, OwnCollection, "own_alias");

        // Generated keys use up ids, which keeps those of the hidden objects apart from limits such as 1024 in error messages.
        await _server.RootAsync("collections/create", new { collectionName = "filler", dimension = 2, autoID = true });
        var data = Enumerable.Repeat(new { vector = new List<int> { 1, 0 } }, 11_000);
        await _server.RootAsync("entities/insert", new { collectionName = "filler", data });
        await _server.RootAsync("collections/drop", new { collectionName = "filler" });
        await CreateAsync(Hidden, "hidden_rows", "hidden_alias");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _channel.Dispose();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task User_with_every_privilege_on_one_database_cannot_read_change_or_discover_another()
    {
        var hidden = await FillHiddenAsync();
        await GrantEverythingAsync(OwnDatabase, Privileges.All);
        await ProbeAsync(hidden, s_absent, new(s_absent, OwnDatabase, "", OwnCollection, ""), All);
    }

    /// <summary>A collection per tenant: the user's own collection is in the hidden database.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task User_with_every_privilege_on_one_collection_cannot_read_change_or_discover_another()
    {
        var hidden = await FillHiddenAsync();
        await _server.RootAsync("collections/create", new { collectionName = OwnCollection, dimension = 2 }, Hidden);
        await _server.RootAsync("aliases/create", new { collectionName = OwnCollection, aliasName = "own_alias" }, Hidden);
        await _server.RootAsync("partitions/create", new { collectionName = OwnCollection, partitionName = "spare_part" }, Hidden);
        await GrantEverythingAsync(Hidden, OwnCollection);
        var absent = s_absent with { Database = Hidden, DatabaseId = hidden.DatabaseId };
        var own = new IsolationProbe(absent, Hidden, "", OwnCollection, "");
        foreach (var route in "collections/describe collections/has entities/insert entities/query indexes/list aliases/list".Split(' '))
        {
            Assert.StartsWith("{\"code\":0", await SendAsync("POST", $"{RestApi.Path}/{route}", own));
        }

        await ProbeAsync(hidden, absent, own,
        [
            t => new(t, Hidden, "", t.Collection, Hidden), t => new(t, Hidden, "", t.Alias, ""), t => new(t, Hidden, "", "", ""),
            t => new(t, "", Hidden, "", Hidden), t => new(t, Hidden, "", OwnCollection, Hidden),
        ]);
    }

    [Fact]
    public async Task Statistics_of_a_partition_need_the_privilege_of_those_of_its_collection()
    {
        await _server.RootAsync("collections/create", new { collectionName = OwnCollection, dimension = 2 }, Hidden);
        await GrantEverythingAsync(Hidden, OwnCollection);
        foreach (var (collectionName, answer) in new[] { (OwnCollection, "rowCount"), ("hidden_rows", "GetStatistics") })
        {
            var body = new { collectionName, partitionName = "_default" };
            Assert.Contains(answer, await _server.SendAsync(Login, "POST", $"{RestApi.Path}/partitions/get_stats", body, Hidden));
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Import_reads_only_the_folder_of_its_database_unless_an_administrator_asks()
    {
        await GrantEverythingAsync(OwnDatabase, OwnCollection);
        await _server.StageAsync($"{Hidden}/rows.json", """[{"id": 6, "vector": [1, 0]}]""");
        await _server.StageAsync("rows.json", """[{"id": 7, "vector": [1, 0]}]""");
        string[] own = ["own_db/rows.json", "/import/own_db/rows.json", "files/import/own_db/rows.json"];
        string[] foreign =
        [
            "rows.json", "hidden_db/rows.json", "import/hidden_db/rows.json", "own_db2/rows.json",
            "own_db/../hidden_db/rows.json", "import/own_db/../rows.json", @"own_db/..\hidden_db\rows.json",
        ];
        foreach (var (index, path) in own.Concat(foreign).Index())
        {
            await _server.StageAsync($"{OwnDatabase}/rows.json", $$"""[{"id": {{10 + index}}, "vector": [1, 0]}]""");
            Assert.Equal((path, own.Contains(path)), (path, await ImportsAsync(Login, path)));
        }

        Assert.True(await ImportsAsync(SecuredServer.Root, "rows.json"));

        async Task<bool> ImportsAsync(string login, string path)
        {
            var request = new ImportRequest { DbName = OwnDatabase, CollectionName = OwnCollection, Files = { path } };
            var created = await Grpc.ImportAsync(request, Headers(login));
            if (created.Status.Code != 0)
            {
                Assert.Contains("expected a path below 'import/own_db/'", created.Status.Reason, StringComparison.Ordinal);
                return false;
            }

            var job = await _server.FinishedAsync("jobs/import/describe", new { jobId = created.Tasks[0] });
            return job.GetProperty("state").GetString() == "Completed";
        }
    }

    private async Task ProbeAsync(
        ProbedObjects hidden, ProbedObjects absent, IsolationProbe own, IReadOnlyList<Func<ProbedObjects, IsolationProbe>> probes)
    {
        Assert.InRange(hidden.DatabaseId, 11_000, s_absent.DatabaseId);
        var before = await DescribeHiddenAsync();
        var endpoints = Endpoints().ToList();
        Assert.DoesNotContain("permission deny", await endpoints.Single(e => e.Name == "Query").SendAsync(own), StringComparison.Ordinal);
        var secrets = absent.Database == Hidden ? hidden with { Database = "no_secret", DatabaseId = absent.JobId + 1 } : hidden;

        var leaks = new List<string>();
        foreach (var probe in probes)
        {
            foreach (var (name, sendAsync) in endpoints)
            {
                var (expected, found) = (await sendAsync(probe(absent)), Mask(await sendAsync(probe(hidden)), hidden, absent));
                var discloses = expected.Contains("hidden_value", StringComparison.Ordinal) || Mask(expected, secrets) != expected;
                if (probe != All[^1] && discloses)
                {
                    leaks.Add($"{name} discloses: {expected}");
                }

                expected = Mask(expected, hidden, absent);
                if (found == expected)
                {
                    continue;
                }

                // A response may also differ because it has a timestamp, or because the first call changed the user's own database.
                var again = Mask(await sendAsync(probe(absent)), hidden, absent);
                if ((again == expected && name != "GetMetrics") || Number().Replace(found, "#") != Number().Replace(again, "#"))
                {
                    leaks.Add($"{name}, probe {probes.ToList().IndexOf(probe)}: expected {again}, found {found}");
                }
            }
        }

        Assert.True(leaks.Count == 0, string.Join('\n', leaks));
        Assert.Equal(before, await DescribeHiddenAsync());
    }

    private static Metadata Headers(string login, string database = "") =>
        new() { { "authorization", $"Bearer {login}" }, { "dbname", database } };

    private static string Mask(string response, params ProbedObjects[] objects) =>
        Regex.Replace(response, $@"(?<![\w.])({string.Join('|', objects.SelectMany(o => o.Identifiers))})\b", "?");

    [GeneratedRegex(@"\d+(\.\d+)?(E-?\d+)?")]
    private static partial Regex Number();

    private IEnumerable<(string Name, Func<IsolationProbe, Task<string>> SendAsync)> Endpoints()
    {
        foreach (var rpc in MilvusService.Descriptor.Methods)
        {
            yield return (rpc.Name, probe => CallAsync(rpc, probe));
        }

        foreach (var (prefix, routes) in new[] { (RestApi.Path, RestRoutes.All), (RestApi.FirstVersionPath, V1Routes.All) })
        {
            foreach (var (route, found) in routes.OrderBy(r => r.Key, StringComparer.Ordinal))
            {
                yield return ($"{prefix}/{route}", probe => SendAsync(found.Method, $"{prefix}/{route}", probe));
            }
        }
    }

    [GeneratedRegex(@"member '(\w+)' is unknown|members 'vector' and '(data)'")]
    private static partial Regex RejectedMember();

    /// <summary>A probe has the members of all routes. Those that a route rejects are removed, so that it reaches the service.</summary>
    private async Task<string> SendAsync(string method, string path, IsolationProbe probe)
    {
        var body = probe.Body();
        var shape = $"{path} {string.Join(' ', body.Keys)}";
        _rejectedMembers.TryAdd(shape, []);
        while (true)
        {
            _rejectedMembers[shape].ForEach(name => body.Remove(name));
            var answer = await _server.SendAsync(Login, method, path, body, probe.Header);
            var match = RejectedMember().Match(answer);
            var rejected = match.Groups[1].Value + match.Groups[2].Value;
            if (!body.ContainsKey(rejected))
            {
                return answer;
            }

            _rejectedMembers[shape].Add(rejected);
        }
    }

    /// <summary>On the wire, a unary call is also a valid call of a streaming RPC.</summary>
    private async Task<string> CallAsync(MethodDescriptor rpc, IsolationProbe probe)
    {
        var method = new Method<byte[], byte[]>(MethodType.Unary, rpc.Service.FullName, rpc.Name, s_bytes, s_bytes);
        try
        {
            using var call = _channel.CreateCallInvoker().AsyncUnaryCall(
                method, null, new CallOptions(Headers(Login, probe.Header)), probe.Message(rpc.InputType).ToByteArray());
            return JsonFormatter.ToDiagnosticString(rpc.OutputType.Parser.ParseFrom(await call));
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.PermissionDenied or StatusCode.Unimplemented)
        {
            return $"{e.StatusCode}: {e.Status.Detail}";
        }
    }

    /// <summary>The alias also keeps the probes from dropping the collection.</summary>
    private async Task CreateAsync(string dbName, string collectionName, string aliasName)
    {
        await _server.RootAsync("databases/create", new { dbName });
        await _server.RootAsync("collections/create", new { dbName, collectionName, dimension = 2 });
        await _server.RootAsync("aliases/create", new { dbName, collectionName, aliasName });
    }

    private async Task<ProbedObjects> FillHiddenAsync()
    {
        const string collectionName = "hidden_rows", partitionName = "hidden_part";
        // On a slow machine, an automatic compaction or the purge that follows a manual one would change the segments during the probes.
        var properties = new Dictionary<string, string>
        {
            ["collection.autocompaction.enabled"] = "false", ["minimilvus.retention.seconds"] = "3600",
        };
        await _server.RootAsync("collections/alter_properties", new { collectionName, properties }, Hidden);
        await _server.RootAsync("partitions/create", new { collectionName, partitionName }, Hidden);
        await _server.StageAsync($"{Hidden}/rows.json", """[{"id": 1, "vector": [1, 0], "note": "hidden_value"}]""");
        var root = Headers(SecuredServer.Root, Hidden);
        var job = await Grpc.ImportAsync(new ImportRequest { CollectionName = collectionName, Files = { $"{Hidden}/rows.json" } }, root);
        await _server.FinishedAsync("jobs/import/describe", new { jobId = job.Tasks[0] });
        var data = new[] { new { id = 2, vector = new List<int> { 0, 1 }, note = "hidden_value" } };
        for (var segment = 0; segment < 2; segment++)
        {
            await _server.RootAsync("entities/upsert", new { collectionName, partitionName, data }, Hidden);
            await _server.RootAsync("collections/flush", new { collectionName }, Hidden);
        }

        var compaction = await Grpc.ManualCompactionAsync(new ManualCompactionRequest { CollectionName = collectionName }, root);
        Assert.NotEqual(0, compaction.CompactionPlanCount); // Without plans it would look like an unknown compaction.
        await _server.FinishedAsync("collections/get_compaction_state", new { jobID = compaction.CompactionID });
        await _server.RootAsync("entities/upsert", new { collectionName, partitionName, data }, Hidden);
        await _server.RootAsync("roles/create", new { roleName = OtherRole });
        await _server.RootAsync("roles/grant_privilege_v2", new { roleName = OtherRole, privilege = "Search", collectionName }, Hidden);

        var collection = await Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = collectionName }, root);
        var growing = (await Grpc.GetPersistentSegmentInfoAsync(new() { CollectionName = collectionName }, root)).Infos
            .Single(s => s.State == Contracts.Wire.Common.SegmentState.Growing);
        return new ProbedObjects(Hidden, collectionName, "hidden_alias", partitionName, collection.VirtualChannelNames[0], collection.DbId,
            collection.CollectionID, growing.PartitionID, growing.SegmentID, compaction.CompactionID, job.Tasks[0]);
    }

    /// <summary>A restore admits grants that the grant RPCs reject, such as a group that mixes levels.</summary>
    private async Task GrantEverythingAsync(string database, string name)
    {
        const string roleName = "tenant_role";
        var mixed = new PrivilegeGroupInfo { GroupName = "mixed" };
        mixed.Privileges.AddRange(Privileges.Levels.Keys.Select(name => new PrivilegeEntity { Name = name }));
        var meta = new RBACMeta { Roles = { new RoleEntity { Name = roleName } }, PrivilegeGroups = { mixed } };
        meta.Grants.AddRange(
            from privilege in Privileges.Levels.Keys.Concat(Privileges.V1Groups.Keys).Append(mixed.GroupName).Append(Privileges.All)
            from type in new[] { RpcNeed.Global, RpcNeed.Collection, RpcNeed.User }
            select Contracts.Mapping.AccessMapping.ToWire(new GrantRecord(roleName, privilege, type, name, database, "root")));
        Assert.Equal(0, (await Grpc.RestoreRBACAsync(new RestoreRBACMetaRequest { RBACMeta = meta }, Headers(SecuredServer.Root))).Code);
        await _server.RootAsync("users/create", new { userName = User, password = Login.Split(':')[1] });
        await _server.RootAsync("users/grant_role", new { userName = User, roleName });
    }

    private async Task<List<string>> DescribeHiddenAsync()
    {
        var (dbName, collectionName) = (Hidden, "hidden_rows");
        var answers = new List<string>();
        foreach (var route in ("databases/list databases/describe collections/list collections/describe partitions/list entities/query "
            + "segments/describe jobs/import/list roles/describe users/describe").Split(' '))
        {
            object body = route switch
            {
                "entities/query" => new { dbName, collectionName, filter = "id > 0", consistencyLevel = "Strong" },
                "roles/describe" => new { dbName, roleName = OtherRole },
                "users/describe" => new { userName = User },
                _ => new { dbName, collectionName },
            };
            answers.Add((await _server.RootAsync(route, body)).GetRawText());
        }

        return answers;
    }
}
