using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Maintenance;

/// <summary>
/// A deployment's log, segments and metadata, wherever the settings put them, as the verbs look at them that change nothing: no lock and no
/// lease is taken, and the server may be up.
/// </summary>
public sealed class Deployment : IDisposable
{
    private readonly StoreClients _clients;
    private readonly Func<MetaRange, RepairSource> _sourceOf;

    private Deployment(
        CommandContext command, DeploymentPlan plan, StoreClients clients, ObjectStorage objects, MetadataView metadata,
        IProcessConnections connections)
    {
        var (options, time, folder) = (command.Options, command.Time, objects.Folder);
        (_clients, Plan, Metadata, Store) = (clients, plan, metadata, objects.Store);
        Name = plan.HasBucket ? StoreClients.S3Of(options.Minio).Name : $"folder {Path.GetFullPath(options.DataFolder)}";
        Objects = Store is LocalObjectStore files ? new ObjectCheck(files, metadata.ReadAsync) : new ObjectCheck(Store, metadata.ReadAsync);
        LogStores = new StoreDirectory(StoresAsync, connections.ConnectLogStore, time);
        Logs = new LogInspector(folder, Store, LogStores, metadata.ReadAsync, options.Woodpecker, time, LogConsumers.ConsumedOf);
        Age = new MetadataAge(Name, Store, folder, Logs, metadata.ReadAsync);
        _sourceOf = read => new(read, Store, folder, known =>
            new LogInspector(folder, Store, LogStores, _ => new(known), options.Woodpecker, time, LogConsumers.ConsumedOf));
    }

    /// <summary>Where log and segments lie, for messages.</summary>
    public string Name { get; }

    public MetadataView Metadata { get; }

    public LogInspector Logs { get; }

    /// <summary>None where the log lies at none.</summary>
    public StoreDirectory LogStores { get; }

    public ObjectCheck Objects { get; }

    /// <summary>What <see cref="Objects"/> checks; it refuses every change.</summary>
    public IObjectStore Store { get; }

    internal MetadataAge Age { get; }

    internal DeploymentPlan Plan { get; }

    /// <param name="connections">Must outlive the result.</param>
    /// <param name="notes">Receives one line if the metadata cannot be read. Null makes that an error.</param>
    /// <exception cref="MiniMilvusException">Invalid: no such folder or bucket; Unavailable: the store does not answer.</exception>
    internal static async Task<Deployment> OpenAsync(
        CommandContext command, IProcessConnections connections, TextWriter? notes, CancellationToken ct)
    {
        var clients = command.CreateClients();
        try
        {
            var given = DeploymentPlan.OfReader(command.Options);
            var plan = await given.ResolveAsync(clients, ct);
            var opener = command.OpenerOf(plan, clients, new OwnedResources()); // A reader acquires none.
            var objects = await opener.ViewObjectsAsync(ct);
            var source = await opener.ViewMetadataAsync(connections.ConnectMetadata, ct);
            var metadata = new MetadataView(source, objects.Store, notes, command.Time)
            {
                AlsoSearched = plan != given && !plan.UsesFolder ? $"folder {command.Options.MetaFolder}" : null,
            };
            return new Deployment(command, plan, clients, objects, metadata, connections);
        }
        catch
        {
            clients.Dispose();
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

    public void Dispose() => _clients.Dispose();

    private async ValueTask<MetaRange> StoresAsync(string prefix, CancellationToken ct)
    {
        var known = await Metadata.ReadAsync(ct);
        return new MetaRange(
            [.. (known?.Entries ?? []).Where(e => e.Key.StartsWith(prefix, StringComparison.Ordinal))], known?.Revision ?? 0);
    }
}
