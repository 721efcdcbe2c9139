using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Databases: namespaces of collections.</summary>
internal sealed class DatabaseHandler(Catalog catalog, SchemaValidator validator, PropertyRules propertyRules)
{
    public async ValueTask<Status> CreateAsync(CreateDatabaseRequest request, CancellationToken ct)
    {
        validator.Name("database", request.DbName);
        DatabaseRestrictions.Validate(request.Properties.ToDictionary());
        var snapshot = await catalog.FreshAsync(ct);
        if (request.DbName == Catalog.DefaultDatabase || snapshot.FindDatabase(request.DbName) is not null)
        {
            throw MiniMilvusException.Conflict(ErrorReason.DatabaseAlreadyExists, $"database already exist: {request.DbName}");
        }

        propertyRules.CheckDatabase(request.Properties.ToDictionary());
        await catalog.ExecuteAsync(new CreateDatabase(request.DbName, TimeZones.Checked(request.Properties.ToDictionary())), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> AlterAsync(string name, AlterDatabaseRequest request, CancellationToken ct)
    {
        var id = (await DescribeAsync(name, ct)).DbID;
        if (request.DbId is not ("" or "0") && request.DbId != $"{id}")
        {
            throw MiniMilvusException.Invalid($"db_id {request.DbId} is not the id of database '{name}'");
        }

        if (request.Properties.Count == 0 && request.DeleteKeys.Count == 0)
        {
            throw MiniMilvusException.Invalid("alter database: expected properties to set or keys to delete, found neither");
        }

        propertyRules.CheckDatabase(request.Properties.ToDictionary());
        DatabaseRestrictions.Validate(request.Properties.ToDictionary());
        await catalog.ExecuteAsync(
            new AlterDatabase(name, TimeZones.Checked(request.Properties.ToDictionary()), TimeZones.Deleted(request.DeleteKeys)), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> DropAsync(DropDatabaseRequest request, Func<CollectionRecord, bool> isVisible, CancellationToken ct)
    {
        if (request.DbName == Catalog.DefaultDatabase)
        {
            throw MiniMilvusException.Invalid("the default database cannot be dropped");
        }

        var snapshot = await catalog.FreshAsync(ct);
        if (snapshot.FindDatabase(request.DbName) is null)
        {
            return StatusMapper.Success(); // as in Milvus
        }

        if (Catalog.CollectionsOf(snapshot, request.DbName).FirstOrDefault() is { } collection)
        {
            var found = isVisible(collection) ? $"the collection '{collection.Name}'" : "a collection";
            throw MiniMilvusException.Invalid($"database '{request.DbName}' not empty: it has {found}; drop its collections first");
        }

        await catalog.ExecuteAsync(new DropDatabase(request.DbName), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<ListDatabasesResponse> ListAsync(Func<string, bool> isVisible, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var answer = new ListDatabasesResponse { Status = StatusMapper.Success() };
        if (snapshot.FindDatabase(Catalog.DefaultDatabase) is null && isVisible(Catalog.DefaultDatabase))
        {
            answer.DbNames.Add(Catalog.DefaultDatabase);
            answer.CreatedTimestamp.Add(0);
            answer.DbIds.Add(0);
        }

        foreach (var database in snapshot.Databases.Values.Where(d => isVisible(d.Name)).OrderBy(d => d.Name, StringComparer.Ordinal))
        {
            answer.DbNames.Add(database.Name);
            answer.CreatedTimestamp.Add(database.CreatedAt.Value);
            answer.DbIds.Add(database.Id);
        }

        return answer;
    }

    public async ValueTask<DescribeDatabaseResponse> DescribeAsync(string name, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        Catalog.RequireDatabase(snapshot, name);
        var answer = new DescribeDatabaseResponse { Status = StatusMapper.Success(), DbName = name };
        if (snapshot.FindDatabase(name) is { } database)
        {
            answer.DbID = database.Id;
            answer.CreatedTimestamp = database.CreatedAt.Value;
            answer.Properties.AddPairs(database.Properties);
        }

        return answer;
    }
}
