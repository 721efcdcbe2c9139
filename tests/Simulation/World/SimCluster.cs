using MiniMilvus.Core.Events;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.QueryNode;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Simulation.World;

/// <summary>One life of the deployment, seen from the process of its first proxy. Use the members only in that process.</summary>
internal sealed record SimCluster(int Generation, SimProcess Process, RoleHost Host, Node Node)
{
    public IMetaStore Meta => Node.Stores.Meta;

    public IObjectStore Objects => Node.Data.Objects;

    public IWoodpecker Log => Node.Data.Log;

    public CatalogView Catalog => Node.Catalog;

    public ILogReader Reader { get; } = Node.CreateReader(NoStations.Instance);

    public QueryNodeRole QueryNode => Host.QueryNode?.Role ?? throw new InvalidOperationException("the query nodes run apart");

    public MilvusGrpcService Service => Host.Service;
}
