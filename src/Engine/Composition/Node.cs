using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Streaming;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>A process with open stores and an address, and the clients through which its roles write and read the log.</summary>
internal sealed class Node
{
    public Node(ProcessContext process, Stores stores, DataStores data, string address, long id)
    {
        (Process, Stores, Data, Address, Id) = (process, stores, data, address, id);
        Owners = new(
            Catalog, SessionAddress,
            owner => process.Hooks.Owner(new RemoteStreamingHandler(process.ConnectToNode(owner), process.Connections.Close)), Time);
        Appender = new(Owners, id, Options.Proxy, Time, process.Stations, process.Logs);
        (QueryReads, DataReads) = (CreateReader(process.Stations), CreateReader(process.Stations));
        Files = RetryingObjectStore.ForReaders(data.Objects, Time);
    }

    public ProcessContext Process { get; }

    public Stores Stores { get; }

    public DataStores Data { get; }

    /// <summary>Where other processes reach this one.</summary>
    public string Address { get; }

    /// <summary>The address in the catalog, which is empty for a standalone server.</summary>
    public string SessionAddress => Process.Plan.IsStandalone ? "" : Address;

    /// <summary>A random number that distinguishes this start from all others.</summary>
    public long Id { get; }

    public HostOptions Options => Process.Options;

    public TimeProvider Time => Process.Time;

    public CatalogView Catalog => Stores.Catalog;

    public AssignmentResolver Owners { get; }

    public ChannelAppender Appender { get; }

    public TailingLogReader QueryReads { get; }

    public TailingLogReader DataReads { get; }

    /// <summary>Retries reads, so that one failed request does not make a node reload its segments.</summary>
    public IObjectStore Files { get; }

    public TailingLogReader CreateReader(IStationSink stations, bool startsAnywhere = false) =>
        new(Data.Log, Owners, Time, stations) { StartsAnywhere = startsAnywhere };
}
