using System.Globalization;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Backups;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Restores a backup as a new collection. The rows are inserted through the log under a temporary name, and the collection is renamed when
/// all of them are durable. A failure before that leaves nothing of the requested name. Rows and fields are restored exactly or not at all;
/// a property, an index or a load that the server rejects is skipped with a note.
/// Expired rows are left out, and the others keep their ages.
/// </summary>
/// <param name="backup">Verified.</param>
/// <param name="target">The server.</param>
/// <param name="suffix">Makes the temporary name unique.</param>
/// <param name="notes">Receives what was skipped, and what could not be cleaned up.</param>
/// <param name="time">The clock.</param>
public sealed class RestoreJob(BackupReader backup, RestoreTarget target, string suffix, TextWriter notes, TimeProvider time)
{
    /// <summary>Names the backup that a collection was restored from.</summary>
    internal const string OriginProperty = "minimilvus.restored_from";

    private const string Mark = "_restoring_";
    private const string ConsistencyProperty = "consistency_level";
    private const string TimeZoneProperty = "timezone";
    private const int NameLengthMax = 255; // Milvus's
    private static readonly TimeSpan DropTime = TimeSpan.FromSeconds(30);

    /// <summary>Whether <see cref="RunAsync"/> left the collection loaded.</summary>
    public bool IsLoaded { get; private set; }

    /// <summary>The rows that <see cref="RunAsync"/> left out, because their time to live had ended.</summary>
    public long ExpiredRows { get; private set; }

    /// <summary>The rows that <see cref="RunAsync"/> restored.</summary>
    public long Rows => backup.Manifest.Rows - ExpiredRows;

    /// <summary>Whether expired rows are restored too. The time to live of all rows then restarts.</summary>
    public bool RevivesExpired { get; init; }

    /// <summary>The number of shards; null keeps that of the source.</summary>
    internal int? Shards { get; init; }

    /// <param name="name">The collection's name there.</param>
    /// <param name="progress">Is told of rows that are durable or left out.</param>
    /// <param name="ct">Ends it, and drops what there is of it.</param>
    public async Task RunAsync(string name, Func<long, Task> progress, CancellationToken ct)
    {
        var now = Timestamp.FromUnixMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds());
        if (await target.HasAsync(name, ct))
        {
            throw MiniMilvusException.Invalid(ErrorReason.CollectionAlreadyExists,
                $"collection '{name}' already exists; choose another name with --collection, or drop it");
        }

        var collection = backup.Manifest.Collection;
        var staged = name[..Math.Min(name.Length, NameLengthMax - Mark.Length - suffix.Length)] + Mark + suffix;
        try
        {
            await CreateAsync(staged, ct);
            await InsertAsync(staged, now, progress, ct);
            IsLoaded = collection.IsLoaded && await LoadAsync(staged, ct);
            if (!IsLoaded)
            {
                await FlushAsync(staged, ct);
            }

            if (collection.Schema.PrimaryKey.IsAutoId)
            {
                await target.RemovePropertyAsync(staged, AutoIdProperties.AllowInsert, ct);
                await RestorePropertyAsync(staged, AutoIdProperties.AllowInsert, ct);
            }

            await RecordOriginAsync(staged, ct);
            await RestorePropertyAsync(staged, TimeToLive.Property, ct);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            await DropAsync(staged);
            throw;
        }

        try
        {
            await target.RenameAsync(staged, name, ct);
        }
        catch (MiniMilvusException e)
        {
            throw new MiniMilvusException(
                e.Kind, e.Reason, $"all rows are in collection '{staged}', but it could not be renamed to '{name}': {e.Message}", e);
        }
    }

    /// <summary>Collections that restores were making which did not end, or have not yet.</summary>
    public static IEnumerable<string> Unfinished(IEnumerable<string> names) => names.Where(n => n.Contains(Mark, StringComparison.Ordinal));

    internal static async Task ReportUnfinishedAsync(IEnumerable<string> names, TextWriter output)
    {
        foreach (var left in Unfinished(names))
        {
            await output.WriteLineAsync(
                $"note: collection '{left}' belongs to a running or interrupted restore; drop it if no restore is running");
        }
    }

    /// <summary>Includes the id of the restored collection, because forks and applications copy properties.</summary>
    internal static string OriginOf(BackupManifest manifest, long restored) =>
        FormattableString.Invariant($"collection {manifest.Collection.Id.Value} at tick {manifest.Tick.Value} as {restored}");

    private async Task RecordOriginAsync(string staged, CancellationToken ct)
    {
        try
        {
            var origin = OriginOf(backup.Manifest, (await target.DescribeAsync(staged, ct)).CollectionID);
            await target.SetPropertyAsync(staged, OriginProperty, origin, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            await notes.WriteLineAsync($"note: property '{OriginProperty}', which only --resume needs, is not set: {e.Message}");
        }
    }

    // Keys that were generated come back as they were, and later ones lie above them. Older backups name a user's key in the upper half.
    private Dictionary<string, string> KeyProperties() => backup.Manifest.Collection.Schema.PrimaryKey.IsAutoId
        ? new()
        {
            [AutoIdProperties.AllowInsert] = "true",
            [AutoIdProperties.Above] =
                Math.Min(backup.Manifest.HighestAutoId, AutoIdProperties.AboveMax).ToString(CultureInfo.InvariantCulture),
        }
        : [];

    /// <summary>An earlier release may have accepted properties and indexes that this server rejects.</summary>
    private async Task CreateAsync(string staged, CancellationToken ct)
    {
        var (collection, keyProperties) = (backup.Manifest.Collection, KeyProperties());
        var (bare, shards) = (collection with { Indexes = [] }, Shards ?? collection.Channels.Length);
        var properties = collection.Properties.RemoveRange([TimeToLive.Property, RestoredAges.Property, .. keyProperties.Keys]);
        if (properties.TryGetValue(ConsistencyProperty, out var text)
            && !(Enum.TryParse<ConsistencyLevel>(text, ignoreCase: true, out var level) && level == collection.Consistency))
        {
            properties = properties.Remove(ConsistencyProperty);
            await notes.WriteLineAsync($"note: property '{ConsistencyProperty}' is not restored: the level was {collection.Consistency}");
        }

        try
        {
            await target.CreateAsync(staged, bare with { Properties = properties }, keyProperties, shards, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.NotSupported && !properties.IsEmpty)
        {
            await target.CreateAsync(staged, bare with { Properties = properties.Clear() }, keyProperties, shards, ct);

            // The document property needs the version property.
            foreach (var key in properties.Keys.OrderBy(key => key == DocumentVersions.DocumentProperty))
            {
                await RestorePropertyAsync(staged, key, ct);
            }
        }

        if (!properties.ContainsKey(TimeZoneProperty) && collection.Schema.Fields.Any(f => f.WireType == DataType.Timestamptz))
        {
            await target.RemovePropertyAsync(staged, TimeZoneProperty, ct); // A new collection inherits the zone of its database.
        }

        foreach (var index in collection.Indexes)
        {
            await SkipIfRejectedAsync($"index '{index.Name}'", target.CreateIndexAsync(staged, collection.Schema, index, ct));
        }
    }

    private Task RestorePropertyAsync(string staged, string key, CancellationToken ct) =>
        backup.Manifest.Collection.Properties.TryGetValue(key, out var value)
            ? SkipIfRejectedAsync($"property '{key}'", target.SetPropertyAsync(staged, key, value, ct))
            : Task.CompletedTask;

    private async Task SkipIfRejectedAsync(string what, Task request)
    {
        try
        {
            await request;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.NotSupported)
        {
            await notes.WriteLineAsync($"note: {what} is not restored: {e.Message}");
        }
    }

    private async Task InsertAsync(string staged, Timestamp now, Func<long, Task> progress, CancellationToken ct)
    {
        using var inserts = new RestoredInserts(backup, target, staged, progress);
        if (RevivesExpired || TimeToLive.Of(backup.Manifest.Collection) is not { } life)
        {
            await inserts.InsertAllAsync(ct);
        }
        else if (await inserts.InsertLiveAsync(life, now, ct) is { IsEmpty: false } ages)
        {
            await target.SetPropertyAsync(staged, RestoredAges.Property, ages.ToString(), ct);
        }

        ExpiredRows = inserts.ExpiredRows;
        if (inserts.InsertedRows != Rows)
        {
            throw MiniMilvusException.Internal($"expected {Rows} rows restored, found {inserts.InsertedRows}");
        }
    }

    /// <summary>Loads the collection as the source was loaded, and checks its row count.</summary>
    /// <returns>Whether it is loaded.</returns>
    private async Task<bool> LoadAsync(string staged, CancellationToken ct)
    {
        var collection = backup.Manifest.Collection;
        var partitions = collection.Partitions.Where(p => p.State == DdlState.Created && !p.Id.IsPart).ToList();
        long count;
        try
        {
            // Later partitions of a collection are loaded with it, unless it was loaded by its partitions.
            await (collection.IsLoadedByPartition
                ? target.LoadPartitionsAsync(staged, partitions.Select(p => p.Name), ct)
                : target.LoadAsync(staged, ct));
            count = await target.CountAsync(staged, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            // For example, a vector field that was added after the source was loaded has no index.
            await target.ReleaseAsync(staged, ct);
            await notes.WriteLineAsync($"note: all rows are restored, but the collection is left unloaded: {e.Message}");
            return false;
        }

        if (count != Rows)
        {
            throw MiniMilvusException.Internal($"expected {Rows} rows to be searchable, found {count}");
        }

        string[] released = [.. partitions.Where(p => p.IsReleased).Select(p => p.Name)];
        if (released.Length > 0)
        {
            await target.ReleasePartitionsAsync(staged, released, ct);
        }

        return released.Length < partitions.Count;
    }

    /// <summary>The row count of an unloaded collection includes flushed rows only. The rows are durable without the flush.</summary>
    private async Task FlushAsync(string staged, CancellationToken ct)
    {
        try
        {
            await target.FlushAsync(staged, ct);
        }
        catch (MiniMilvusException e)
        {
            await notes.WriteLineAsync($"note: all rows are restored, but the row count is too low until they are flushed: {e.Message}");
        }
    }

    private async ValueTask DropAsync(string staged)
    {
        using var deadline = new CancellationTokenSource(DropTime, time);
        try
        {
            if (await target.HasAsync(staged, deadline.Token))
            {
                await target.ReleaseAsync(staged, deadline.Token);
                await target.DropAsync(staged, deadline.Token);
            }
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            await notes.WriteLineAsync($"collection '{staged}' is partially restored; drop it when the server is reachable: {e.Message}");
        }
    }
}
