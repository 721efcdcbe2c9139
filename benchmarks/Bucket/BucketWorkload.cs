using System.Numerics.Tensors;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>Writes and searches rows of a key, a vector, a tag to filter by and a title to output.</summary>
/// <param name="ef">Null uses the server's default.</param>
internal sealed class BucketWorkload(Dataset data, int? ef)
{
    public const int K = 10;
    public const int Tags = 10;
    public const double RecallMin = 0.95;
    private const int BatchRows = 500;

    /// <summary>Without explicit flushes, timing decides the segments, and two servers would search different numbers of them.</summary>
    private const int FlushRows = 50_000;

    public Dataset Data => data;

    /// <summary>Leaves the first rows of the data set flushed and indexed, but not loaded.</summary>
    public Task IngestAsync(MilvusClient client, string name, int rows) =>
        IngestAsync(client, name, Enumerable.Range(0, rows).Chunk(FlushRows), null);

    /// <param name="hnsw">The parameters of an HNSW index, or null for AUTOINDEX.</param>
    public async Task IngestAsync(MilvusClient client, string name, IEnumerable<int[]> segments, Dictionary<string, string>? hnsw)
    {
        var collection = await client.CreateCollectionAsync(name,
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", data.Dimension),
            FieldSchema.Create<int>("tag"), FieldSchema.CreateVarchar("title", 64),
        ]);
        await collection.CreateIndexAsync(
            "vector", hnsw is null ? IndexType.AutoIndex : IndexType.Hnsw, SimilarityMetricType.Ip, extraParams: hnsw);
        foreach (var segment in segments)
        {
            foreach (var batch in segment.Chunk(BatchRows))
            {
                await collection.InsertAsync(
                [
                    FieldData.Create("id", Array.ConvertAll(batch, row => (long)row)),
                    FieldData.CreateFloatVector("vector", Array.ConvertAll(batch, data.Row)),
                    FieldData.Create("tag", Array.ConvertAll(batch, row => row % Tags)),
                    FieldData.CreateVarChar("title", Array.ConvertAll(batch, Title)),
                ]);
            }

            await collection.FlushAsync(TimeSpan.FromMilliseconds(20), Deployment.Timeout);
        }

        await collection.WaitForIndexBuildAsync("vector", timeout: Deployment.Timeout);
    }

    /// <summary>Returns the rows found. Throws if there are none, or if a hit has the wrong title, score or tag.</summary>
    public async Task<int[]> SearchAsync(MilvusCollection collection, int query, int? tag = null, float? radius = null)
    {
        var parameters = new SearchParameters
        {
            ConsistencyLevel = ConsistencyLevel.BoundedStaleness, OutputFields = { "title" },
            Expression = tag is null ? null : $"tag == {tag}",
        };
        if (ef is not null)
        {
            parameters.ExtraParameters["ef"] = $"{ef}";
        }

        if (radius is not null)
        {
            parameters.ExtraParameters["radius"] = $"{radius}";
        }

        var limit = radius is null ? K : 2 * K;
        var found = await collection.SearchAsync("vector", [data.Query(query)], SimilarityMetricType.Ip, limit, parameters);
        int[] rows = [.. (found.Ids.LongIds ?? []).Select(id => (int)id)];
        return rows.Length > 0 && rows.Zip(found.Scores, found.Field<string>("title").Data).All(IsCorrect)
            ? rows
            : throw new InvalidDataException($"query {query}: expected correct hits, found rows [{string.Join(", ", rows)}]");

        bool IsCorrect((int Row, float Score, string Title) hit) => hit.Title == Title(hit.Row) && (tag is null || hit.Row % Tags == tag)
            && Math.Abs(hit.Score - Score(query, hit.Row)) < 1e-4 && (radius is null || hit.Score > radius);
    }

    public float Score(int query, int row) => TensorPrimitives.Dot(data.Query(query).Span, data.Row(row).Span);

    private static string Title(int row) => $"The title of document {row}";
}
