using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Checks S17 to S19 and S21 to S23 through several proxies, while replies are lost, channels change owners and the server crashes. Each
/// round has keys of its own, so a write with an unknown outcome spoils only that round.
/// </summary>
internal sealed class KeyRun(SimWorld world, Random random, SimClient client, SimFiles files)
{
    private const string Owner = "owner";
    private const string OneRow = "S17 within a partition, a key names one row";
    private const string OneVersion = "S19 concurrent replacements leave one version";
    private const string KeepsOwner = "S21 no write takes the row of another tenant";
    private const int Rounds = 12;

    private const string Replaced = "concurrent replacements on two shards were acknowledged";
    private const string TenantRejected = "a write was rejected because another tenant has its key";
    private const string UnloadedRejected = "a write into an unloaded collection was rejected because another tenant has its key";
    private const string PartitionRejected = "a write was rejected because another partition has its key";
    private const string Separated = "a delete by filter took one of two rows of a key";
    private const string MetImport = "a replacement was rejected because of an import job";
    private const string Expired = "another tenant took the key of an expired row";

    private long _lastKey;
    private bool _hasEnded;

    public static IReadOnlyList<string> Required(int seeds) =>
        seeds < 2
            ? []
            : [Replaced, TenantRejected, UnloadedRejected, PartitionRejected, Separated, MetImport, Expired, Happened.WriteYielded];

    public static SeedReport Run(int seed)
    {
        var deployment = seed % 2 == 0 ? Deployment.Cluster : Deployment.Folder;
        var files = new SimFiles();
        var options = new SimOptions { Deployment = deployment, Proxies = 3, LostAppendReplies = 0.05, ImportFiles = files };
        var world = new SimWorld(seed, options);
        var client = new SimClient(world, new Random(seed), "client") { LossRate = 0.01 };
        return world.Play(() => new KeyRun(world, new Random((seed * 19) + 7), client, files).StoryAsync());
    }

    private async Task StoryAsync()
    {
        await CreateAsync("one_shard", shards: 1, hasTenants: false);
        await CreateAsync("two_shards", shards: 2, hasTenants: false);
        await CreateAsync("partitioned", shards: 2, hasTenants: false);
        await CreateAsync("tenants", shards: 2, hasTenants: true);
        await CreateAsync("unloaded", shards: 1, hasTenants: true);
        await CreateAsync("expiring", shards: 1, hasTenants: true);
        await client.UntilOkAsync(
            "partition", (s, c) => s.CreatePartition(new() { CollectionName = "partitioned", PartitionName = "a" }, c));
        foreach (var name in new[] { "one_shard", "two_shards", "partitioned", "tenants", "expiring" })
        {
            await LoadAsync(name);
        }

        Task[] background = [CrashAsync(), new NodeFaults(world).RunAsync(Roles.StreamingNode, () => !_hasEnded)];
        var unloadedClaims = new List<(long Key, long Tenant)>();
        for (var round = 0; round < Rounds && !world.Violations.Any; round++)
        {
            var claims = new List<(long Key, long Tenant)>();
            await Task.WhenAll(
                ReplaceAsync("one_shard", round), ReplaceAsync("two_shards", round), DeleteInOnePartitionAsync(round),
                ClaimAsync("tenants", claims), ClaimAsync("unloaded", unloadedClaims),
                round % 4 == 0 ? ImportAndExpireAsync(round) : Task.CompletedTask);
            await CheckClaimsAsync("tenants", claims);
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1500)));
        }

        _hasEnded = true;
        await Task.WhenAll(background);
        await LoadAsync("unloaded");
        await CheckClaimsAsync("unloaded", unloadedClaims);
    }

    /// <summary>Versions share no key, so only their filters conflict. A version is its number of rows, plus a multiple of ten.</summary>
    private async Task ReplaceAsync(string name, long document)
    {
        var replies = await Task.WhenAll(Enumerable.Range(1, 3).Select(async writer =>
        {
            var size = random.Next(1, 6);
            var request = Upsert(name, [.. Enumerable.Range(0, size).Select(_ => ++_lastKey)], (writer * 10) + size, document);
            request.ReplaceFilter = random.Next(3) == 0 ? $"{document} <= {Owner} <= {document}" : $"{Owner} == {document}";
            return document % 2 == 0
                ? await SendAsync((s, c) => s.Upsert(request.Sent(), c))
                : await RepeatUntilAcknowledgedAsync(request, key: $"{document}/{writer}");
        }));

        // One shard applies a replacement whole or not at all, whatever its caller learns.
        var areAcknowledged = Array.TrueForAll(replies, reply => reply.IsOk);
        if (areAcknowledged || name == "one_shard")
        {
            var versions = await ReadAsync(name, $"{Owner} == {document}", "v");
            var isWhole = versions.Count == 0 ? !replies.Any(r => r.IsOk) : versions.All(v => v == versions[0] && v % 10 == versions.Count);
            Require(isWhole, OneVersion, $"{name}: document {document} has the rows of the versions [{string.Join(' ', versions)}]");
            Happened.Shared.AddIf(name == "two_shards", Replaced);
        }
    }

    private async Task<Reply<MutationResult>> RepeatUntilAcknowledgedAsync(UpsertRequest request, string key)
    {
        var reply = await SendAsync(UpsertAsync);
        await client.UntilTrueAsync($"replacement {key}", async () => reply.IsOk || (reply = await SendAsync(UpsertAsync)).IsOk);
        var again = await SendAsync(UpsertAsync);
        Require(!again.IsOk || again.Message!.Timestamp == reply.Message!.Timestamp, "S14 a repeat returns the first result",
            $"{request.CollectionName}: replacement {key}: expected {reply.Message}, found {again.Message}");
        return reply;

        Task<MutationResult> UpsertAsync(MilvusGrpcService service, ServerCallContext call)
        {
            call.RequestHeaders.Add(Contracts.IdempotencyHeaders.Key, key);
            return service.Upsert(request.Sent(), call);
        }
    }

    /// <summary>Gives a key a row in each of two partitions, and deletes one of them by its value.</summary>
    private async Task DeleteInOnePartitionAsync(long round)
    {
        const string Name = "partitioned";
        long[] keys = [++_lastKey, ++_lastKey];
        if (!(await InsertAsync(Name, keys, 0, round, "a")).IsOk || !(await InsertAsync(Name, keys, 1, round, "a")).IsOk)
        {
            return;
        }

        var unnamed = await InsertAsync(Name, keys, 3, round, partition: "", mayBeInvalid: true);
        Require(!unnamed.IsOk, OneRow, $"an insert without a partition took the keys {keys[0]} and {keys[1]} of partition 'a'");
        Happened.Shared.AddIf(IsRejected(unnamed), PartitionRejected);
        if (!(await InsertAsync(Name, keys, 2, round, "_default")).IsOk)
        {
            return;
        }

        var count = await ReadAsync(Name, $"{Owner} == {round}", "count(*)");
        Require(count is [4], OneRow, $"two keys have {string.Join(' ', count)} rows in two partitions");
        var deleted = random.Next(1, 3);
        var delete = new DeleteRequest { CollectionName = Name, Expr = $"{Owner} == {round} and v == {deleted}" };
        if ((await SendAsync((s, c) => s.Delete(delete.Sent(), c))).IsOk)
        {
            var left = await ReadAsync(Name, $"{Owner} == {round}", "v");
            Require(left.SequenceEqual([3 - deleted, 3 - deleted]), "S18 a delete by filter removes exactly the rows that pass it",
                $"`{delete.Expr}` left the values [{string.Join(' ', left)}] of keys {keys[0]} and {keys[1]}");
            Happened.Shared.Add(Separated);
        }
    }

    /// <summary>An import of tenant 0 meets a replacement. Another tenant gets its keys only when its rows have expired.</summary>
    private async Task ImportAndExpireAsync(int round)
    {
        const string Name = "expiring";
        var import = new ImportRequest { CollectionName = Name, Files = { $"{round}.json" } };
        files.Write(import.Files[0], round + 1, 0, 5, isWrong: false);
        long[] keys = [.. files.KeysOf(round + 1)];
        var listed = $"id in [{string.Join(',', keys)}]";
        var replacement = Upsert(Name, [++_lastKey], value: 0, owner: 0);
        replacement.ReplaceFilter = $"{Owner} == 0";
        var importing = ImportRun.ImportAsync(world, random, client, import, fails: false);
        while (!importing.IsCompleted && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(300)));
            var reply = await SendAsync((s, c) => s.Upsert(replacement.Sent(), c));
            Happened.Shared.AddIf(reply.Status?.Reason.Contains("import job", StringComparison.Ordinal) == true, MetImport);
        }

        await importing;
        var imported = await ReadAsync(Name, listed, "id");
        Require(imported.Count is 0 or 5, OneVersion, $"a replacement left the rows [{string.Join(' ', imported)}] of an import");

        await SetTimeToLiveAsync(Name, seconds: 1);
        await client.UntilTrueAsync("expiry", async () => await ReadAsync(Name, listed, "count(*)") is [0]);
        await SetTimeToLiveAsync(Name, seconds: 0);
        var taking = await SendAsync((s, c) => s.Upsert(Upsert(Name, keys[..1], value: 0, owner: 1).Sent(), c));
        Happened.Shared.AddIf(taking.IsOk, Expired);
        var owners = await ReadAsync(Name, listed, Owner);
        Require(owners is [1] || (owners is [] && !taking.IsOk), "S23 expiry is final",
            $"the expired keys have rows of the tenants [{string.Join(' ', owners)}]");
    }

    private Task SetTimeToLiveAsync(string name, int seconds)
    {
        var request = new AlterCollectionRequest { CollectionName = name };
        request.Properties.Add(new Contracts.Wire.Common.KeyValuePair { Key = Core.Catalog.TimeToLive.Property, Value = $"{seconds}" });
        return client.UntilOkAsync("time to live", (s, c) => s.AlterCollection(request.Sent(), c));
    }

    /// <summary>Tenants write one key at the same time, and then again, each time in another way.</summary>
    private async Task ClaimAsync(string name, List<(long Key, long Tenant)> acknowledged)
    {
        var key = ++_lastKey;
        await Task.WhenAll(Enumerable.Range(1, 3).Select(async tenant =>
        {
            for (var value = 0; value < 2; value++)
            {
                var upsert = Upsert(name, [key], value, tenant);
                var way = random.Next(name == "unloaded" ? 2 : 4);
                upsert.PartialUpdate = way == 2;
                if (way == 3)
                {
                    upsert.ReplaceFilter = $"id == {key}";
                }

                var reply = way == 0
                    ? await InsertAsync(name, [key], value, tenant, partition: "", mayBeInvalid: true)
                    : await SendAsync((s, c) => s.Upsert(upsert.Sent(), c), mayBeInvalid: true);
                Happened.Shared.AddIf(IsRejected(reply), name == "unloaded" ? UnloadedRejected : TenantRejected);
                Require(!IsRejected(reply) || !acknowledged.Contains((key, tenant)), OneRow, $"{name}: tenant {tenant}: {reply.Why}");
                if (reply.IsOk)
                {
                    acknowledged.Add((key, tenant));
                }
            }
        }));
    }

    private async Task CheckClaimsAsync(string name, List<(long Key, long Tenant)> acknowledged)
    {
        foreach (var (key, tenant) in acknowledged.Distinct())
        {
            var count = await ReadAsync(name, $"id == {key}", "count(*)");
            var owners = await ReadAsync(name, $"id == {key}", Owner);
            Require(count is [1] && owners.SequenceEqual([tenant]), KeepsOwner,
                $"{name}: tenant {tenant} wrote key {key}, which has {string.Join(' ', count)} rows, of [{string.Join(' ', owners)}]");
        }
    }

    private static bool IsRejected(Reply<MutationResult> reply) => reply.Status?.Code == 1100;

    private static UpsertRequest Upsert(string name, long[] keys, long value, long owner) =>
        new() { CollectionName = name, NumRows = (uint)keys.Length, FieldsData = { Fields(keys, value, owner) } };

    private static List<FieldData> Fields(long[] keys, long value, long owner)
    {
        var owners = new ScalarField { LongData = new LongArray { Data = { keys.Select(_ => owner) } } };
        var column = new FieldData { Type = DataType.Int64, FieldName = Owner, Scalars = owners };
        return [.. Wire.Fields([.. keys.Select(key => (key, value))]), column];
    }

    private void Require(bool holds, string rule, string seen)
    {
        if (!holds)
        {
            world.Violations.Add(rule, seen);
        }
    }

    private async Task CreateAsync(string name, int shards, bool hasTenants)
    {
        var create = Wire.Create(name, shards);
        var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
        schema.Fields.Add(new FieldSchema { Name = Owner, DataType = DataType.Int64, IsPartitionKey = hasTenants });
        schema.Fields[^1].DefaultValue = new ValueField { LongData = 0 }; // The files of imports lack this field.
        create.Schema = schema.ToByteString();
        await client.UntilOkAsync($"create {name}", (s, c) => s.CreateCollection(create.Sent(), c));
    }

    private async Task LoadAsync(string name)
    {
        await client.UntilOkAsync($"index {name}", (s, c) => s.CreateIndex(Wire.Index(name).Sent(), c));
        await client.UntilOkAsync($"load {name}", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = name }, c));
    }

    private Task<Reply<MutationResult>> InsertAsync(
        string name, long[] keys, long value, long owner, string partition, bool mayBeInvalid = false)
    {
        var request = new InsertRequest
        {
            CollectionName = name,
            PartitionName = partition,
            NumRows = (uint)keys.Length,
            FieldsData = { Fields(keys, value, owner) },
        };
        return SendAsync((s, c) => s.Insert(request.Sent(), c), mayBeInvalid);
    }

    private async Task<Reply<MutationResult>> SendAsync(
        Func<MilvusGrpcService, ServerCallContext, Task<MutationResult>> call, bool mayBeInvalid = false) =>
        await client.CallAsync(await world.ClusterAsync(), "write", mayLose: true, call, m => m.Status, mayBeInvalid: mayBeInvalid);

    private async Task<IReadOnlyList<long>> ReadAsync(string name, string filter, string field)
    {
        var request = Wire.Query(name, filter, ConsistencyLevel.Strong, 0, count: field == "count(*)");
        var answer = new QueryResults();
        await client.UntilOkAsync($"query {name}", async (s, c) => (answer = await s.Query(request.Sent(), c)).Status);
        return answer.FieldsData.Count == 0 ? [] : answer.FieldsData.Longs(field);
    }

    private async Task CrashAsync()
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(2000, 10_000) * world.Options.Slowness));
            (random.Next(2) == 0 ? world.Cut : (Action)world.Kill)();
        }
    }
}
