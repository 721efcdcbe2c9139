using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Segments.</summary>
internal static class SegmentRoutes
{
    private const int NotFoundCode = 600;

    public static (string Route, RestHandler Handler)[] All { get; } = [("segments/describe", DescribeAsync)];

    private static async ValueTask<RestAnswer> DescribeAsync(RestRequest r)
    {
        var ids = r.Body.Ids("segmentIDs").Distinct().ToList();
        var name = r.Body.Has("collectionName") ? r.Collection
            : r.Body.Has("collectionID") ? (await r.CallAsync(r.Service.DescribeCollection, new DescribeCollectionRequest
            {
                DbName = r.Database, CollectionID = r.Body.Id("collectionID"),
            })).CollectionName
            : throw r.Body.Missing("collectionID");
        var all = (await r.CallAsync(r.Service.GetPersistentSegmentInfo, new GetPersistentSegmentInfoRequest
        {
            DbName = r.Database, CollectionName = name,
        })).Infos;
        var segments = ids.Count == 0 ? [.. all] : ids.ConvertAll(id => all.FirstOrDefault(s => s.SegmentID == id)
            ?? throw new RestException(NotFoundCode, $"segment not found[collection={name}][segment={id}]"));
        return RestAnswer.Object(json =>
        {
            json.WriteStartArray("segmentInfos");
            segments.ForEach(segment => Write(json, segment, r.Service.ChannelOf(segment)));
            json.WriteEndArray();
        });
    }

    private static void Write(Utf8JsonWriter json, PersistentSegmentInfo segment, string channel)
    {
        json.WriteStartObject();
        json.WriteNumber("segmentID", segment.SegmentID);
        json.WriteNumber("collectionID", segment.CollectionID);
        json.WriteNumber("partitionID", segment.PartitionID);
        json.WriteString("vChannel", channel);
        json.WriteNumber("numRows", segment.NumRows);
        json.WriteNumber("state", (int)segment.State);
        json.WriteNumber("level", (int)segment.Level);
        json.WriteBoolean("isSorted", segment.IsSorted);
        foreach (var binlogs in new[] { "insertLogs", "deltaLogs", "statsLogs" })
        {
            SchemaWriter.Texts(json, binlogs, []); // Segments are not stored as Milvus binlogs.
        }

        json.WriteEndObject();
    }
}
