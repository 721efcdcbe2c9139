using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Collections, but for <see cref="CollectionCreation"/> and <see cref="CollectionDescription"/>.</summary>
internal static class CollectionRoutes
{
    private static readonly TimeSpan s_flushPoll = TimeSpan.FromMilliseconds(100);

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("collections/list", async r => RestAnswer.List((await r.CallAsync(
            r.Service.ShowCollections, new ShowCollectionsRequest { DbName = r.Database })).CollectionNames)),
        ("collections/has", async r => Has(await r.CallAsync(
            r.Service.HasCollection, new HasCollectionRequest { DbName = r.Database, CollectionName = r.Collection }))),
        ("collections/create", r => CollectionCreation.CreateAsync(r, QuickDefaults.Version2)),
        ("collections/describe", r => CollectionDescription.DescribeAsync(r)),
        ("collections/drop", r => r.DoAsync(
            r.Service.DropCollection, new DropCollectionRequest { DbName = r.Database, CollectionName = r.Collection })),
        ("collections/rename", r => r.DoAsync(r.Service.RenameCollection, new RenameCollectionRequest
        {
            DbName = r.Database,
            OldName = r.Collection,
            NewName = r.Body.RequiredText("newCollectionName"),
            NewDBName = r.Body.Text("newDbName"),
        })),
        ("collections/load", r => r.DoAsync(
            r.Service.LoadCollection, new LoadCollectionRequest { DbName = r.Database, CollectionName = r.Collection })),
        ("collections/refresh_load", r => r.DoAsync(
            r.Service.LoadCollection, new LoadCollectionRequest { DbName = r.Database, CollectionName = r.Collection, Refresh = true })),
        ("collections/release", r => r.DoAsync(
            r.Service.ReleaseCollection, new ReleaseCollectionRequest { DbName = r.Database, CollectionName = r.Collection })),
        ("collections/get_load_state", LoadStateAsync),
        ("collections/get_stats", async r => RowCount((await r.CallAsync(
            r.Service.GetCollectionStatistics,
            new GetCollectionStatisticsRequest { DbName = r.Database, CollectionName = r.Collection })).Stats)),
        ("collections/alter_properties", AlterAsync),
        ("collections/drop_properties", DropPropertiesAsync),
        ("collections/flush", FlushAsync),
        ("collections/compact", CompactAsync),
        ("collections/get_compaction_state", CompactionStateAsync),
        ("collections/truncate", r => r.DoAsync(
            r.Service.TruncateCollection, new TruncateCollectionRequest { DbName = r.Database, CollectionName = r.Collection })),
    ];

    public static RestAnswer Has(BoolResponse answer) => RestAnswer.Object(json => json.WriteBoolean("has", answer.Value));

    public static RestAnswer RowCount(IEnumerable<KeyValuePair> stats) => RestAnswer.Object(json => json.WriteNumber(
        "rowCount", long.Parse(stats.First(s => s.Key == "row_count").Value, System.Globalization.CultureInfo.InvariantCulture)));

    private static async ValueTask<RestAnswer> LoadStateAsync(RestRequest r)
    {
        var (database, collection) = (r.Database, r.Collection);
        var partitions = r.Body.Texts("partitionNames");
        var state = (await r.CallAsync(r.Service.GetLoadState, new GetLoadStateRequest
        {
            DbName = database, CollectionName = collection, PartitionNames = { partitions },
        })).State;
        if (state == LoadState.NotExist)
        {
            await r.SchemaAsync(); // Says that there is no such collection.
        }

        if (state is not (LoadState.Loading or LoadState.Loaded))
        {
            return RestAnswer.Object(json => json.WriteString("loadState", WireNames<LoadState>.Of(state)));
        }

        var progress = (await r.CallAsync(r.Service.GetLoadingProgress, new GetLoadingProgressRequest
        {
            DbName = database, CollectionName = collection, PartitionNames = { partitions },
        })).Progress;
        return RestAnswer.Object(json =>
        {
            json.WriteString("loadState", WireNames<LoadState>.Of(progress >= 100 ? LoadState.Loaded : LoadState.Loading));
            json.WriteNumber("loadProgress", progress);
        });
    }

    private static ValueTask<RestAnswer> AlterAsync(RestRequest r)
    {
        var request = new AlterCollectionRequest { DbName = r.Database, CollectionName = r.Collection };
        request.Properties.AddRange(MemberNames.Properties(r.Body, MemberNames.CollectionProperties));
        return r.DoAsync(r.Service.AlterCollection, request);
    }

    private static ValueTask<RestAnswer> DropPropertiesAsync(RestRequest r)
    {
        var request = new AlterCollectionRequest { DbName = r.Database, CollectionName = r.Collection };
        request.DeleteKeys.AddRange(r.Body.Texts("propertyKeys"));
        return r.DoAsync(r.Service.AlterCollection, request);
    }

    /// <summary>Answers when the rows are in files, as Milvus does; the request's time bounds the wait.</summary>
    private static async ValueTask<RestAnswer> FlushAsync(RestRequest r)
    {
        var (database, collection) = (r.Database, r.Collection);
        var sealing = await r.CallAsync(r.Service.Flush, new FlushRequest { DbName = database, CollectionNames = { collection } });
        var state = new GetFlushStateRequest
        {
            DbName = database, CollectionName = collection, FlushTs = sealing.CollFlushTs[collection],
        };
        state.SegmentIDs.AddRange(sealing.CollSegIDs[collection].Data);
        while (!(await r.CallAsync(r.Service.GetFlushState, state)).Flushed)
        {
            await Task.Delay(s_flushPoll, r.Time, r.Aborted);
        }

        return RestAnswer.Done;
    }

    private static async ValueTask<RestAnswer> CompactAsync(RestRequest r)
    {
        var answer = await r.CallAsync(r.Service.ManualCompaction, new ManualCompactionRequest
        {
            DbName = r.Database, CollectionName = r.Collection, MajorCompaction = r.Body.Flag("isClustering"),
        });
        return RestAnswer.Object(json => json.WriteNumber("compactionID", answer.CompactionID));
    }

    private static async ValueTask<RestAnswer> CompactionStateAsync(RestRequest r)
    {
        var id = r.Body.Id(r.Body.Has("compactionID") ? "compactionID" : "jobID"); // The Node SDK sends the former.
        var answer = await r.CallAsync(r.Service.GetCompactionState, new GetCompactionStateRequest { CompactionID = id });
        return RestAnswer.Object(json =>
        {
            json.WriteNumber("compactionID", id);
            json.WriteString("state", WireNames<CompactionState>.Of(answer.State));
            json.WriteNumber("executingPlanNumber", answer.ExecutingPlanNo);
            json.WriteNumber("timeoutPlanNumber", answer.TimeoutPlanNo);
            json.WriteNumber("completedPlanNumber", answer.CompletedPlanNo);
        });
    }
}
