using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Rg;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Resource groups. Their members have the names of Milvus's messages.</summary>
internal static class ResourceGroupRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("resource_groups/list", async r => RestAnswer.List(
            (await r.CallAsync(r.Service.ListResourceGroups, new ListResourceGroupsRequest())).ResourceGroups)),
        ("resource_groups/describe", DescribeAsync),
        ("resource_groups/create", r => r.DoAsync(r.Service.CreateResourceGroup, new CreateResourceGroupRequest
        {
            ResourceGroup = r.Body.RequiredText("name"), Config = r.Body.Object("config") is { } config ? ConfigOf(config) : null,
        })),
        ("resource_groups/drop", r => r.DoAsync(r.Service.DropResourceGroup, new DropResourceGroupRequest
        {
            ResourceGroup = r.Body.RequiredText("name"),
        })),
        ("resource_groups/alter", AlterAsync),
        ("resource_groups/transfer_replica", r => r.DoAsync(r.Service.TransferReplica, new TransferReplicaRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            SourceResourceGroup = r.Body.RequiredText("sourceRgName"),
            TargetResourceGroup = r.Body.RequiredText("targetRgName"),
            NumReplica = r.Body.Has("replicaNum") ? r.Body.Integer("replicaNum") : throw r.Body.Missing("replicaNum"),
        })),
    ];

    private static ValueTask<RestAnswer> AlterAsync(RestRequest r)
    {
        var groups = r.Body.Map("resource_groups") ?? throw r.Body.Missing("resource_groups");
        var request = new UpdateResourceGroupsRequest();
        foreach (var name in groups.Names)
        {
            request.ResourceGroups[name] = ConfigOf(groups.Object(name) ?? throw groups.Missing(name));
        }

        return r.DoAsync(r.Service.UpdateResourceGroups, request);
    }

    private static ResourceGroupConfig ConfigOf(JsonMembers config) => new()
    {
        Requests = LimitOf(config, "requests"),
        Limits = LimitOf(config, "limits"),
        TransferFrom = { TransfersOf(config, "transfer_from") },
        TransferTo = { TransfersOf(config, "transfer_to") },
        NodeFilter = config.Object("node_filter") is { } filter
            ? new ResourceGroupNodeFilter { NodeLabels = { filter.Pairs("node_labels") } }
            : null,
    };

    private static ResourceGroupLimit? LimitOf(JsonMembers config, string name) => config.Object(name) is { } limit
        ? new ResourceGroupLimit { NodeNum = (int)Math.Clamp(limit.Integer("node_num"), int.MinValue, int.MaxValue) }
        : null;

    private static IEnumerable<ResourceGroupTransfer> TransfersOf(JsonMembers config, string name) =>
        config.Objects(name).Select(t => new ResourceGroupTransfer { ResourceGroup = t.RequiredText("resource_group") });

    /// <summary>Milvus has the group beside <c>data</c>.</summary>
    private static async ValueTask<RestAnswer> DescribeAsync(RestRequest r)
    {
        var group = (await r.CallAsync(r.Service.DescribeResourceGroup, new DescribeResourceGroupRequest
        {
            ResourceGroup = r.Body.RequiredText("name"),
        })).ResourceGroup;
        return RestAnswer.Object(_ => { }, json =>
        {
            json.WriteStartObject("resource_group");
            json.WriteString("name", group.Name);
            json.WriteNumber("capacity", group.Capacity);
            json.WriteNumber("num_available_node", group.NumAvailableNode);
            Write(json, "num_loaded_replica", group.NumLoadedReplica);
            Write(json, "num_outgoing_node", group.NumOutgoingNode);
            Write(json, "num_incoming_node", group.NumIncomingNode);
            Write(json, group.Config);
            json.WriteStartArray("nodes");
            foreach (var node in group.Nodes)
            {
                json.WriteStartObject();
                json.WriteNumber("node_id", node.NodeId);
                json.WriteString("address", node.Address);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }

    private static void Write(Utf8JsonWriter json, string name, IEnumerable<KeyValuePair<string, int>> numbers)
    {
        json.WriteStartObject(name);
        foreach (var (collection, number) in numbers)
        {
            json.WriteNumber(collection, number);
        }

        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, ResourceGroupConfig config)
    {
        json.WriteStartObject("config");
        Write(json, "requests", [KeyValuePair.Create("node_num", config.Requests.NodeNum)]);
        Write(json, "limits", [KeyValuePair.Create("node_num", config.Limits.NodeNum)]);
        Write(json, "transfer_from", config.TransferFrom);
        Write(json, "transfer_to", config.TransferTo);
        if (config.NodeFilter is { } filter)
        {
            json.WriteStartObject("node_filter");
            json.WriteStartObject("node_labels");
            foreach (var label in filter.NodeLabels)
            {
                json.WriteString(label.Key, label.Value);
            }

            json.WriteEndObject();
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string name, IEnumerable<ResourceGroupTransfer> transfers)
    {
        json.WriteStartArray(name);
        foreach (var transfer in transfers)
        {
            json.WriteStartObject();
            json.WriteString("resource_group", transfer.ResourceGroup);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
