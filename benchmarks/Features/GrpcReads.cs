using System.Runtime.InteropServices;
using System.Text;
using Google.Protobuf;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>Searches and queries as gRPC messages, because the client has no rerankers, highlighters or lists of vectors.</summary>
internal sealed class GrpcReads(GrpcChannel channel)
{
    private readonly MilvusService.MilvusServiceClient _service = new(channel);

    public Call Translate(string collection, Query query)
    {
        var request = new QueryRequest
        {
            CollectionName = collection,
            Expr = query.Filter.Text,
            OutputFields = { query.AllFields ? "*" : query.Output },
            QueryParams = { Pairs(("limit", query.Limit), Offset(query.Offset), ("order_by_fields", query.Order?.Text)) },
            UseDefaultConsistency = true,
        };
        return async () =>
        {
            var response = await _service.QueryAsync(request);
            ThrowIfFailed(response.Status);
            return [.. response.FieldsData.Single(field => field.FieldName == query.Output).Scalars.LongData.Data];
        };
    }

    public Call Translate(string collection, Search search)
    {
        var ranking = Pairs(
            Offset(search.Offset), ("order_by_fields", search.Order?.Text), ("group_by_field", search.Group?.Field),
            ("group_size", search.Group?.Size), ("strict_group_size", search.Group?.IsStrict));
        if (search.Hybrid is { } second)
        {
            var hybrid = new HybridSearchRequest
            {
                CollectionName = collection,
                Requests =
                {
                    Part(collection, search, search.Probe.Field, [search.Probe.Value], Search.HybridDepth),
                    Part(collection, search, second.Field, [second.Value], Search.HybridDepth),
                },
                RankParams = { ranking, Pairs(("strategy", "rrf"), ("params", """{"k": 60}"""), ("limit", search.Limit)) },
                OutputFields = { search.Output },
                UseDefaultConsistency = true,
            };
            return async () => Hits(await _service.HybridSearchAsync(hybrid), search);
        }

        var request = Part(collection, search, search.Probe.Field, [.. search.Values], search.Limit);
        request.SearchParams.AddRange(ranking);
        request.OutputFields.AddRange(search.Output);
        if (search.Reranker is { } reranker)
        {
            var function = new FunctionSchema { Name = "rerank", Type = FunctionType.Rerank, InputFieldNames = { reranker.InputFields } };
            function.Params.AddRange(reranker.Parameters.Select(pair => new KeyValuePair { Key = pair.Key, Value = pair.Value }));
            request.FunctionScore = new FunctionScore { Functions = { function } };
        }

        if (search.Highlights)
        {
            request.Highlighter = new Highlighter { Params = { Pairs(("highlight_search_text", "true")) } };
        }

        return async () => Hits(await _service.SearchAsync(request), search);
    }

    private static SearchRequest Part(string collection, Search search, string field, object[] values, int limit)
    {
        var encoded = Array.ConvertAll(values, Encode);
        var queries = new PlaceholderValue { Tag = "$0", Type = encoded[0].Type, Values = { encoded.Select(query => query.Bytes) } };
        var parameters = Encoding.UTF8.GetString(FeatureServer.Json(search.Parameters));
        var request = new SearchRequest
        {
            CollectionName = collection,
            PartitionNames = { search.Partitions },
            Dsl = search.Filter.Text,
            DslType = DslType.BoolExprV1,
            PlaceholderGroup = new PlaceholderGroup { Placeholders = { queries } }.ToByteString(),
            Nq = values.Length,
            SearchParams = { Pairs(("anns_field", field), ("topk", limit), ("params", parameters)) },
            UseDefaultConsistency = true,
        };
        if (search.Filter.Template is { } keys)
        {
            var list = new TemplateArrayValue { LongData = new LongArray { Data = { keys } } };
            request.ExprTemplateValues["ids"] = new TemplateValue { ArrayVal = list };
        }

        return request;
    }

    private static (PlaceholderType Type, ByteString Bytes) Encode(object value) => value switch
    {
        string text => (PlaceholderType.VarChar, ByteString.CopyFromUtf8(text)),
        float[] vector => (PlaceholderType.FloatVector, Bytes(vector)),
        float[][] list => (PlaceholderType.EmbListFloatVector, Bytes(list.SelectMany(vector => vector).ToArray())),
        Half[] vector => (PlaceholderType.Float16Vector, Bytes(vector)),
        Dictionary<int, float> weights => (PlaceholderType.SparseFloatVector, Bytes(weights.OrderBy(term => term.Key).ToArray())),

        // The runtime casts between arrays of byte and of sbyte, so a type pattern matches both.
        _ => (value.GetType() == typeof(sbyte[]) ? PlaceholderType.Int8Vector : PlaceholderType.BinaryVector, Bytes((byte[])value)),
    };

    private static ByteString Bytes<T>(T[] values)
        where T : struct => ByteString.CopyFrom(MemoryMarshal.AsBytes<T>(values));

    private static long[] Hits(SearchResults response, Search search)
    {
        ThrowIfFailed(response.Status);
        var fragments = response.Results.HighlightResults.SelectMany(field => field.Datas).SelectMany(hit => hit.Fragments);
        if (search.Highlights && !fragments.Any(fragment => fragment.Contains("<em>", StringComparison.Ordinal)))
        {
            throw new InvalidOperationException("expected a highlighted word, found none");
        }

        return [.. response.Results.Ids?.IntId?.Data ?? []];
    }

    private static void ThrowIfFailed(Status? status)
    {
        if (status is { Code: not 0 })
        {
            throw new InvalidOperationException(status.Reason);
        }
    }

    private static (string Key, object? Value) Offset(int offset) => ("offset", offset > 0 ? offset : null);

    private static KeyValuePair[] Pairs(params (string Key, object? Value)[] pairs) =>
        [.. pairs.Where(pair => pair.Value is not null).Select(pair => new KeyValuePair { Key = pair.Key, Value = $"{pair.Value}" })];
}
