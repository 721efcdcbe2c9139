using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Values;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Catalog;
using ConsistencyLevel = MiniMilvus.Core.Schema.ConsistencyLevel;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;
using SchemaComparison = MiniMilvus.Core.Schema.SchemaComparison;
using WireSchema = MiniMilvus.Contracts.Wire.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Collections: create, drop, describe, list, rename, alter.</summary>
internal sealed class CollectionHandler(Catalog catalog, SchemaValidator validator, PropertyRules propertyRules, ProxyOptions options)
{
    public async ValueTask<Status> CreateAsync(
        string database, CreateCollectionRequest request, Func<string, bool> mayDescribe, CancellationToken ct)
    {
        var wire = Parse(request);
        var snapshot = await catalog.FreshAsync(ct);
        var properties = TimeZones.Inherit(request.Properties.ToDictionary(), snapshot.FindDatabase(database), wire);
        foreach (var field in wire.Fields)
        {
            TextValues.ParseDefault(field, properties);
        }

        var schema = AnalyzerRules.WithVersions(wire.ToCore(request.CollectionName));
        // A repeat is not validated: an earlier release may have accepted analyzer parameters that the current version rejects.
        if (Catalog.Find(snapshot, database, schema.Name) is not { } existing
            || SchemaComparison.Difference(existing.Schema, schema) is not null)
        {
            validator.Validate(schema);
        }

        var shards = request.ShardsNum == 0 ? 1 : request.ShardsNum;
        if (shards < 1 || shards > options.ShardsMax)
        {
            throw MiniMilvusException.Invalid($"shards_num: expected 1 to {options.ShardsMax}, found {request.ShardsNum}");
        }

        if (request.NumPartitions != 0 && schema.PartitionKey is null)
        {
            throw MiniMilvusException.Invalid("num_partitions should only be specified with partition key field enabled");
        }

        if (request.NumPartitions < 0 || request.NumPartitions > options.PartitionsMax)
        {
            throw MiniMilvusException.Invalid($"num_partitions: expected 1 to {options.PartitionsMax}, found {request.NumPartitions}");
        }

        if (!Enum.IsDefined(request.ConsistencyLevel))
        {
            throw MiniMilvusException.Invalid($"consistency_level: expected 0 to 4, found {(int)request.ConsistencyLevel}");
        }

        propertyRules.Check(request.Properties.ToDictionary(), schema);
        DocumentRule.Of(properties, schema);
        var consistency = PropertyRules.Consistency(properties) ?? (ConsistencyLevel)request.ConsistencyLevel;
        Catalog.RequireDatabase(snapshot, database);
        if (IsThereAlready(snapshot, database, schema, shards, mayDescribe))
        {
            return StatusMapper.Success();
        }

        CheckRoom(snapshot, database);
        try
        {
            await catalog.ExecuteAsync(new CreateCollection(database, schema, shards, consistency, properties), ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.CollectionAlreadyExists)
        {
            // Somebody created it in between: the same schema is as good as ours.
            if (!IsThereAlready(await catalog.FreshAsync(ct), database, schema, shards, mayDescribe))
            {
                throw;
            }
        }

        return StatusMapper.Success();
    }

    public async ValueTask<Status> DropAsync(string database, string name, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        Catalog.RequireDatabase(snapshot, database);
        if (Catalog.Find(snapshot, database, name) is not { } collection)
        {
            return StatusMapper.Success(); // as in Milvus: dropping what is not there is no error
        }

        if (collection.Name != name)
        {
            throw MiniMilvusException.Invalid($"cannot drop the collection via alias = {name}: expected its name '{collection.Name}'");
        }

        if (snapshot.AliasesOf(collection.Id) is { IsEmpty: false } aliases)
        {
            throw MiniMilvusException.Invalid(
                $"collection '{name}' has aliases ({string.Join(", ", aliases.Select(a => a.Alias))}); drop them first");
        }

        await catalog.ExecuteAsync(new DropCollection(database, name), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<TruncateCollectionResponse> TruncateAsync(string database, string name, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, name, ct);
        await catalog.ExecuteAsync(new TruncateCollection(database, collection.Name), ct);
        return new TruncateCollectionResponse { Status = StatusMapper.Success() };
    }

    public async ValueTask<BoolResponse> HasAsync(string database, HasCollectionRequest request, CancellationToken ct) => new()
    {
        Status = StatusMapper.Success(),
        Value = Catalog.Find(await catalog.FreshAsync(ct), database, request.CollectionName) is { } collection
            && (request.TimeStamp == 0 || request.TimeStamp >= collection.CreatedAt.Value),
    };

    public async ValueTask<DescribeCollectionResponse> DescribeAsync(
        string database, DescribeCollectionRequest request, CancellationToken ct) =>
        Describe(await catalog.FreshAsync(ct), database, request);

    /// <summary>From the cached picture, or from a fresh one when it is not there.</summary>
    public async ValueTask<DescribeCollectionResponse> DescribeKnownAsync(
        string database, DescribeCollectionRequest request, CancellationToken ct) =>
        Catalog.Find(catalog.Current, database, request.CollectionName) is null
            ? await DescribeAsync(database, request, ct)
            : Describe(catalog.Current, database, request);

    private static DescribeCollectionResponse Describe(CatalogSnapshot snapshot, string database, DescribeCollectionRequest request)
    {
        Catalog.RequireDatabase(snapshot, database);
        if (request.CollectionName.Length > 0 && Catalog.Find(snapshot, database, request.CollectionName) is null)
        {
            // Milvus words this error differently here, and pymilvus's has_collection matches on it.
            throw MiniMilvusException.NotFound(
                ErrorReason.CollectionNotFound, $"can't find collection[database={database}][collection={request.CollectionName}]");
        }

        var collection = request.CollectionName.Length > 0
            ? Catalog.Require(snapshot, database, request.CollectionName)
            : Catalog.Require(snapshot, database, new Core.CollectionId(request.CollectionID));
        if (request.TimeStamp > 0 && request.TimeStamp < collection.CreatedAt.Value)
        {
            throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound,
                $"can't find collection[database={database}][collection={collection.Name}]: it was created after {request.TimeStamp}");
        }

        var answer = new DescribeCollectionResponse
        {
            Status = StatusMapper.Success(),
            Schema = collection.Schema.ToWire(collection.Name),
            CollectionID = collection.Id.Value,
            CreatedTimestamp = collection.CreatedAt.Value,
            CreatedUtcTimestamp = (ulong)collection.CreatedAt.UnixMilliseconds,
            ShardsNum = collection.Channels.Length,
            ConsistencyLevel = (Contracts.Wire.Common.ConsistencyLevel)collection.Consistency,
            CollectionName = collection.Name,
            DbName = collection.Database,
            DbId = snapshot.FindDatabase(collection.Database)?.Id ?? 0,
            NumPartitions = Catalog.PartitionsOf(collection).Count(),
            UpdateTimestamp = collection.UpdatedAt.Value,
            UpdateTimestampStr = collection.UpdatedAt.Value.ToString(CultureInfo.InvariantCulture),
        };
        answer.Schema.DbName = collection.Database;
        TextValues.FormatDefaults(answer.Schema, TimeZones.Of(collection));
        answer.VirtualChannelNames.AddRange(collection.Channels.Select(c => c.Name));
        answer.PhysicalChannelNames.AddRange(collection.Channels.Select(c => c.PChannel.Name));
        answer.Aliases.AddRange(snapshot.AliasesOf(collection.Id).Select(a => a.Alias));
        answer.Properties.AddPairs(collection.Properties);
        return answer;
    }

    /// <summary>Of all or none: the first that is missing is the answer's status.</summary>
    public async ValueTask<BatchDescribeCollectionResponse> DescribeAllAsync(
        string database, BatchDescribeCollectionRequest request, CancellationToken ct)
    {
        var asked = request.CollectionName.Select(name => new DescribeCollectionRequest { CollectionName = name })
            .Concat(request.CollectionID.Select(id => new DescribeCollectionRequest { CollectionID = id }));
        var answer = new BatchDescribeCollectionResponse { Status = StatusMapper.Success() };
        foreach (var one in asked)
        {
            answer.Responses.Add(await DescribeAsync(database, one, ct));
        }

        return answer;
    }

    /// <summary>The parallel arrays always have equal length: clients index them.</summary>
    public async ValueTask<ShowCollectionsResponse> ShowAsync(
        string database, ShowCollectionsRequest request, Func<CollectionRecord, bool> isVisible, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        Catalog.RequireDatabase(snapshot, database);
        var answer = new ShowCollectionsResponse { Status = StatusMapper.Success() };
        var wanted = request.CollectionNames.ToHashSet(StringComparer.Ordinal);
        foreach (var collection in Catalog.CollectionsOf(snapshot, database).Where(isVisible))
        {
            if ((request.Type == ShowType.InMemory && !collection.IsLoaded) || (wanted.Count > 0 && !wanted.Contains(collection.Name)))
            {
                continue;
            }

            answer.CollectionNames.Add(collection.Name);
            answer.CollectionIds.Add(collection.Id.Value);
            answer.CreatedTimestamps.Add(collection.CreatedAt.Value);
            answer.CreatedUtcTimestamps.Add((ulong)collection.CreatedAt.UnixMilliseconds);
            answer.InMemoryPercentages.Add(collection.IsLoaded ? 100 : 0);
            answer.QueryServiceAvailable.Add(collection.IsLoaded);
            answer.ShardsNum.Add(collection.Channels.Length);
        }

        return answer;
    }

    public async ValueTask<Status> RenameAsync(string database, RenameCollectionRequest request, Requester? requester, CancellationToken ct)
    {
        validator.Name("collection", request.NewName);
        var collection = await catalog.FreshCollectionAsync(database, request.OldName, ct);
        if (collection.Name != request.OldName)
        {
            throw MiniMilvusException.Invalid(
                $"unsupported use an alias to rename collection: '{request.OldName}' is an alias of '{collection.Name}'");
        }

        var target = request.NewDBName.Length > 0 ? request.NewDBName : database;
        Catalog.RequireDatabase(catalog.Current, target);
        if (target == database && request.NewName == collection.Name)
        {
            throw MiniMilvusException.Invalid("collection name or database name should be different: "
                + $"duplicated new collection name {database}:{collection.Name} with other collection name or alias");
        }

        if (target != database)
        {
            CheckRoom(catalog.Current, target);
        }

        await catalog.ExecuteAsync(
            new RenameCollection(database, collection.Name, request.NewName) { NewDatabase = target, Requester = requester }, ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> AlterAsync(string database, AlterCollectionRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        if (request.CollectionID != 0 && request.CollectionID != collection.Id.Value)
        {
            throw MiniMilvusException.Invalid($"collectionID {request.CollectionID} is not the id of collection '{collection.Name}'");
        }

        if (request.Properties.Count == 0 && request.DeleteKeys.Count == 0)
        {
            throw MiniMilvusException.Invalid("alter collection: expected properties to set or keys to delete, found neither");
        }

        propertyRules.Check(request.Properties.ToDictionary(), collection.Schema);
        var altered = collection.Properties.SetItems(request.Properties.ToDictionary()).RemoveRange(request.DeleteKeys);
        DocumentRule.Of(altered, collection.Schema);
        await catalog.ExecuteAsync(new AlterCollection(
            database, collection.Name, TimeZones.Checked(request.Properties.ToDictionary()), TimeZones.Deleted(request.DeleteKeys)), ct);
        return StatusMapper.Success();
    }

    /// <summary>A database may have a limit of its own.</summary>
    public static void CheckRoom(CatalogSnapshot snapshot, string database)
    {
        if (snapshot.FindDatabase(database) is { } record && record.Properties.TryGetValue("database.max.collections", out var text)
            && int.TryParse(text, CultureInfo.InvariantCulture, out var limit) && limit >= 0
            && Catalog.CollectionsOf(snapshot, database).Count() is var found && found >= limit)
        {
            throw MiniMilvusException.Invalid(ErrorReason.TooManyCollections,
                $"exceeded the limit number of collections[database={database}][limit={limit}]: it has {found}");
        }
    }

    private static WireSchema Parse(CreateCollectionRequest request)
    {
        try
        {
            return WireSchema.Parser.ParseFrom(request.Schema);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw MiniMilvusException.Invalid($"schema: {request.Schema.Length} bytes are not a valid CollectionSchema: {e.Message}");
        }
    }

    private static bool IsThereAlready(
        CatalogSnapshot snapshot, string database, CoreSchema schema, int shards, Func<string, bool> mayDescribe)
    {
        if (Catalog.Find(snapshot, database, schema.Name) is not { } existing)
        {
            return false;
        }

        if (existing.Name != schema.Name)
        {
            throw MiniMilvusException.Conflict(ErrorReason.AliasNameConflict,
                $"collection name [{schema.Name}] conflicts with an existing alias, please choose a unique name");
        }

        var difference = existing.Channels.Length == shards
            ? SchemaComparison.Difference(existing.Schema, schema)
            : $"expected {existing.Channels.Length} shards, found {shards}";
        if (difference is null)
        {
            return true;
        }

        var detail = mayDescribe(schema.Name) ? difference : "choose another name";
        throw MiniMilvusException.Conflict(ErrorReason.CollectionAlreadyExists,
            $"create duplicate collection with different parameters, collection: {schema.Name}: {detail}");
    }
}
