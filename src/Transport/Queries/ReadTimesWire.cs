using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Core.Query;
using Wire = MiniMilvus.Contracts.Internal.Query;

namespace MiniMilvus.Transport;

/// <summary>A query node's <see cref="ReadTimes"/> travel in its response, or in a trailer if the read failed.</summary>
internal static class ReadTimesWire
{
    private const string TrailerKey = "minimilvus-read-times-bin";

    public static Wire.ReadTimes ToWire(in ReadTimes times) => new()
    {
        Total = times.Total.Ticks,
        Log = times.Log.Ticks,
        Loading = times.Loading.Ticks,
        Filtering = times.Filtering.Ticks,
        Searching = times.Searching.Ticks,
        FilteredRows = times.FilteredRows,
        SearchedRows = times.SearchedRows,
    };

    public static ReadTimes? FromWire(Wire.ReadTimes? times) => times is null
        ? null
        : new ReadTimes(new(times.Total), new(times.Log), new(times.Loading), new(times.Filtering), new(times.Searching))
        {
            FilteredRows = times.FilteredRows,
            SearchedRows = times.SearchedRows,
        };

    public static void AddTo(Metadata trailers, in ReadTimes times) => trailers.Add(TrailerKey, ToWire(times).ToByteArray());

    public static Wire.ReadTimes? FindIn(Metadata trailers) =>
        trailers.GetValueBytes(TrailerKey) is { } bytes ? Wire.ReadTimes.Parser.ParseFrom(bytes) : null;
}
