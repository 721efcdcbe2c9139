using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Applies DDL commands directly to a metadata store, without logs or terms.</summary>
internal sealed class DdlCoordinator(MemoryMetaStore meta) : FakeCoordinator
{
    public List<DdlCommand> Commands { get; } = [];

    /// <summary>What a compaction that is asked for comes to.</summary>
    public Func<long, CollectionId, CompactionRecord> Compaction { get; set; } = (id, collection) =>
        new CompactionRecord(id, collection, Timestamp.Zero, []);

    /// <summary>What the end of an import, which began before it was waited for, makes of the collection.</summary>
    public Func<CollectionRecord, CollectionRecord> ImportsEnd { get; set; } = collection => collection;

    public override async ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct)
    {
        ThrowIfFailing();
        Commands.Add(command);
        switch (command)
        {
            case CreateDatabase c:
                return await PutAsync(
                    CatalogKeys.Database(c.Database), CatalogCodec.Encode(new DatabaseRecord(c.Database, NextId(), Now(), c.Properties)));
            case DropDatabase c:
                return await DeleteAsync(CatalogKeys.Database(c.Database));
            case CreateCollection c:
                return await CreateAsync(c);
            case DropCollection c:
                return await DeleteAsync(
                    CatalogKeys.Collection((await FindAsync(c.Database, c.Name)).Id), CatalogKeys.CollectionName(c.Database, c.Name));
            case RenameCollection c:
                var renamed = (await FindAsync(c.Database, c.Name)) with { Name = c.NewName, Database = c.NewDatabase ?? c.Database };
                await DeleteAsync(CatalogKeys.CollectionName(c.Database, c.Name));
                await PutAsync(CatalogKeys.CollectionName(renamed.Database, c.NewName), CatalogCodec.Encode(renamed.Id.Value));
                return await SaveAsync(renamed);
            case AlterCollection c:
                var altered = await FindAsync(c.Database, c.Name);
                return await SaveAsync(
                    altered with { Properties = altered.Properties.SetItems(c.Set).RemoveRange(c.Remove), UpdatedAt = Now() });
            case AlterDatabase c:
                var database = CatalogCodec.Database((await meta.GetAsync(CatalogKeys.Database(c.Database), ct))!);
                return await PutAsync(CatalogKeys.Database(c.Database), CatalogCodec.Encode(
                    database with { Properties = database.Properties.RemoveRange(c.Remove).SetItems(c.Set) }));
            case AddField c:
                var wider = await FindAsync(c.Database, c.Collection);
                return await SaveAsync(wider with
                {
                    Schema = wider.Schema with
                    {
                        Version = wider.Schema.Version + 1,
                        Fields = wider.Schema.Fields.Add(c.Field with { Id = new FieldId(wider.Schema.Fields.Max(f => f.Id.Value) + 1) }),
                    },
                    UpdatedAt = Now(),
                });
            case AlterField c:
                var longer = await FindAsync(c.Database, c.Collection);
                return await SaveAsync(longer with
                {
                    Schema = longer.Schema with { Fields = longer.Schema.Fields.Replace(longer.Schema.Find(c.Field.Name)!, c.Field) },
                });
            case AlterIndex c:
                var indexed = await FindAsync(c.Database, c.Collection);
                var index = indexed.Indexes.Single(i => i.Name == c.IndexName);
                return await SaveAsync(indexed with
                {
                    Indexes = indexed.Indexes.Replace(index, index with { Params = index.Params.RemoveRange(c.Remove).SetItems(c.Set) }),
                });
            case CreatePartition c:
                var grown = await FindAsync(c.Database, c.Collection);
                return await SaveAsync(
                    grown with
                    {
                        Partitions = grown.Partitions.Add(new PartitionRecord(
                            new PartitionId(NextId()), c.Name, DdlState.Created, Now()) { IsReleased = grown.IsLoadedByPartition })
                    });
            case DropPartition c:
                var shrunk = await FindAsync(c.Database, c.Collection);
                return await SaveAsync(shrunk with { Partitions = shrunk.Partitions.RemoveAll(p => p.Name == c.Name) });
            case TruncateCollection c:
                var full = await FindAsync(c.Database, c.Name);
                return await SaveAsync(
                    full with { Partitions = [.. full.Partitions.Select(p => p with { Id = new PartitionId(NextId()) })] });
            case CreateAlias c:
                return await PutAsync(CatalogKeys.Alias(c.Database, c.Alias),
                    CatalogCodec.Encode(new AliasRecord(c.Database, c.Alias, (await FindAsync(c.Database, c.Collection)).Id, Now())));
            case AlterAlias c:
                return await PutAsync(CatalogKeys.Alias(c.Database, c.Alias),
                    CatalogCodec.Encode(new AliasRecord(c.Database, c.Alias, (await FindAsync(c.Database, c.Collection)).Id, Now())));
            case DropAlias c:
                return await DeleteAsync(CatalogKeys.Alias(c.Database, c.Alias));
            case CreateIndex c:
                return await CreateIndexAsync(c);
            case DropIndex c:
                var bare = await FindAsync(c.Database, c.Collection);
                return await SaveAsync(
                    bare with
                    {
                        Indexes = bare.Indexes.RemoveAll(i => i.Name == c.IndexName || bare.Schema.Find(i.Field)!.Name == c.Field)
                    });
            case ChangeAccess c:
                return await PutAsync(CatalogKeys.Access, CatalogCodec.Encode(c.Record));
            case CompactCollection c:
                var compacted = (await FindAsync(c.Database, c.Name)).Id;
                return await PutAsync(CatalogKeys.Compaction(compacted, c.Id), CatalogCodec.Encode(Compaction(c.Id, compacted)));
            case AwaitImports c:
                var importing = CatalogCodec.Collection((await meta.GetAsync(CatalogKeys.Collection(c.Collection), ct))!);
                return await SaveAsync(ImportsEnd(importing));
            case LoadCollection { PrewarmTimeToLive: { } ttl } c:
                return await SaveAsync(await FindAsync(c.Database, c.Name) with { Prewarm = new PrewarmRecord(Now(), ttl) });
            case LoadCollection c:
                return await SaveAsync(PartitionLoading.Load(await FindAsync(c.Database, c.Name), c.Partitions) with
                {
                    Replicas = c.Replicas,
                    ResourceGroups = c.ResourceGroups,
                });
            case MoveShards:
                return 0; // the test writes where they are
            case ReleaseCollection c:
                return await SaveAsync(PartitionLoading.Release(await FindAsync(c.Database, c.Name), c.Partitions));
            default:
                throw new NotSupportedException(command.ToString());
        }
    }

    public ValueTask<long> PutSegmentAsync(SegmentRecord segment) =>
        new(PutAsync(CatalogKeys.Segment(segment.Collection, segment.Id), CatalogCodec.Encode(segment)));

    public ValueTask<long> PutCheckpointAsync(ChannelCheckpoint checkpoint) =>
        new(PutAsync(CatalogKeys.Checkpoint(checkpoint.Channel), CatalogCodec.Encode(checkpoint)));

    public async Task<CollectionRecord> FindAsync(string database, string name)
    {
        var id = await meta.GetAsync(CatalogKeys.CollectionName(database, name), default)
            ?? throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"fake: no collection {name}");
        return CatalogCodec.Collection((await meta.GetAsync(CatalogKeys.Collection(new CollectionId(CatalogCodec.Number(id))), default))!);
    }

    private async Task<long> CreateAsync(CreateCollection c)
    {
        var id = new CollectionId(NextId());
        var now = Now();
        var fields = c.Schema.Fields.Select((f, i) => f with { Id = new FieldId(FieldId.FirstUserField.Value + i) }).ToImmutableArray();
        await PutAsync(CatalogKeys.CollectionName(c.Database, c.Schema.Name), CatalogCodec.Encode(id.Value));
        return await SaveAsync(new CollectionRecord
        {
            Id = id,
            Database = c.Database,
            Name = c.Schema.Name,
            Schema = c.Schema with { Fields = fields },
            State = DdlState.Created,
            Channels = [.. Enumerable.Range(0, c.Shards).Select(i => VChannel.Of(new PChannel($"p{i % 2}"), id, i))],
            Partitions = [new PartitionRecord(new PartitionId(NextId()), CollectionRecord.DefaultPartition, DdlState.Created, now)],
            Consistency = c.Consistency,
            Properties = c.Properties,
            CreatedAt = now,
            UpdatedAt = now,
        });
    }

    private async Task<long> CreateIndexAsync(CreateIndex c)
    {
        var record = await FindAsync(c.Database, c.Collection);
        var metric = Enum.Parse<MetricType>(c.Params.GetValueOrDefault("metric_type", "COSINE"), ignoreCase: true);
        var index = new IndexRecord
        {
            Id = NextId(),
            Name = c.IndexName.Length > 0 ? c.IndexName : c.Field,
            Field = record.Schema.Find(c.Field)!.Id,
            IndexType = c.Params.GetValueOrDefault("index_type", "AUTOINDEX"),
            Metric = metric,
            Params = c.Params,
        };
        return await SaveAsync(record with { Indexes = record.Indexes.Add(index) });
    }

    private Task<long> SaveAsync(CollectionRecord record) => PutAsync(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record));

    private async Task<long> PutAsync(string key, ReadOnlyMemory<byte> value) =>
        (await meta.TransactAsync([], [new MetaOperation.Put(key, value)], default)).Revision;

    private async Task<long> DeleteAsync(params string[] keys) =>
        (await meta.TransactAsync([], [.. keys.Select(k => new MetaOperation.Delete(k))], default)).Revision;
}
