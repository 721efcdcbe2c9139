using System.Globalization;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>
/// How many rows a collection has: exactly, as count(*) at a Strong timestamp, when it is loaded; else the rows of its flushed segments,
/// which is all that anyone knows without reading (deleted rows still count there).
/// </summary>
internal sealed class RowCounter(Catalog catalog, ReadTimestampResolver timestamps, Retriever retriever)
{
    public async ValueTask<GetCollectionStatisticsResponse> StatisticsAsync(string database, string name, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, name, ct);
        var rows = await CountAsync(collection, PartitionId.All, ct);
        var answer = new GetCollectionStatisticsResponse { Status = StatusMapper.Success() };
        answer.Stats.Add(new Contracts.Wire.Common.KeyValuePair { Key = "row_count", Value = rows.ToString(CultureInfo.InvariantCulture) });
        return answer;
    }

    public async ValueTask<long> CountAsync(CollectionRecord collection, PartitionId partition, CancellationToken ct)
    {
        if (!collection.IsLoaded)
        {
            return Catalog.FlushedSegments(catalog.Current, collection)
                .Where(s => partition == PartitionId.All || s.Partition.Whole == partition)
                .Sum(s => s.Rows);
        }

        var read = Retriever.RequestFor(collection) with
        {
            Partitions = partition == PartitionId.All ? Catalog.AllPartitions(collection) : Catalog.WithParts(collection, partition),
            CountOnly = true,
        };
        var result = await timestamps.ReadAsync(
            ConsistencyRequest.Strong, collection, snapshot => retriever.RetrieveAsync(collection, read, snapshot, ct), ct);
        return result.Count;
    }
}
