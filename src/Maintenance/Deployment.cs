using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Maintenance;

/// <summary>
/// A deployment's log, segments and metadata, wherever the settings put them, as the verbs look at them that change nothing: no lock and no
/// lease is taken, and the server may be up.
/// </summary>
public sealed class Deployment : IDisposable
{
    private static readonly string[] Ours = ["logs", "meta", "objects"];
    private readonly Func<MetaRange, RepairSource> _sourceOf;

    private Deployment(
        DeploymentOptions options, ReadOnlyDisk? folder, IObjectStore? s3, MetadataView metadata, IProcessConnections connections,
        TimeProvider time)
    {
        (Metadata, IsLocal) = (metadata, s3 is null);
        if (s3 is not null)
        {
            Name = options.Bucket!.Name;
            var patient = RetryingObjectStore.ForReaders(s3, time);
            Objects = new ObjectCheck((IObjectStore)patient, metadata.ReadAsync);
            Store = new ReadOnlyObjectStore(patient);
        }
        else
        {
            Name = $"folder {Path.GetFullPath(options.DataFolder)}";
            var objects = LocalObjectStore.View(folder!, "objects");
            Objects = new ObjectCheck(objects, metadata.ReadAsync);
            Store = objects;
        }

        LogStores = new StoreDirectory(StoresAsync, connections.ConnectLogStore, time);
        Logs = new LogInspector(
            s3 is null ? folder : null, Store, LogStores, metadata.ReadAsync, options.Woodpecker, time, LogConsumers.ConsumedOf);
        Age = new MetadataAge(Name, Store, s3 is null ? folder : null, Logs, metadata.ReadAsync);
        var local = s3 is null ? folder : null;
        _sourceOf = read => new(read, Store, local, known =>
            new LogInspector(local, Store, LogStores, _ => new(known), options.Woodpecker, time, LogConsumers.ConsumedOf));
    }

    /// <summary>Where log and segments lie, for messages.</summary>
    public string Name { get; }

    public bool IsLocal { get; }

    public MetadataView Metadata { get; }

    public LogInspector Logs { get; }

    /// <summary>None where the log lies at none.</summary>
    public StoreDirectory LogStores { get; }

    public ObjectCheck Objects { get; }

    /// <summary>What <see cref="Objects"/> checks; it refuses every change.</summary>
    public IObjectStore Store { get; }

    internal MetadataAge Age { get; }

    private S3ObjectStore? Client { get; init; }

    /// <param name="options">Where it lies.</param>
    /// <param name="connections">Outlive it.</param>
    /// <param name="notes">Where it is said, once, that metadata cannot be had.</param>
    /// <param name="time">The clock.</param>
    /// <param name="ct">Ends it.</param>
    /// <exception cref="MiniMilvusException">Invalid: no such folder or bucket; Unavailable: the store does not answer.</exception>
    public static Task<Deployment> OpenAsync(
        DeploymentOptions options, IProcessConnections connections, TextWriter notes, TimeProvider time, CancellationToken ct) =>
        OpenAsync(options, DeploymentStores.Real, connections, notes, time, ct);

    /// <param name="notes">Null makes unreadable metadata an error.</param>
    internal static async Task<Deployment> OpenAsync(
        DeploymentOptions options, DeploymentStores stores, IProcessConnections connections, TextWriter? notes, TimeProvider time,
        CancellationToken ct)
    {
        var folder = FindFolder(stores, options.DataFolder, isRequired: options.Bucket is null);
        var client = options.Bucket is { } settings && stores.Bucket is null
            ? await S3ObjectStore.OpenAsync(settings with { CreatesBucket = false }, time, ct)
            : null;
        try
        {
            var bucket = options.Bucket is null ? null : stores.Bucket ?? client;
            var metadata = new MetadataView(options, connections, folder, bucket, stores.Etcd, notes, time);
            return new Deployment(options, folder, bucket, metadata, connections, time) { Client = client };
        }
        catch
        {
            client?.Dispose();
            throw;
        }
    }

    /// <summary>Returns the error with which a server would reject this metadata (D2), or null.</summary>
    internal async Task<string?> FindMetadataErrorAsync(CancellationToken ct)
    {
        try
        {
            return (await Age.FindProblemAsync(ct))?.ToError().Message;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return e.Message;
        }
    }

    internal async Task<RepairSource> ReadForRepairAsync(CancellationToken ct) => _sourceOf((await Metadata.ReadAsync(ct))!);

    public void Dispose()
    {
        Client?.Dispose();
        Metadata.Dispose();
    }

    private async ValueTask<MetaRange> StoresAsync(string prefix, CancellationToken ct)
    {
        var known = await Metadata.ReadAsync(ct);
        return new MetaRange(
            [.. (known?.Entries ?? []).Where(e => e.Key.StartsWith(prefix, StringComparison.Ordinal))], known?.Revision ?? 0);
    }

    private static ReadOnlyDisk? FindFolder(DeploymentStores stores, string folder, bool isRequired)
    {
        var exists = stores.FolderExists(folder);
        if (exists && Ours.Any(name => stores.FolderExists(Path.Combine(folder, name))))
        {
            return new ReadOnlyDisk(stores.OpenFolder(folder));
        }

        return isRequired
            ? throw MiniMilvusException.Invalid(
                $"--data '{folder}': expected a data folder, with {string.Join(", ", Ours)} in it, "
                + $"found {(exists ? "a folder without any of them" : "none")}; for a bucket, use --storageType remote")
            : null;
    }
}
