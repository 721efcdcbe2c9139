using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Compaction;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Flush;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Search;
using MiniMilvus.Proxy.Snapshots;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy;

/// <summary>Wires the proxy from what it is given.</summary>
internal static class ProxyServices
{
    public static ProxyHandlers Compose(ProxyDependencies given, ProxyMetrics metrics)
    {
        var (coordinator, options, time) = (given.Coordinator, given.Options, given.Time);
        var catalog = new Catalog(coordinator, given.Catalog, options, time);
        var floors = new ReadFloors(given.Catalog);
        var reader = new QueryFanOut(given.QueryNodes, given.Streaming, floors, options, time, given.Loggers.CreateLogger<QueryFanOut>());
        var streaming = given.Streaming;
        var timestamps = new ReadTimestampResolver(coordinator, reader, floors, options, time);
        var retriever = new Retriever(reader);
        var planner = new SearchPlanner(options);
        var searcher = new Searcher(reader, metrics, given.Stations);
        var grouped = new GroupedSearcher(searcher, options);
        var rowRouter = new RowRouter(options, new TokenForwarder(options.RequestBytesMax, given.LogEntryBytesMax));
        var runner = new WriteRunner(streaming, catalog, coordinator, given.Room, reader.RecordWrite, options, time);
        var keyReader = new KeyReader(retriever, streaming, given.Catalog, given.Files, given.Log, options, time);
        var catalogGuard = new CatalogGuard(given.Catalog, options, time);
        var plans = new PlanServices(
            catalog,
            rowRouter,
            new KeyGuard(streaming, given.Catalog, timestamps, keyReader),
            new KeyGenerator(coordinator, given.ReadDeploymentId),
            new FilterMatcher(catalog, timestamps, retriever, keyReader, rowRouter, given.Room, options),
            timestamps,
            retriever,
            new DocumentReader(streaming, timestamps, retriever, keyReader, options),
            new Tombstones(streaming),
            streaming, given.Stations, options);
        var locks = new RowLocks(options, time);
        var versioned = new VersionedWriter(plans, runner, coordinator, metrics);
        var schemas = new SchemaValidator(options);
        var properties = new PropertyRules(given.Loggers.CreateLogger<PropertyRules>());
        var changes = new AccessChanges(catalog, given.Access, coordinator);
        var counter = new RowCounter(catalog, timestamps, retriever);
        return new ProxyHandlers(
            new RpcGuard(given.Catalog, given.Room, time, metrics, given.Stations, given.Loggers.CreateLogger<MilvusGrpcService>()),
            catalogGuard,
            new DatabaseRestrictions(given.Catalog),
            (database, request, key, convert, mayRepeatIn) =>
                new WriteCall(database, request, key, convert, mayRepeatIn, given.Access.FormerOwners, streaming),
            new SystemHandler(coordinator, catalog, options, given.MeasureProcess, given.FindProblem),
            new CollectionHandler(catalog, schemas, properties, options),
            new FieldHandler(catalog, schemas),
            new FunctionHandler(catalog),
            new PartitionHandler(catalog, counter, options),
            new AliasHandler(catalog, schemas),
            new DatabaseHandler(catalog, schemas, properties),
            new IndexHandler(catalog, given.AskOpenShards, options),
            new LoadHandler(catalog, given.QueryNodes),
            new PrewarmHandler(catalog, given.QueryNodes),
            new ReplicaHandler(catalog),
            counter,
            new FiguresHandler(catalog, new CollectionTable(given.AskOpenShards, options, time)),
            new SegmentHandler(catalog, given.QueryNodes),
            new ResourceGroupHandler(catalog, schemas),
            new InsertHandler(plans, new RowValidator(options), runner, versioned, locks, coordinator, given.Room, metrics),
            new DeleteHandler(plans, runner, versioned, locks, coordinator, metrics),
            new SearchHandler(catalog, planner, timestamps, searcher, grouped, retriever, given.Room, options),
            new HybridSearchHandler(catalog, planner, timestamps, searcher, grouped, retriever, given.Room, options),
            new QueryHandler(catalog, catalogGuard, timestamps, retriever, options),
            new AnalyzerHandler(catalog, given.Room),
            new FlushHandler(catalog, streaming, coordinator, time),
            new CompactionHandler(catalog, coordinator),
            new ImportHandler(catalog, given.Access.FormerOwners, coordinator, given.Imports, options),
            new SnapshotHandler(catalog, coordinator),
            new RestoreHandler(catalog, coordinator),
            new UserHandler(changes, given.Access, schemas),
            new RoleHandler(changes, schemas),
            new PrivilegeGroupHandler(changes, schemas),
            new AccessBackupHandler(changes, given.Access),
            new RowWriter(plans, new RowValidator(options), runner, metrics));
    }

    /// <summary>Null where there is no place for files.</summary>
    public static ImportRunner? Importing(ProxyDependencies given, RowWriter writer)
    {
        if (given.Imports is not { } place)
        {
            return null;
        }

        var catalog = new Catalog(given.Coordinator, given.Catalog, given.Options, given.Time);
        return new ImportRunner(
            place, catalog, given.Catalog, writer, given.Streaming, given.Options, given.Time, given.Loggers.CreateLogger<ImportRunner>());
    }
}
