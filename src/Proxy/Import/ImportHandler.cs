using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Catalog;
using ImportState = MiniMilvus.Core.Catalog.ImportState;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using WireState = MiniMilvus.Contracts.Wire.Common.ImportState;

namespace MiniMilvus.Proxy.Import;

/// <summary>Imports: asked for, looked up, listed. <see cref="ImportRunner"/> carries them out.</summary>
internal sealed class ImportHandler(Catalog catalog, FormerOwners owners, IIdAllocator ids, ImportPlace? place, ProxyOptions options)
{
    /// <param name="groups">Which files are read together; null = as their names say.</param>
    public async ValueTask<ImportResponse> ImportAsync(
        string database, ImportRequest request, IEnumerable<ImmutableArray<string>>? groups, IdempotencyKey? key, Requester? requester,
        CancellationToken ct)
    {
        var command = CommandOf(database, request, groups, requester);
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        Catalog.Partition(collection, command.Partition);
        if (DocumentRule.Of(collection) is not null)
        {
            throw MiniMilvusException.Invalid($"collection '{collection.Name}' has versions, but an import job replaces no rows; use the "
                + $"command `minimilvus import`, or run the job before you set {DocumentVersions.VersionProperty}");
        }

        var id = await ids.AllocateIdsAsync(1, ct);
        var keyed = key is null ? null : new ImportKey(key.Text, Fingerprint.Of(command));
        await catalog.ExecuteAsync(command with { Collection = collection.Name, Id = id, Key = keyed, Requester = requester }, ct);

        // A concurrent attempt may have created the import (S14).
        return Created(key is null ? id : FindKeyed(collection, key)?.Id ?? id);
    }

    /// <summary>The reply to an earlier attempt, even if the request would now be rejected (S14). Null if there was none.</summary>
    public async ValueTask<ImportResponse?> FindFirstAsync(
        string database, ImportRequest request, IEnumerable<ImmutableArray<string>>? groups, IdempotencyKey key,
        Requester? requester, Func<CollectionRecord, bool> mayRepeatIn, CancellationToken ct)
    {
        await catalog.FreshAsync(ct);
        return owners.WithCurrent(database, request.CollectionName).Where(mayRepeatIn).Select(c => FindKeyed(c, key)).OfType<ImportRecord>()
            .Where(i => i.Key!.Fingerprint == Fingerprint.Of(CommandOf(database, request, groups, requester)))
            .Select(i => Created(i.Id)).FirstOrDefault();
    }

    private static ImportResponse Created(long id) => new() { Status = StatusMapper.Success(), Tasks = { id } };

    private ImportRecord? FindKeyed(CollectionRecord collection, IdempotencyKey key) =>
        catalog.Current.Imports.Values.FirstOrDefault(i => i.Collection == collection.Id && i.Key?.Text == key.Text);

    /// <summary>Validates the request. The command has no collection and no id yet.</summary>
    private CreateImport CommandOf(
        string database, ImportRequest request, IEnumerable<ImmutableArray<string>>? groups, Requester? requester)
    {
        if (place is null)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "this server has no import location configured");
        }

        var given = (groups ?? RowSources.Group(request.Files)).ToImmutableArray();
        if (given.Length is 0 || given.Sum(g => g.Length) > options.ImportFilesMax)
        {
            throw MiniMilvusException.Invalid(
                $"files: expected 1 to {options.ImportFilesMax} of them, found {given.Sum(g => g.Length)}");
        }

        if (requester is not null)
        {
            given = ImportFolders.Confine(given, database);
        }

        foreach (var group in given)
        {
            RowSources.Check(group);
        }

        var pairs = request.Options.Select(o => System.Collections.Generic.KeyValuePair.Create(o.Key, o.Value)).ToList();
        if (pairs.CountBy(p => p.Key).FirstOrDefault(p => p.Value > 1) is { Value: > 1 } twice)
        {
            throw MiniMilvusException.Invalid($"option {twice.Key}: expected it once, found it {twice.Value} times");
        }

        ImportOptions.Of(pairs);
        var partition = request.PartitionName.Length == 0 ? CollectionRecord.DefaultPartition : request.PartitionName;
        return new CreateImport(database, "", partition, 0, [.. given.Select(g => new ImportFile(g))], pairs.ToImmutableSortedDictionary())
        {
            NamesNoPartition = request.PartitionName.Length == 0,
        };
    }

    /// <summary>An import and its collection; NotFound when there is none.</summary>
    public async ValueTask<(ImportRecord Import, CollectionRecord Collection)> FindAsync(long id, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        return snapshot.Imports.GetValueOrDefault(id) is { } import && snapshot.FindCollection(import.Collection) is { } collection
            ? (import, collection)
            : throw MiniMilvusException.NotFound(ErrorReason.ImportFailed,
                $"import job {id} does not exist: it was never created, its record has expired, or its collection was dropped");
    }

    public async ValueTask<GetImportStateResponse> StateAsync(GetImportStateRequest request, CancellationToken ct)
    {
        var (import, collection) = await FindAsync(request.Task, ct);
        return Describe(import, collection);
    }

    /// <summary>The newest first.</summary>
    public async ValueTask<ListImportTasksResponse> ListAsync(string database, ListImportTasksRequest request, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var answer = new ListImportTasksResponse { Status = StatusMapper.Success() };
        answer.Tasks.AddRange(ImportsOf(snapshot, database, request.CollectionName)
            .Take(request.Limit > 0 ? (int)Math.Min(request.Limit, int.MaxValue) : int.MaxValue)
            .Select(i => Describe(i, snapshot.FindCollection(i.Collection)!)));
        return answer;
    }

    /// <summary>In percent; 100 only when its rows are visible.</summary>
    public static int ProgressOf(ImportRecord import) => import.State == ImportState.Completed ? 100
        : import.Files.Sum(f => f.Bytes) is > 0 and var bytes ? (int)(99 * import.Files.Sum(f => f.BytesRead) / bytes)
        : 0;

    public static int ProgressOf(ImportRecord import, ImportFile file) =>
        import.State == ImportState.Completed ? 100 : (int)(100 * file.BytesRead / Math.Max(1, file.Bytes));

    public static List<string> SkippedColumnsOf(IEnumerable<ImportFile> files) => [.. files.SelectMany(f => f.SkippedColumns ?? [])];

    public static List<string> UnfilledFieldsOf(IEnumerable<ImportFile> files) => [.. files.SelectMany(f => f.UnfilledFields ?? [])];

    /// <summary>Null unless the import is running and cannot proceed.</summary>
    public static string? WaitOf(ImportRecord import) =>
        import.HasEnded ? null : import.Files.Select(f => f.WaitsFor).FirstOrDefault(wait => wait is not null);

    private static IEnumerable<ImportRecord> ImportsOf(CatalogSnapshot snapshot, string database, string name)
    {
        Catalog.RequireDatabase(snapshot, database);
        var only = name.Length > 0 ? Catalog.Require(snapshot, database, name) : null;
        return snapshot.Imports.Values.Reverse().Where(i => only is null
            ? snapshot.FindCollection(i.Collection)?.Database == database
            : i.Collection == only.Id);
    }

    private static GetImportStateResponse Describe(ImportRecord import, CollectionRecord collection)
    {
        var answer = new GetImportStateResponse
        {
            Status = StatusMapper.Success(),
            Id = import.Id,
            CollectionId = collection.Id.Value,
            CreateTs = import.RequestedAt.UnixMilliseconds / 1000,
            RowCount = import.State == ImportState.Failed ? 0 : import.Files.Sum(f => f.Rows),
            State = import.State switch
            {
                ImportState.Pending => WireState.ImportPending,
                ImportState.Importing => WireState.ImportStarted,
                ImportState.Completed => WireState.ImportCompleted,
                _ => WireState.ImportFailed,
            },
        };
        Add("collection", collection.Name);
        Add("partition", import.Partition);
        Add("files", string.Join(',', import.Files.SelectMany(f => f.Paths)));
        Add("progress_percent", ProgressOf(import).ToString(CultureInfo.InvariantCulture));
        if (SkippedColumnsOf(import.Files) is [_, ..] skipped)
        {
            Add("skipped_columns", string.Join(',', skipped));
        }

        if (UnfilledFieldsOf(import.Files) is [_, ..] unfilled)
        {
            Add("unfilled_fields", string.Join(',', unfilled));
        }

        if (WaitOf(import) is { } wait)
        {
            Add("waiting_for", wait);
        }

        if (import.Reason.Length > 0)
        {
            Add("failed_reason", import.Reason);
        }

        return answer;

        void Add(string key, string value) => answer.Infos.Add(new KeyValuePair { Key = key, Value = value });
    }
}
