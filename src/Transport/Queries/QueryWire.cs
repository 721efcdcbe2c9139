using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Internal.Query;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using Wire = MiniMilvus.Contracts.Internal.Query;

namespace MiniMilvus.Transport;

/// <summary>Searches and their results on the wire between proxy and query node.</summary>
internal static class QueryWire
{
    public static Wire.SearchRequest ToWire(Core.Query.SearchRequest r)
    {
        var wire = new Wire.SearchRequest
        {
            Collection = r.Collection.Value, VectorField = r.VectorField.Value, Metric = (int)r.Metric, TopK = r.TopK,
                Queries = Floats(r.Queries.Span),
            QueryCount = r.QueryCount, Guarantee = r.Point.Timestamp.Value, IsExact = r.Point.IsExact, SchemaVersion = r.SchemaVersion,
            Ef = r.Options.Ef, Probes = r.Options.Probes, IgnoreGrowing = r.Options.IgnoreGrowing,
            IsPage = r.Options.IsPage, IsByElement = r.Options.IsByElement,
            CountsTerms = r.CountsTerms, Statistics = ToWire(r.Statistics), User = r.Options.User ?? "",
        };
        wire.Channels.AddRange(r.Channels.Select(c => c.Name));
        AddCut(r.Point.Cut, wire.Cut);
        wire.Partitions.AddRange(r.Partitions.Select(p => p.Value));
        wire.ByteQueries.AddRange(r.ByteQueries.Select(q => UnsafeByteOperations.UnsafeWrap(q)));
        wire.OutputFields.AddRange(r.OutputFields.Select(f => f.Value));
        wire.Filter = UnsafeByteOperations.UnsafeWrap(r.Where.Encoded);
        if (r.Options.Radius is { } radius)
        {
            wire.Radius = radius;
        }

        if (r.Options.RangeFilter is { } range)
        {
            wire.RangeFilter = range;
        }

        if (r.Options.After is { } after)
        {
            wire.AfterScore = after.Score;
            if (after.Key is { Text: { } text })
            {
                wire.AfterText = text;
            }
            else if (after.Key is { } key)
            {
                wire.AfterNumber = key.Number;
            }

            if (after.Partition is { } partition)
            {
                wire.AfterPartition = partition.Value;
            }
        }

        return wire;
    }

    public static Core.Query.SearchRequest FromWire(Wire.SearchRequest r) => new()
    {
        Collection = new CollectionId(r.Collection),
        Channels = [.. r.Channels.Select(c => new VChannel(c))],
        Partitions = [.. r.Partitions.Select(p => new PartitionId(p))],
        VectorField = new FieldId(r.VectorField),
        Metric = (MetricType)r.Metric,
        TopK = r.TopK,
        Queries = Floats(r.Queries),
        QueryCount = r.QueryCount,
        ByteQueries = [.. r.ByteQueries.Select(q => q.Memory)],
        Where = new ReadFilter(r.Filter.ToByteArray()),
        OutputFields = [.. r.OutputFields.Select(f => new FieldId(f))],
        SchemaVersion = r.SchemaVersion,
        Point = PointOf(r.Guarantee, r.Cut, r.IsExact),
        Options = OptionsOf(r),
        CountsTerms = r.CountsTerms,
        Statistics = FromWire(r.Statistics),
    };

    private static SearchOptions OptionsOf(Wire.SearchRequest r) => new()
    {
        User = r.User.Length > 0 ? r.User : null,
        Ef = r.Ef,
        Probes = r.Probes,
        Radius = r.HasRadius ? r.Radius : null,
        RangeFilter = r.HasRangeFilter ? r.RangeFilter : null,
        IgnoreGrowing = r.IgnoreGrowing,
        IsPage = r.IsPage,
        IsByElement = r.IsByElement,
        After = r.HasAfterScore
            ? new SearchPlace(
                r.AfterScore, r.HasAfterText ? new PrimaryKey(r.AfterText) : r.HasAfterNumber ? new PrimaryKey(r.AfterNumber) : null,
                r.HasAfterPartition ? new PartitionId(r.AfterPartition) : null)
            : null,
    };

    public static SearchResponse ToWire(SearchResult r)
    {
        var wire = new SearchResponse
        {
            Keys = Encode(r.Keys), Scores = Floats(r.Scores.AsSpan()), Snapshot = r.Snapshot.Value,
                DistancesComputed = r.Cost.DistancesComputed,
            RowsVisible = r.Cost.RowsVisible, GrowingSegments = r.Cost.GrowingSegments, SealedSegments = r.Cost.SealedSegments,
            Statistics = ToWire(r.Statistics),
        };
        wire.Counts.AddRange(r.Counts);
        wire.Columns.AddRange(r.Columns.Select(Encode));
        wire.Elements.AddRange(r.Elements);
        return wire;
    }

    public static SearchResult FromWire(SearchResponse r) => new(
        [.. r.Counts], Decode(r.Keys), ImmutableCollectionsMarshal.AsImmutableArray(Floats(r.Scores)), [.. r.Columns.Select(Decode)],
        new Timestamp(r.Snapshot),
        new SearchCost(r.DistancesComputed, r.RowsVisible, r.GrowingSegments, r.SealedSegments))
    {
        Elements = [.. r.Elements],
        Statistics = FromWire(r.Statistics),
    };

    public static Wire.RetrieveRequest ToWire(Core.Query.RetrieveRequest r)
    {
        var wire = new Wire.RetrieveRequest
        {
            Collection = r.Collection.Value, Guarantee = r.Point.Timestamp.Value, Offset = r.Offset, CountOnly = r.CountOnly,
            IsExact = r.Point.IsExact, IgnoreGrowing = r.IgnoreGrowing, SchemaVersion = r.SchemaVersion, PageBytes = r.PageBytes,
        };
        wire.Channels.AddRange(r.Channels.Select(c => c.Name));
        AddCut(r.Point.Cut, wire.Cut);
        wire.Partitions.AddRange(r.Partitions.Select(p => p.Value));
        wire.OutputFields.AddRange(r.OutputFields.Select(f => f.Value));
        wire.AddressSegments.AddRange(r.Addresses.Select(a => a.Segment.Value));
        wire.AddressRows.AddRange(r.Addresses.Select(a => a.Row));
        foreach (var term in r.Order?.Terms ?? [])
        {
            wire.Order.Add(new OrderField { Field = term.Field.Value, IsDescending = term.IsDescending, NullsFirst = term.NullsFirst });
        }

        wire.Filter = UnsafeByteOperations.UnsafeWrap(r.Where.Encoded);
        if (r.Limit is { } limit)
        {
            wire.Limit = limit;
        }

        return wire;
    }

    public static Core.Query.RetrieveRequest FromWire(Wire.RetrieveRequest r) => new()
    {
        Collection = new CollectionId(r.Collection),
        Channels = [.. r.Channels.Select(c => new VChannel(c))],
        Partitions = [.. r.Partitions.Select(p => new PartitionId(p))],
        Where = new ReadFilter(r.Filter.ToByteArray()),
        OutputFields = [.. r.OutputFields.Select(f => new FieldId(f))],
        SchemaVersion = r.SchemaVersion,
        Point = PointOf(r.Guarantee, r.Cut, r.IsExact),
        Limit = r.HasLimit ? r.Limit : null,
        Offset = r.Offset,
        PageBytes = r.PageBytes,
        Addresses = [.. r.AddressSegments.Zip(r.AddressRows, (segment, row) => new RowAddress(new SegmentId(segment), row))],
        Order = r.Order.Count == 0
            ? null
            : new RowOrder([.. r.Order.Select(term => new OrderTerm(new FieldId(term.Field), term.IsDescending, term.NullsFirst))]),
        CountOnly = r.CountOnly,
        IgnoreGrowing = r.IgnoreGrowing,
    };

    public static RetrieveResponse ToWire(RetrieveResult r)
    {
        var wire = new RetrieveResponse { Count = r.Count, Snapshot = r.Snapshot.Value };
        wire.Columns.AddRange(r.Columns.Select(Encode));
        return wire;
    }

    public static RetrieveResult FromWire(RetrieveResponse r) =>
        new([.. r.Columns.Select(Decode)], r.Count, new Timestamp(r.Snapshot));

    public static GetLoadStatusResponse ToWire(LoadStatus s)
    {
        var wire = new GetLoadStatusResponse { ProgressPercent = s.ProgressPercent };
        wire.Segments.AddRange(s.Segments.Select(l => new Wire.LoadedSegment
        {
            Id = l.Id.Value, Partition = l.Partition.Value, IsGrowing = l.IsGrowing, Rows = l.Rows, Bytes = l.Bytes,
                IsIndexed = l.IsIndexed,
        }));
        if (s.Failure is { } failure)
        {
            wire.Failure = new() { Kind = (int)failure.Kind, Reason = (int)failure.Reason, Message = failure.Message };
        }

        if (s.Prewarm is { } prewarm)
        {
            wire.Prewarm = new PrewarmStatus { At = prewarm.At.Value, Percent = prewarm.Percent };
            if (prewarm.Failure is not null)
            {
                wire.Prewarm.Failure = prewarm.Failure;
            }
        }

        return wire;
    }

    public static LoadStatus FromWire(GetLoadStatusResponse s) => new(s.ProgressPercent,
        [
            .. s.Segments.Select(
                l => new Core.Query.LoadedSegment(
                    new SegmentId(l.Id), new PartitionId(l.Partition), l.IsGrowing, l.Rows, l.Bytes, l.IsIndexed))])
        {
            Prewarm = s.Prewarm is { } p ? new PrewarmProgress(new Timestamp(p.At), p.Percent, p.HasFailure ? p.Failure : null) : null,
            Failure = s.Failure is { } f ? RpcErrors.Decode(f.Kind, f.Reason, f.Message) : null,
        };

    private static Wire.CorpusStatistics? ToWire(Core.Query.CorpusStatistics? s) => s is null ? null : new()
    {
        Documents = s.Documents, Length = s.Length, DocumentFrequencies = { s.DocumentFrequencies }, K1 = s.Weights.K1, B = s.Weights.B,
    };

    private static Core.Query.CorpusStatistics? FromWire(Wire.CorpusStatistics? s) =>
        s is null ? null : new(s.Documents, s.Length, [.. s.DocumentFrequencies]) { Weights = new(s.K1, s.B) };

    private static void AddCut(ReadCut cut, MapField<string, ulong> wire)
    {
        foreach (var (shard, tick) in cut.Confirmed)
        {
            wire.Add(shard.Name, tick.Value);
        }
    }

    private static ReadPoint PointOf(ulong guarantee, MapField<string, ulong> cut, bool isExact)
    {
        var confirmed = cut.ToImmutableDictionary(p => new VChannel(p.Key), p => new Timestamp(p.Value));
        return new ReadPoint(new Timestamp(guarantee), new ReadCut(confirmed)) { IsExact = isExact };
    }

    public static ByteString Encode(Column column)
    {
        var bytes = new ArrayBufferWriter<byte>((int)ColumnCodec.EncodedBytes(column));
        ColumnCodec.Encode(column, bytes);
        return UnsafeByteOperations.UnsafeWrap(bytes.WrittenMemory);
    }

    public static Column Decode(ByteString bytes)
    {
        var memory = bytes.Memory;
        return ColumnCodec.Decode(ref memory);
    }

    private static ByteString Floats(ReadOnlySpan<float> values) => ByteString.CopyFrom(MemoryMarshal.AsBytes(values));

    private static float[] Floats(ByteString bytes) => MemoryMarshal.Cast<byte, float>(bytes.Span).ToArray();
}
