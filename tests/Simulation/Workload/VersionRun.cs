using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.World;
using Property = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Checks S24. The workers of a queue deliver the events of documents shuffled, split and repeated, through several proxies, while replies
/// are lost, channels change owners and the server crashes. A worker repeats an event until it is acknowledged.
/// </summary>
internal sealed class VersionRun(SimWorld world, Random random, SimClient client)
{
    private const string DocumentField = "document";
    private const string Unloaded = "unloaded", Keys = "keys";
    private const int Rounds = 6, Workers = 3, Versions = 4, KeysOfDocument = 10;

    private const string Skipped = "a write of a lower version was skipped";
    private const string Replaced = "a higher version removed the rows of a lower one";
    private const string KeptOut = "the highest version of a document was a delete";

    private readonly Dictionary<(string Collection, long Document), string> _expected = [];
    private bool _hasEnded;

    public static IReadOnlyList<string> Required(int seeds) => seeds < 2 ? [] : [Skipped, Replaced, KeptOut];

    public static SeedReport Run(int seed)
    {
        var deployment = seed % 2 == 0 ? Deployment.Cluster : Deployment.Folder;
        var world = new SimWorld(seed, new SimOptions { Deployment = deployment, Proxies = 3, LostAppendReplies = 0.05 });
        var client = new SimClient(world, new Random(seed), "client") { LossRate = 0.01 };
        return world.Play(() => new VersionRun(world, new Random((seed * 23) + 5), client).StoryAsync());
    }

    private async Task StoryAsync()
    {
        (string Name, int Shards)[] collections = [("one_shard", 1), ("three_shards", 3), (Keys, 2), (Unloaded, 2)];
        foreach (var (name, shards) in collections)
        {
            await CreateAsync(name, shards);
            if (name != Unloaded)
            {
                await LoadAsync(name);
            }
        }

        Task[] background = [CrashAsync(), new NodeFaults(world).RunAsync(Roles.StreamingNode, () => !_hasEnded)];
        for (var document = 1; document <= Rounds && !world.Violations.Any; document++)
        {
            await Task.WhenAll(collections.Select(collection => DeliverAsync(collection.Name, document)));
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1500)));
        }

        _hasEnded = true;
        await Task.WhenAll(background);
        await LoadAsync(Unloaded);
        foreach (var (name, document) in _expected.Keys)
        {
            await CheckAsync(name, document);
        }
    }

    private async Task DeliverAsync(string name, long document)
    {
        var events = Enumerable.Range(1, Versions).SelectMany(version => EventsOf(name, document, version)).ToList();
        var last = events.FindAll(e => e.Version == Versions).SelectMany(e => e.Keys).Order().ToList();
        _expected[(name, document)] = string.Join(' ', last.Select(key => $"{key}@{Versions}"));
        Happened.Shared.AddIf(last.Count == 0, KeptOut);

        Event[] delivered = [.. events, .. random.GetItems([.. events], 3)];
        random.Shuffle(delivered);
        var queue = new Queue<(int Number, Event Event)>(delivered.Index());
        await Task.WhenAll(Enumerable.Range(0, Workers).Select(async _ =>
        {
            while (queue.TryDequeue(out var next))
            {
                var key = random.Next(2) == 0 ? $"{document}/{next.Number}" : null;
                var isInsert = random.Next(2) == 0;
                await client.UntilTrueAsync($"event {document}/{next.Number} of {name}", () => SendAsync(name, next.Event, isInsert, key));
            }
        }));

        if (name != Unloaded)
        {
            await CheckAsync(name, document);
        }
    }

    /// <summary>A delete, or a few of the document's keys in batches of one or two.</summary>
    private IEnumerable<Event> EventsOf(string name, long document, long version)
    {
        if (random.Next(4) == 0)
        {
            return [new Event(document, version, Keys: [])];
        }

        long[] keys = name == Keys
            ? [document]
            : [.. random.GetItems([.. Enumerable.Range(0, KeysOfDocument)], 3).Distinct().Select(n => (document * KeysOfDocument) + n)];
        return [.. keys.Chunk(random.Next(1, 3)).Select(batch => new Event(document, version, batch))];
    }

    private async Task<bool> SendAsync(string name, Event change, bool isInsert, string? key)
    {
        var reply = await client.CallAsync(await world.ClusterAsync(), "write", mayLose: true, WriteAsync, m => m.Status);
        Happened.Shared.AddIf(reply.IsOk && DocumentVersions.SkippedIn(reply.Message!) > 0, Skipped);
        Happened.Shared.AddIf(reply.IsOk && change.Keys.Length > 0 && reply.Message!.DeleteCnt > 0, Replaced);
        return reply.IsOk;

        Task<MutationResult> WriteAsync(MilvusGrpcService service, ServerCallContext call)
        {
            if (key is not null)
            {
                call.RequestHeaders.Add(IdempotencyHeaders.Key, key);
            }

            if (change.Keys.Length == 0)
            {
                var filter = $"{(name == Keys ? "id" : DocumentField)} == {change.Document}";
                return service.Delete(new DeleteRequest { CollectionName = name, Expr = filter, Version = $"{change.Version}" }, call);
            }

            var documents = new ScalarField { LongData = new LongArray { Data = { change.Keys.Select(_ => change.Document) } } };
            FieldData[] fields =
            [
                .. Wire.Fields([.. change.Keys.Select(row => (row, change.Version))]),
                new() { Type = DataType.Int64, FieldName = DocumentField, Scalars = documents },
            ];
            var rows = (uint)change.Keys.Length;
            return isInsert
                ? service.Insert(new InsertRequest { CollectionName = name, NumRows = rows, FieldsData = { fields } }.Sent(), call)
                : service.Upsert(new UpsertRequest { CollectionName = name, NumRows = rows, FieldsData = { fields } }.Sent(), call);
        }
    }

    private async Task CheckAsync(string name, long document)
    {
        var request = Wire.Query(name, $"{DocumentField} == {document}", ConsistencyLevel.Strong, 0, count: false);
        var answer = new QueryResults();
        await client.UntilOkAsync($"query {name}", async (s, c) => (answer = await s.Query(request.Sent(), c)).Status);
        var rows = answer.FieldsData.Count == 0 ? [] : answer.FieldsData.Longs("id").Zip(answer.FieldsData.Longs("v"));
        var (expected, found) = (_expected[(name, document)], string.Join(' ', rows.Select(row => $"{row.First}@{row.Second}")));
        if (found != expected)
        {
            world.Violations.Add("S24 a document has the rows of its highest version",
                $"{name}: document {document}: expected [{expected}], found [{found}]");
        }
    }

    private async Task CreateAsync(string name, int shards)
    {
        var create = Wire.Create(name, shards);
        var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
        schema.Fields.Add(new FieldSchema { Name = DocumentField, DataType = DataType.Int64 });
        create.Schema = schema.ToByteString();
        create.Properties.Add(new Property { Key = DocumentVersions.VersionProperty, Value = "v" });
        create.Properties.Add(new Property { Key = DocumentVersions.DocumentProperty, Value = name == Keys ? "" : DocumentField });
        await client.UntilOkAsync($"create {name}", (s, c) => s.CreateCollection(create.Sent(), c));
    }

    private async Task LoadAsync(string name)
    {
        await client.UntilOkAsync($"index {name}", (s, c) => s.CreateIndex(Wire.Index(name).Sent(), c));
        await client.UntilOkAsync($"load {name}", (s, c) => s.LoadCollection(new LoadCollectionRequest { CollectionName = name }, c));
    }

    private async Task CrashAsync()
    {
        while (!_hasEnded && !world.Violations.Any)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(2000, 10_000) * world.Options.Slowness));
            (random.Next(2) == 0 ? world.Cut : (Action)world.Kill)();
        }
    }

    /// <param name="Keys">Empty for a delete.</param>
    private sealed record Event(long Document, long Version, long[] Keys);
}
