using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>
/// A collection with its load state, aliases and indexes. What the user may not see of those is left empty, with the reason.
/// <see cref="CollectionCreation"/> accepts the result.
/// </summary>
internal static class CollectionDescription
{
    public static async ValueTask<RestAnswer> DescribeAsync(RestRequest r, bool hasSizesInTypes = false)
    {
        var (database, name) = (r.Database, r.Collection);
        var found = await r.CallAsync(
            r.Service.DescribeCollection, new DescribeCollectionRequest { DbName = database, CollectionName = name });
        var faults = new List<string>();
        var state = await TryAsync(() => r.CallAsync(
            r.Service.GetLoadState, new GetLoadStateRequest { DbName = database, CollectionName = name }));
        var aliases = await TryAsync(() => r.CallAsync(
            r.Service.ListAliases, new ListAliasesRequest { DbName = database, CollectionName = name }));
        var indexes = await TryAsync(() => IndexRoutes.ListAsync(r));
        var partitions = found.NumPartitions <= 1 ? null : await TryAsync(() => r.CallAsync(
            r.Service.ShowPartitions, new ShowPartitionsRequest { DbName = database, CollectionName = name }));
        return RestAnswer.Object(
            json =>
            {
                json.WriteString("collectionName", found.CollectionName);
                json.WriteNumber("collectionID", found.CollectionID);
                json.WriteString("description", found.Schema.Description);
                json.WriteBoolean("autoId", found.Schema.Fields.Any(f => f.IsPrimaryKey && f.AutoID));
                SchemaWriter.Fields(json, found.Schema.Fields, hasSizesInTypes);
                SchemaWriter.Structs(json, found.Schema.StructArrayFields);
                SchemaWriter.Functions(json, found.Schema.Functions);
                SchemaWriter.Texts(json, "aliases", aliases?.Aliases ?? []);
                json.WriteStartArray("indexes");
                foreach (var index in indexes ?? [])
                {
                    IndexText.Write(json, index);
                }

                json.WriteEndArray();
                json.WriteString("load", state is null ? "" : WireNames<LoadState>.Of(state.State));
                json.WriteNumber("shardsNum", found.ShardsNum);
                json.WriteNumber("partitionsNum", found.NumPartitions);
                if (partitions is not null)
                {
                    SchemaWriter.Texts(json, "partitionNames", partitions.PartitionNames);
                }

                json.WriteString("consistencyLevel", WireNames<ConsistencyLevel>.Of(found.ConsistencyLevel));
                json.WriteBoolean("enableDynamicField", found.Schema.EnableDynamicField);
                SchemaWriter.Pairs(json, "properties", found.Properties);
            },
            json => json.WriteString("message", string.Join("; ", faults)));

        async ValueTask<T?> TryAsync<T>(Func<ValueTask<T>> call)
            where T : class
        {
            try
            {
                return await call();
            }
            catch (RestException e)
            {
                faults.Add(e.Message);
                return null;
            }
        }
    }
}
