using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Rg;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Storage.Catalog;
using CoreGroup = MiniMilvus.Core.Catalog.ResourceGroup;
using NodeInfo = MiniMilvus.Contracts.Wire.Common.NodeInfo;
using ResourceGroup = MiniMilvus.Contracts.Wire.Milvus.ResourceGroup;
using WirePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Resource groups: which query nodes hold which replicas.</summary>
internal sealed class ResourceGroupHandler(Catalog catalog, SchemaValidator validator)
{
    public async ValueTask<WireStatus> CreateAsync(CreateResourceGroupRequest request, CancellationToken ct)
    {
        validator.Name("resource group", request.ResourceGroup);
        var group = request.Config is { } config ? Read(request.ResourceGroup, config) : new CoreGroup(request.ResourceGroup, 0, 0);
        await catalog.ExecuteAsync(new CreateResourceGroup(group), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<WireStatus> AlterAsync(UpdateResourceGroupsRequest request, CancellationToken ct)
    {
        if (request.ResourceGroups.Count > 0)
        {
            await catalog.ExecuteAsync(new AlterResourceGroups([.. request.ResourceGroups.Select(g => Read(g.Key, g.Value))]), ct);
        }

        return StatusMapper.Success();
    }

    public async ValueTask<WireStatus> DropAsync(DropResourceGroupRequest request, CancellationToken ct)
    {
        await catalog.ExecuteAsync(new DropResourceGroup(request.ResourceGroup), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<WireStatus> TransferNodeAsync(TransferNodeRequest request, CancellationToken ct)
    {
        await catalog.ExecuteAsync(
            new TransferNodes(request.SourceResourceGroup, request.TargetResourceGroup, request.NumNode), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<ListResourceGroupsResponse> ListAsync(CancellationToken ct) => new()
    {
        Status = StatusMapper.Success(),
        ResourceGroups = { (await catalog.FreshAsync(ct)).ResourceGroups.All.Select(g => g.Name) },
    };

    public async ValueTask<DescribeResourceGroupResponse> DescribeAsync(
        DescribeResourceGroupRequest request, Func<CollectionRecord, bool> isVisible, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var group = snapshot.ResourceGroups.Find(request.ResourceGroup) ?? throw MiniMilvusException.NotFound(
            ErrorReason.ResourceGroupNotFound, $"resource group not found[rg={request.ResourceGroup}]");
        var nodes = snapshot.QueryNodes.Where(n => snapshot.ResourceGroups.Of(n.NodeId) == group.Name).ToList();
        var answer = new ResourceGroup
        {
            Name = group.Name,
            Capacity = group.IsDefault ? CoreGroup.NodesMax : group.Requests,
            NumAvailableNode = nodes.Count,
            Config = Write(group),
            Nodes = { nodes.Select(n => new NodeInfo { NodeId = n.NodeId, Address = n.Address }) },
        };
        foreach (var collection in snapshot.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created } && isVisible(c)))
        {
            Count(answer, snapshot, collection);
        }

        return new DescribeResourceGroupResponse { Status = StatusMapper.Success(), ResourceGroup = answer };
    }

    /// <summary>Collections of the same name in several databases count together.</summary>
    private static void Count(ResourceGroup answer, CatalogSnapshot snapshot, CollectionRecord collection)
    {
        var replicas = LoadedReplica.Of(snapshot, collection);
        Add(answer.NumLoadedReplica, snapshot.GroupsOfReplicas(collection).Count(g => g == answer.Name));
        Add(answer.NumOutgoingNode, replicas.Where(r => r.Group == answer.Name).Sum(r => r.Nodes.Count(n => !IsHere(n))));
        Add(answer.NumIncomingNode, replicas.Where(r => r.Group != answer.Name).Sum(r => r.Nodes.Count(IsHere)));

        bool IsHere(NodeSession node) => snapshot.ResourceGroups.Of(node.NodeId) == answer.Name;

        void Add(IDictionary<string, int> to, int count)
        {
            if (count > 0)
            {
                to[collection.Name] = count + (to.TryGetValue(collection.Name, out var others) ? others : 0);
            }
        }
    }

    private static CoreGroup Read(string name, ResourceGroupConfig config) => config is { Requests: { } requests, Limits: { } limits }
        ? new CoreGroup(name, requests.NodeNum, limits.NodeNum)
        {
            TransferFrom = [.. config.TransferFrom.Select(t => t.ResourceGroup)],
            TransferTo = [.. config.TransferTo.Select(t => t.ResourceGroup)],
            NodeLabels = (config.NodeFilter?.NodeLabels ?? []).ToDictionary(),
        }
        : throw MiniMilvusException.Invalid(
            ErrorReason.IllegalResourceGroup, $"resource group illegal config[rg={name}]: requests or limits is required");

    private static ResourceGroupConfig Write(CoreGroup group)
    {
        var config = new ResourceGroupConfig
        {
            Requests = new ResourceGroupLimit { NodeNum = group.Requests },
            Limits = new ResourceGroupLimit { NodeNum = group.Limits },
            TransferFrom = { group.TransferFrom.Select(n => new ResourceGroupTransfer { ResourceGroup = n }) },
            TransferTo = { group.TransferTo.Select(n => new ResourceGroupTransfer { ResourceGroup = n }) },
        };
        if (!group.NodeLabels.IsEmpty)
        {
            config.NodeFilter = new ResourceGroupNodeFilter
            {
                NodeLabels = { group.NodeLabels.Select(l => new WirePair { Key = l.Key, Value = l.Value }) },
            };
        }

        return config;
    }
}
