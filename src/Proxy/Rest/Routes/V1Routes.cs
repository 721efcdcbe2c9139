using System.Collections.Frozen;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Version 1 of the API. Each request is put into the words of version 2, and answered there.</summary>
internal static class V1Routes
{
    /// <summary>Without <see cref="RestApi.FirstVersionPath"/>. A GET has its parameters in the query.</summary>
    public static FrozenDictionary<string, RestRoute> All { get; } = new Dictionary<string, RestRoute>
    {
        ["collections"] = new(HttpMethods.Get, r => HandOn(r, "collections/list")),
        ["collections/describe"] = new(HttpMethods.Get, r => CollectionDescription.DescribeAsync(r, hasSizesInTypes: true)),
        ["collections/create"] = new(HttpMethods.Post, CreateAsync),
        ["collections/drop"] = new(HttpMethods.Post, DropAsync),
        ["insert"] = new(HttpMethods.Post, r => WriteAsync(r, "entities/insert")),
        ["upsert"] = new(HttpMethods.Post, r => WriteAsync(r, "entities/upsert")),
        ["delete"] = new(HttpMethods.Post, r => HandOn(r, "entities/delete")),
        ["get"] = new(HttpMethods.Post, r => HandOn(r, "entities/get")),
        ["query"] = new(HttpMethods.Post, QueryAsync),
        ["search"] = new(HttpMethods.Post, SearchAsync),
    }.ToFrozenDictionary(StringComparer.Ordinal);

    private static ValueTask<RestAnswer> HandOn(RestRequest r, string route) => RestRoutes.All[route].Handler(r);

    private static ValueTask<RestAnswer> CreateAsync(RestRequest r)
    {
        r.Body.Adopt("primaryFieldName", r.Body, "primaryField");
        r.Body.Adopt("vectorFieldName", r.Body, "vectorField");
        return CollectionCreation.CreateAsync(r, new QuickDefaults(IsAutoId: true, Metric: "L2", IndexName: "vector_idx"));
    }

    /// <summary>Version 2 drops what is not there without a word.</summary>
    private static async ValueTask<RestAnswer> DropAsync(RestRequest r) =>
        (await r.CallAsync(r.Service.HasCollection, new HasCollectionRequest { DbName = r.Database, CollectionName = r.Collection })).Value
            ? await HandOn(r, "collections/drop")
            : throw new RestException(
                StatusMapper.CollectionNotFoundCode, $"collection not found, database: {r.Database}, collection: {r.Collection}");

    /// <summary>Several rows, or one that stands by itself.</summary>
    private static ValueTask<RestAnswer> WriteAsync(RestRequest r, string route)
    {
        if (r.Body.Raw("data").Span is [(byte)'{', ..] row)
        {
            r.Body.Set("data", [(byte)'[', .. row, (byte)']']);
        }

        return HandOn(r, route);
    }

    private static ValueTask<RestAnswer> QueryAsync(RestRequest r)
    {
        r.Body.RequiredText("filter");
        return HandOn(r, "entities/query");
    }

    private static ValueTask<RestAnswer> SearchAsync(RestRequest r)
    {
        var body = r.Body;
        if (!body.Has("vector"))
        {
            throw body.Missing("vector");
        }

        if (!body.Peek("data").IsEmpty)
        {
            throw RestException.Conflict("vector", "data");
        }

        _ = body.Map("params"); // Reports a malformed value before the collection is looked up.
        body.Set("data", [(byte)'[', .. body.Raw("vector").Span, (byte)']']);
        return HandOn(r, "entities/search");
    }
}
