using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.World;
using static MiniMilvus.Simulation.World.Wire;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Every kind of iterator reads one page per round (Q20). Between the rounds, the rows with odd keys are replaced and deleted, and segments
/// are compacted, evicted, moved, indexed differently and reloaded. The rows with even keys never change.
/// </summary>
internal sealed class IteratorRun(SimWorld world, Random random)
{
    public const string LeftSnapshot = "a BM25 iterator continued after its snapshot was purged";
    public const string IndexReplaced = "an index was replaced between two pages";
    private const string Name = "pages", Rule = "Q20 an iterator returns every unchanged row once";
    private const int Rows = 160, Dim = 21;
    private static readonly string[] s_metrics = ["L2", "IP", "COSINE"], s_types = ["HNSW", "HNSW_SQ", "IVF_FLAT", "FLAT"];

    private readonly SimClient _client = new(world, random, "client");
    private readonly Dictionary<long, string> _texts = [];
    private bool _isIndexReplaced;

    public static SeedReport Run(int seed)
    {
        var options = SimOptions.Of(seed);
        var world = new SimWorld(seed, options with
        {
            StepsClock = false,
            Proxy = options.Proxy with { MessageBytesMax = 1500 },
            QueryNode = options.QueryNode with { GrowingBytesMax = 1 << 20 },
        });
        return world.Play(new IteratorRun(world, new Random(seed)).StoryAsync);
    }

    private async Task StoryAsync()
    {
        var create = Wire.Create(Name, shards: 1 + (world.Seed / 4 % 3), hasText: true);
        var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
        schema.Fields.Single(f => f.Name == "vec").TypeParams[0].Value = $"{Dim}"; // Long enough for every path of the SIMD kernels.
        create.Schema = Google.Protobuf.MessageExtensions.ToByteString(schema);
        await _client.UntilOkAsync("create", (s, c) => s.CreateCollection(create.Sent(), c));
        var metric = await IndexAndLoadAsync();
        await UpsertAsync(Enumerable.Range(0, Rows).Select(key => (long)key));

        var dense = Wire.Search(Name, "", Vector(), topK: 1, ConsistencyLevel.Strong, guarantee: 0);
        var text = Wire.SearchText(Name, $"{Wire.Words[0]} {Wire.Words[1]}", ConsistencyLevel.Strong, guarantee: 0);
        var reads = new List<PagedRead> { new(world, _client, Paging.Query, dense, pageRows: 12) };
        foreach (var (field, paging) in from f in (string[])["vec", "sparse"] from p in Enum.GetValues<Paging>()[1..] select (f, p))
        {
            // An iterator without a token must know its metric, in order to set the range.
            var search = (field == "vec" ? dense : text).Clone();
            search.SearchParams.Clear();
            search.SearchParams.Add(Pair("anns_field", field));
            search.SearchParams.Add(paging == Paging.Range && field == "vec" ? [Pair("metric_type", metric)] : []);
            reads.Add(new(world, _client, paging, search, pageRows: random.Next(7, 15)));
        }

        var faults = new NodeFaults(world).RunAsync(Roles.QueryNode, () => reads.Exists(read => !read.HasEnded));
        while (reads.FindAll(read => !read.HasEnded) is { Count: > 0 } open && !world.Violations.Any)
        {
            foreach (var read in open)
            {
                await read.NextAsync();
            }

            await DisturbAsync();
        }

        await faults;
        reads.ForEach(Check);
        if (reads.Exists(read => read.Rejection?.Contains("BM25", StringComparison.Ordinal) == true))
        {
            Happened.Shared.Add(LeftSnapshot); // The one without a token was rejected for that reason.
        }
    }

    private void Check(PagedRead read)
    {
        var expected = _texts.Where(row => row.Key % 2 == 0 && (!read.IsText || row.Value.Split(' ').Intersect(Wire.Words[..2]).Any()));
        var found = read.Keys.Where(key => key % 2 == 0).ToList();
        var repeated = found.CountBy(key => key).Where(key => key.Value > 1).Select(key => key.Key).ToList();

        // Without a token, the pages are range searches: they are rejected if the statistics are gone, and follow a new index's scores.
        var isRange = read.Paging == Paging.Range;
        var missing = isRange && read.IsText && read.Rejection is not null ? [] : expected.Select(row => row.Key).Except(found).ToList();
        if (missing.Count + repeated.Count > 0 && !(isRange && _isIndexReplaced) && !world.Violations.Any)
        {
            world.Violations.Add(
                Rule, $"{read}: missing [{string.Join(' ', missing)}], repeated [{string.Join(' ', repeated)}] {read.Rejection}");
        }
    }

    private async Task DisturbAsync()
    {
        long[] changed = [.. Enumerable.Range(0, Rows / 2).Where(_ => random.Next(3) == 0).Select(n => (2L * n) + 1)];
        switch (random.Next(8))
        {
            case 0 or 1:
                await UpsertAsync(changed);
                break;
            case 2 or 3:
                var delete = new DeleteRequest { CollectionName = Name, Expr = $"id in [{string.Join(',', changed.Append(1))}]" };
                await _client.UntilOkAsync("delete", async (s, c) => (await s.Delete(delete.Sent(), c)).Status);
                break;
            case 4 when world.Seed % 3 > 0:
                await _client.UntilOkAsync("release", (s, c) => s.ReleaseCollection(new() { CollectionName = Name }, c));
                foreach (var field in (string[])["vec", "sparse"])
                {
                    var drop = new DropIndexRequest { CollectionName = Name, FieldName = field, IndexName = field };
                    await _client.UntilOkAsync("drop index", (s, c) => s.DropIndex(drop.Sent(), c));
                }

                await IndexAndLoadAsync();
                _isIndexReplaced = true;
                Happened.Shared.Add(IndexReplaced);
                break;
            case 5:
                var life = world.Generation;
                world.Kill();
                await world.LaterThanAsync(life);
                break;
            default:
                await _client.UntilOkAsync("flush", async (s, c) => (await s.Flush(new() { CollectionNames = { Name } }, c)).Status);
                await world.DelayAsync(TimeSpan.FromSeconds(4)); // Long enough to compact, index and evict.
                break;
        }
    }

    /// <summary>Returns the metric of the dense index.</summary>
    private async Task<string> IndexAndLoadAsync()
    {
        var (dense, text, metric) = (Wire.Index(Name), Wire.TextIndex(Name), s_metrics[random.Next(s_metrics.Length)]);
        dense.ExtraParams.Clear();
        dense.ExtraParams.Add([Pair("metric_type", metric), Pair("index_type", s_types[random.Next(s_types.Length)])]);
        text.ExtraParams.Add(Pair("params", $$"""{"bm25_k1": {{random.Next(1, 4)}}}"""));
        await _client.UntilOkAsync("index", (s, c) => s.CreateIndex(dense.Sent(), c));
        await _client.UntilOkAsync("text index", (s, c) => s.CreateIndex(text.Sent(), c));
        await _client.UntilOkAsync("load", (s, c) => s.LoadCollection(new() { CollectionName = Name }, c));
        return metric;
    }

    private async Task UpsertAsync(IEnumerable<long> keys)
    {
        foreach (var batch in keys.Chunk(20))
        {
            var fields = Wire.Fields([.. batch.Select(key => (key, 0L))], hasText: true).ToList();
            fields[2].Vectors = new() { Dim = Dim, FloatVector = new() { Data = { batch.SelectMany(_ => Vector()) } } };
            fields[3].Scalars.StringData = new()
            {
                Data = { batch.Select(key => _texts[key] = string.Join(' ', random.GetItems(Wire.Words, random.Next(1, 7)))) },
            };
            var upsert = new UpsertRequest { CollectionName = Name, NumRows = (uint)batch.Length, FieldsData = { fields } };
            await _client.UntilOkAsync("upsert", async (s, c) => (await s.Upsert(upsert.Sent(), c)).Status);
        }
    }

    private float[] Vector() => [.. Enumerable.Range(0, Dim).Select(_ => random.NextSingle() - 0.5f)];
}
