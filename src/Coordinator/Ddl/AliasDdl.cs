using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>Aliases: second names that move from one collection to another in one step.</summary>
internal sealed class AliasDdl(DdlContext context)
{
    public ValueTask<long> CreateAsync(CreateAlias command, CancellationToken ct) =>
        PutAsync(command, command.Collection, command.Alias, isNew: true, ct);

    public ValueTask<long> AlterAsync(AlterAlias command, CancellationToken ct) =>
        PutAsync(command, command.Collection, command.Alias, isNew: false, ct);

    public async ValueTask<long> DropAsync(DropAlias command, CancellationToken ct)
    {
        await context.RequireDatabaseAsync(command.Database, ct);
        var key = CatalogKeys.Alias(command.Database, command.Alias);
        var old = await context.Meta.GetAsync(key, ct);
        var grants = old is null
            ? new CatalogChange([], [])
            : await new AccessDdl(context).DropGrantsAsync(command.Database, command.Alias, ct);
        var former = await RememberAsync(old, ct);
        var result = await context.Meta.TransactAsync(
            [.. grants.Compares, .. former.Compares], [new MetaOperation.Delete(key), .. grants.Operations, .. former.Operations], ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Unavailable($"alias '{command.Alias}' or its grants were changed concurrently; try again");
    }

    /// <summary>Makes an alias a former name of the collection that loses it.</summary>
    private async ValueTask<CatalogChange> RememberAsync(MetaEntry? old, CancellationToken ct)
    {
        var alias = old is null ? null : CatalogCodec.Alias(old);
        if (alias is null || await context.Meta.GetAsync(CatalogKeys.Collection(alias.Collection), ct) is not { } entry)
        {
            return new CatalogChange([], []);
        }

        var record = FormerName.Add(CatalogCodec.Collection(entry), alias.Alias, await context.NowAsync(ct));
        return new CatalogChange(
            [new MetaCompare.ModRevision(entry.Key, entry.ModRevision)], [new MetaOperation.Put(entry.Key, CatalogCodec.Encode(record))]);
    }

    private async ValueTask<long> PutAsync(DdlCommand command, string collection, string alias, bool isNew, CancellationToken ct)
    {
        SchemaRules.CheckName("alias", alias);
        var database = command.Database;
        var (record, entry) = await context.RequireAsync(database, collection, ct);
        command.Requester?.RequireAuthorized(record);
        var named = CatalogKeys.CollectionName(database, alias);
        if (await context.Meta.GetAsync(named, ct) is not null)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.AliasNameConflict, $"collection name [{alias}] conflicts with an existing collection, and can not be an alias");
        }

        var key = CatalogKeys.Alias(database, alias);
        var old = await context.Meta.GetAsync(key, ct);
        if (isNew && old is not null)
        {
            return CatalogCodec.Alias(old).Collection == record.Id
                ? old.ModRevision
                : throw MiniMilvusException.Conflict(
                    ErrorReason.AliasAlreadyExists, $"{alias} is alias to another collection: alias already exist");
        }

        if (!isNew && old is null)
        {
            throw MiniMilvusException.NotFound(ErrorReason.AliasNotFound, $"alias not found[database={database}][alias={alias}]");
        }

        var former = await RememberAsync(old, ct);

        // Grants on the alias apply from this time (C7), so a repeated request must not advance it.
        var previous = old is null ? null : CatalogCodec.Alias(old);
        var pointsSince = previous?.Collection == record.Id ? previous.CreatedAt : await context.NowAsync(ct);
        var value = CatalogCodec.Encode(new AliasRecord(database, alias, record.Id, pointsSince));
        var result = await context.Meta.TransactAsync(
            [new MetaCompare.ModRevision(key, old?.ModRevision ?? 0), MetaCompare.IsAbsent(named),
                new MetaCompare.CreateRevision(entry.Key, entry.CreateRevision), .. former.Compares],
            [new MetaOperation.Put(key, value), .. former.Operations],
            ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Unavailable($"alias '{alias}' was changed concurrently; try again");
    }
}
