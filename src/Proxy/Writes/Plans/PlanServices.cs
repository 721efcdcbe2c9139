using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>What the plans of writes work with.</summary>
internal sealed record PlanServices(
    Catalog Catalog, RowRouter Router, KeyGuard Guard, KeyGenerator Generator, FilterMatcher Matcher, ReadTimestampResolver Timestamps,
    Retriever Retriever, DocumentReader Documents, Tombstones Tombstones, IWriteClient Streaming, IStationSink Stations,
    ProxyOptions Options)
{
    public void Emit(Station station, CollectionRecord collection, long rows)
    {
        if (Stations.IsEnabled)
        {
            Stations.Emit(new StationEvent(station, collection.Channels[0].Name, Timestamp.Zero, LogPosition.Beginning, rows));
        }
    }
}
