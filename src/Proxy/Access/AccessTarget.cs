using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Snapshots;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>An object that a request addresses. The caller needs the privilege of the RPC on each.</summary>
/// <param name="Database">Null if the request addresses no database.</param>
/// <param name="Name">A collection, alias or user; null if the request names none, which requires a grant on all.</param>
internal readonly record struct AccessTarget(string? Database, string? Name = null)
{
    /// <summary>Null if the request names an id that does not exist, which is denied like an id in another user's database.</summary>
    /// <param name="current">The database in the headers of the call.</param>
    public static IReadOnlyList<AccessTarget>? Of(IMessage? request, string current, CatalogSnapshot snapshot)
    {
        var database = DatabaseOf(request, current);
        return request switch
        {
            UpdateCredentialRequest r => [new(null, r.Username)],
            SelectUserRequest r => [new(null, r.User?.Name)],
            RenameCollectionRequest r => [new(database), new(r.NewDBName.Length > 0 ? r.NewDBName : database)],
            RestoreSnapshotRequest r => [new(database, r.CollectionName), TargetOf(r, database)],
            GetRestoreSnapshotStateRequest r => ById(new CollectionId(r.JobId), snapshot),
            DescribePrewarmTaskRequest r => PrewarmTaskId.TryParse(r.TaskID) is { } task ? ById(task.Collection, snapshot) : null,
            UnpinSnapshotDataRequest r => SnapshotHandler.PinnedBy(snapshot, r.PinId) is { } pinned
                ? ById(pinned.Collection, snapshot)
                : null,
            BatchDescribeCollectionRequest r => r.CollectionID.Select(id => ById(new CollectionId(id), snapshot)).ToList() is var byId
                && byId.Contains(null) ? null : [.. Named(database, r.CollectionName), .. byId.SelectMany(target => target!)],
            GetFlushAllStateRequest r => [new(database), .. Named(database, r.FlushTargets.SelectMany(t => t.CollectionNames))],
            DescribeAliasRequest r => [new(database, r.Alias)],
            RunAnalyzerRequest { CollectionName: "" } => [new(null)],
            GetImportStateRequest r => snapshot.Imports.GetValueOrDefault(r.Task) is { } job ? ById(job.Collection, snapshot) : null,
            GetFlushStateRequest { CollectionName: "" } r =>
                [.. r.SegmentIDs.Select(id => OwnerOf(id, snapshot)).OfType<CollectionRecord>().Select(Of)],
            _ when CollectionsIn(request) is { Count: > 0 } names => [.. Named(database, names)],
            _ when MessageFields.Read(request, "CollectionID") is long id and not 0 => ById(new CollectionId(id), snapshot),
            _ => [new(database)],
        };
    }

    /// <summary>Whether the request identifies an object by id alone. Such an object may be newer than the cached catalog.</summary>
    public static bool UsesIds(IMessage? request) =>
        request is GetImportStateRequest or GetFlushStateRequest or GetCompactionStateRequest or GetCompactionPlansRequest
            or GetRestoreSnapshotStateRequest or UnpinSnapshotDataRequest or DescribePrewarmTaskRequest
            or BatchDescribeCollectionRequest { CollectionID.Count: > 0 }
        || (MessageFields.Read(request, "CollectionID") is long and not 0 && CollectionsIn(request).Count == 0);

    /// <summary>The database in the message, else the current one; null if the message has no such field.</summary>
    public static string? DatabaseOf(IMessage? request, string current) => request switch
    {
        OperatePrivilegeRequest r => Or(r.Entity?.DbName, current),
        SelectGrantRequest r => Or(r.Entity?.DbName, current),
        _ => MessageFields.Read(request, "DbName") is string named ? Or(named, current) : null,
    };

    public static AccessTarget TargetOf(RestoreSnapshotRequest request, string? database) =>
        new(request.TargetDbName.Length > 0 ? request.TargetDbName : database, request.TargetCollectionName);

    public static AccessTarget TargetOf(RenameCollectionRequest request, string? database) =>
        new(request.NewDBName.Length > 0 ? request.NewDBName : database, request.NewName);

    /// <summary>The collection whose rows the request makes available under another name; null for other requests.</summary>
    public static string? SourceOf(IMessage? request) => request switch
    {
        RenameCollectionRequest r => r.OldName,
        CreateAliasRequest or AlterAliasRequest or RestoreSnapshotRequest => NameIn(request),
        _ => null,
    };

    public static string NameIn(IMessage request) => CollectionsIn(request) is [var name] ? name : "";

    public static CollectionRecord? OwnerOf(long segment, CatalogSnapshot snapshot) =>
        snapshot.Collections.Values.FirstOrDefault(c => snapshot.FindSegment(c.Id, new SegmentId(segment)) is not null);

    private static IEnumerable<AccessTarget> Named(string? database, IEnumerable<string> names) =>
        names.Select(name => new AccessTarget(database, name));

    private static AccessTarget Of(CollectionRecord collection) => new(collection.Database, collection.Name);

    private static AccessTarget[]? ById(CollectionId id, CatalogSnapshot snapshot) =>
        snapshot.FindCollection(id) is { State: DdlState.Created } collection ? [Of(collection)] : null;

    private static IReadOnlyList<string> CollectionsIn(IMessage? request) =>
        (MessageFields.Read(request, "CollectionName") ?? MessageFields.Read(request, "CollectionNames")) switch
        {
            string { Length: > 0 } name => [name],
            IReadOnlyList<string> names => names,
            _ => [],
        };

    private static string Or(string? named, string current) => string.IsNullOrEmpty(named) ? current : named;
}
