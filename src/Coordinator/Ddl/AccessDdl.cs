using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// Users, roles and grants. Grants refer to objects by name, so a rename or a drop changes them in its own transaction: no crash or
/// concurrent request can leave a grant on a name that another object may take.
/// </summary>
internal sealed class AccessDdl(DdlContext context)
{
    private const string UserObject = "User";

    /// <summary>The record must fit into one transaction, which names its key in a comparison and in a put.</summary>
    private static readonly int s_recordBytesMax = MetaLimits.TransactionBytesMax - (2 * CatalogKeys.Access.Length);

    public async ValueTask<long> ChangeAsync(ChangeAccess command, CancellationToken ct)
    {
        var entry = await context.Meta.GetAsync(CatalogKeys.Access, ct);
        var before = entry is null ? null : CatalogCodec.Access(entry);
        var known = before?.Version ?? 0;
        if (command.Record.Version == known + 1)
        {
            // A crash may have interrupted the cleanup below, and a new user of the same name must not inherit what it left.
            await DropOrphanedSubscriptionsAsync(before, ct);
            var result = await context.Meta.TransactAsync(
                [new MetaCompare.ModRevision(CatalogKeys.Access, entry?.ModRevision ?? 0)],
                [new MetaOperation.Put(CatalogKeys.Access, Encode(command.Record))], ct);
            if (result.Succeeded)
            {
                return Math.Max(result.Revision, await DropOrphanedSubscriptionsAsync(command.Record, ct));
            }
        }

        throw MiniMilvusException.Conflict(ErrorReason.Unspecified,
            $"users and roles: expected a change based on version {known}, found version {command.Record.Version - 1}; reload and retry");
    }

    /// <summary>A grant that already names the new name applies to the collection only from now on (C7).</summary>
    public ValueTask<CatalogChange> MoveGrantsAsync(CollectionRecord from, CollectionRecord to, CancellationToken ct)
    {
        return RewriteAsync(Move, ct);

        GrantRecord Move(GrantRecord grant)
        {
            if (IsOn(grant, from.Database, from.Name))
            {
                return grant with { Database = to.Database, ObjectName = to.Name };
            }

            return IsOn(grant, to.Database, to.Name) ? grant with { Since = to.UpdatedAt.Value } : grant;
        }
    }

    /// <param name="name">A collection or an alias.</param>
    public ValueTask<CatalogChange> DropGrantsAsync(string database, string name, CancellationToken ct) =>
        RewriteAsync(g => IsOn(g, database, name) ? null : g, ct);

    public ValueTask<CatalogChange> DropGrantsAsync(string database, CancellationToken ct) =>
        RewriteAsync(g => g.Database == database ? null : g, ct);

    private async ValueTask<long> DropOrphanedSubscriptionsAsync(AccessRecord? access, CancellationToken ct)
    {
        var orphans = (await context.Meta.RangeAsync(CatalogKeys.SubscriptionPrefix, ct)).Entries
            .Where(e => CatalogCodec.Subscription(e).Owner is { Length: > 0 } owner && access?.Users.ContainsKey(owner) == false);
        return await context.Meta.DeleteAsync(orphans.Select(e => e.Key), ct);
    }

    private static ReadOnlyMemory<byte> Encode(AccessRecord record)
    {
        var encoded = CatalogCodec.Encode(record);
        return encoded.Length <= s_recordBytesMax ? encoded : throw MiniMilvusException.Invalid(
            $"users, roles and grants are limited to {s_recordBytesMax} bytes in total, and this change needs {encoded.Length} "
            + $"({record.Users.Count} users, {record.Roles.Count} roles, {record.Grants.Length} grants); "
            + "drop unused ones, or grant privilege groups instead of single privileges");
    }

    private static bool IsOn(GrantRecord grant, string database, string name) =>
        grant.Object != UserObject && grant.Database == database && grant.ObjectName == name;

    private async ValueTask<CatalogChange> RewriteAsync(Func<GrantRecord, GrantRecord?> rewrite, CancellationToken ct)
    {
        if (await context.Meta.GetAsync(CatalogKeys.Access, ct) is not { } entry
            || CatalogCodec.Access(entry) is var access && access.Grants.All(g => rewrite(g) == g))
        {
            return new CatalogChange([], []);
        }

        var equalGrants = access.Grants.Select(rewrite).OfType<GrantRecord>().GroupBy(grant => grant.Identity());
        var changed = access with
        {
            Version = access.Version + 1,
            Grants = [.. equalGrants.Select(grants => grants.MinBy(grant => grant.Since)!)],
        };
        return new CatalogChange(
            [new MetaCompare.ModRevision(entry.Key, entry.ModRevision)], [new MetaOperation.Put(entry.Key, Encode(changed))]);
    }
}

/// <summary>A part of a catalog transaction, possibly empty.</summary>
internal sealed record CatalogChange(ImmutableArray<MetaCompare> Compares, ImmutableArray<MetaOperation> Operations);
