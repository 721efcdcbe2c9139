using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>What a search found. The hits of all queries lie one after the other; <see cref="Limits"/> says how many each has.</summary>
public sealed class SearchResults
{
    internal SearchResults(Contracts.Wire.Milvus.SearchResults wire)
    {
        var results = wire.Results ?? new Wire.SearchResultData();
        CollectionName = wire.CollectionName;
        SessionTimestamp = wire.SessionTs;
        FieldsData = [.. results.FieldsData.Select(ScalarColumns.FromWire)];
        Ids = results.Ids is null ? MilvusIds.Empty : MilvusIds.FromWire(results.Ids);
        (NumQueries, Limit) = (results.NumQueries, results.TopK);
        (Scores, Limits) = (results.Scores, results.Topks);
    }

    /// <summary>The collection searched.</summary>
    public string CollectionName { get; }
    /// <summary>The output fields, one row a hit.</summary>
    public IReadOnlyList<FieldData> FieldsData { get; }
    /// <summary>The primary keys of the hits. Without hits, both of its lists are empty.</summary>
    public MilvusIds Ids { get; }
    /// <summary>Queries in the request.</summary>
    public long NumQueries { get; }
    /// <summary>The scores of the hits, in the metric's own order.</summary>
    public IReadOnlyList<float> Scores { get; }
    /// <summary>Hits asked for.</summary>
    public long Limit { get; }
    /// <summary>Hits of each query.</summary>
    public IReadOnlyList<long> Limits { get; }
    /// <summary>The read timestamp, if the server reports it. A Strong read may omit unacknowledged writes below it.</summary>
    public ulong SessionTimestamp { get; }

    /// <summary>An output column by name.</summary>
    public FieldData<T> Field<T>(string name) => FieldsData.Column<T>(name);
}
