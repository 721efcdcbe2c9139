using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>Index definitions, checked as <see cref="IndexKind"/> says. The DataNode builds the files.</summary>
internal sealed class IndexDdl(DdlContext context)
{
    public async ValueTask<long> CreateAsync(CreateIndex command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        var field = record.Schema.Find(command.Field)
            ?? throw MiniMilvusException.NotFound(ErrorReason.FieldNotFound, $"cannot create index on non-exist field: {command.Field}");
        var index = IndexRules.Define(field, command.IndexName, command.Params) with { Id = await context.Ids.AllocateIdsAsync(1, ct) };
        var (type, metric, parameters) = (index.IndexType, index.Metric, IndexParams.Of(command.Params));
        var target = IndexTarget.Of(record.Schema, index).Name;
        var onTarget = record.Indexes.Where(i => IndexTarget.Of(record.Schema, i).Name == target).ToList();
        // Checked first, so that repeating a call succeeds even if an earlier release accepted what is now invalid.
        if (onTarget.Exists(i => (index.Name.Length == 0 || i.Name == index.Name) && i.IndexType == type && i.Metric == metric
            && IndexKind.Of(field, i) == IndexKind.Of(field, type, parameters) && IndexRules.HaveSameParameters(i, index)))
        {
            return entry.ModRevision;
        }

        IndexRules.Check(record.Schema, field, index);
        index = index.Name.Length > 0 ? index : index with { Name = target };
        if ((onTarget.FirstOrDefault() ?? record.Indexes.FirstOrDefault(i => i.Name == index.Name)) is { } existing)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.IndexAlreadyExists,
                $"CreateIndex failed: at most one distinct index is allowed per field: '{IndexTarget.Of(record.Schema, existing).Name}' "
                + $"has index '{existing.Name}' ({existing.IndexType}, {existing.Metric})");
        }

        return await context.UpdateAsync(record with { Indexes = record.Indexes.Add(index) }, entry, ct);
    }

    /// <summary>Of parameters that change no index: they are kept and described.</summary>
    public async ValueTask<long> AlterAsync(AlterIndex command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        var index = command.IndexName.Length > 0 && IndexTarget.Select(record, "", command.IndexName) is [var found]
            ? found
            : throw MiniMilvusException.NotFound(
                ErrorReason.IndexNotFound, $"index not found[collection={record.Name}][index={command.IndexName}]");
        var changed = index with { Params = index.Params.RemoveRange(command.Remove).SetItems(command.Set) };
        return await context.UpdateAsync(record with { Indexes = record.Indexes.Replace(index, changed) }, entry, ct);
    }

    public async ValueTask<long> DropAsync(DropIndex command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        var gone = IndexTarget.Select(record, command.Field, command.IndexName);
        if (gone.Count == 0)
        {
            return entry.ModRevision;
        }

        if (record.IsLoaded && gone.Any(i => record.Schema.Find(i.Field)!.IsVector))
        {
            throw MiniMilvusException.Invalid("vector index cannot be dropped on loaded collection: release it first");
        }

        return await context.UpdateAsync(record with { Indexes = record.Indexes.RemoveRange(gone) }, entry, ct);
    }
}
