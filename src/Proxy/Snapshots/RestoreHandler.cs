using System.Globalization;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Snapshots;

/// <summary>Creates forks. A restore is synchronous, so its job is only a view of the fork's record.</summary>
internal sealed class RestoreHandler(Catalog catalog, IIdAllocator ids)
{
    /// <summary>The key in <c>base.properties</c> that asks for a fork without a snapshot.</summary>
    private const string AtKey = "minimilvus.at";

    private static readonly string[] s_timeFormats = ["yyyy-MM-dd'T'HH:mm:ssK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    /// <param name="readableSince">Null if the caller may restore any state (C7).</param>
    public async ValueTask<RestoreSnapshotResponse> RestoreAsync(
        string database, string targetDatabase, RestoreSnapshotRequest request, Requester? requester, ReadableSince? readableSince,
        CancellationToken ct)
    {
        if (request.RewriteData)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "rewrite_data is not supported: a fork always shares its files");
        }

        var time = request.Base?.Properties.GetValueOrDefault(AtKey);
        if ((time is null) == (request.Name.Length == 0))
        {
            throw MiniMilvusException.Invalid(
                $"restore: expected either a snapshot name or the property {AtKey}, found {(time is null ? "neither" : "both")}");
        }

        var at = time is null or "now" ? default(Timestamp?) : Parse(time);
        var view = await catalog.FreshAsync(ct);
        var source = Catalog.Require(view, database, request.CollectionName);
        var restoredAt = at ?? view.Snapshots.GetValueOrDefault((source.Id, request.Name))?.At;
        if (readableSince?.Invoke(source) is { } since && restoredAt < since)
        {
            throw MiniMilvusException.Invalid($"restore: expected a state at or after timestamp {since.Value}, when the user's access to "
                + $"collection '{source.Name}' began, found that of {restoredAt.Value.Value}; ask an administrator to restore it");
        }

        CollectionHandler.CheckRoom(view, targetDatabase);
        var id = new CollectionId(await ids.AllocateIdsAsync(1, ct));
        var command = new RestoreSnapshot(database, source.Name, request.Name, targetDatabase, request.TargetCollectionName, id, at);
        await catalog.ExecuteAsync(command with { Requester = requester }, ct);
        return new RestoreSnapshotResponse { Status = StatusMapper.Success(), JobId = id.Value };
    }

    public async ValueTask<GetRestoreSnapshotStateResponse> StateAsync(GetRestoreSnapshotStateRequest request, CancellationToken ct) =>
        (await catalog.FreshAsync(ct)).FindCollection(new CollectionId(request.JobId)) is { } fork && HasJob(fork)
            ? new GetRestoreSnapshotStateResponse { Status = StatusMapper.Success(), Info = JobOf(fork) }
            : throw MiniMilvusException.NotFound(
                ErrorReason.InvalidParameter, $"restore job {request.JobId} not found: it never existed, or its collection was dropped");

    public async ValueTask<ListRestoreSnapshotJobsResponse> ListAsync(
        string database, ListRestoreSnapshotJobsRequest request, CancellationToken ct)
    {
        var view = await catalog.FreshAsync(ct);
        Catalog.RequireDatabase(view, database);
        var named = view.FindCollection(database, request.CollectionName)?.Id;
        var forks = view.Collections.Values
            .Where(c => c.Database == database && HasJob(c) && (request.CollectionName.Length == 0 || c.Id == named));
        return new ListRestoreSnapshotJobsResponse { Status = StatusMapper.Success(), Jobs = { forks.OrderBy(c => c.Id).Select(JobOf) } };
    }

    private static bool HasJob(CollectionRecord collection) => collection is { Restored: not null, State: not DdlState.Dropping };

    private static RestoreSnapshotInfo JobOf(CollectionRecord fork) => new()
    {
        JobId = fork.Id.Value,
        SnapshotName = fork.Restored!.Snapshot,
        DbName = fork.Database,
        CollectionName = fork.Name,
        State = fork.State == DdlState.Created
            ? RestoreSnapshotState.RestoreSnapshotCompleted
            : RestoreSnapshotState.RestoreSnapshotExecuting,
        Progress = fork.State == DdlState.Created ? 100 : 99,
        StartTime = (ulong)fork.Restored.StartedAt.UnixMilliseconds,
        TimeCost = (ulong)(fork.CreatedAt.UnixMilliseconds - fork.Restored.StartedAt.UnixMilliseconds),
    };

    private static Timestamp Parse(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? new Timestamp(value)
        : DateTimeOffset.TryParseExact(text, s_timeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? Timestamp.FromUnixMilliseconds(
                Math.Clamp(time.ToUnixTimeMilliseconds(), 0, Timestamp.Max.UnixMilliseconds), (uint)Timestamp.LogicalMask)
        : throw MiniMilvusException.Invalid(
            $"{AtKey}: expected now, a timestamp (470621567287558144) or a time (2026-11-30T12:00:00Z), found '{text}'");
}
