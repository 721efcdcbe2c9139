using Microsoft.AspNetCore.Http;
using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Proxy.Rest;

/// <summary>
/// Finds the parts of a request that its route has not put into a message. Any of them may have been meant to select, order, limit or place
/// rows, or to configure a collection, so the request is rejected. The exceptions are the members listed here, and those that only repeat
/// a value.
/// </summary>
internal static class UnappliedParts
{
    /// <summary>
    /// Clients add these to every request. A route reads the first two if its object belongs to a database or collection. The others trace
    /// the call, or address Milvus's cloud.
    /// </summary>
    private static readonly string[] s_context =
    [
        "dbName", "collectionName", "timeout", "comment", "requestId", "traceId", "password", "newPassword", "token",
        "apiKey", "accessKey", "secretKey", "clusterId", "projectId", "regionId",
    ];

    /// <summary>Programs send these when they reuse the body of a read for a write.</summary>
    private static readonly string[] s_ofRead = ["consistencyLevel", "outputFields"];

    private static readonly string[] s_writeActions = ["insert", "upsert", "delete"];

    /// <summary>Programs send these when they reuse the body of a creation, for an action that configures nothing.</summary>
    private static readonly string[] s_ofCreation =
    [
        .. s_ofRead, "description", "dimension", "metricType", "idType", "autoID", "primaryFieldName", "vectorFieldName", "schema",
        "indexParams", "ttlSeconds",
    ];

    private static readonly string[] s_plainActions =
        ["list", "has", "describe", "get_stats", "get_load_state", "load", "release", "flush", "compact", "truncate", "drop"];

    /// <summary>An error message for each part.</summary>
    /// <param name="database">Null if the route belongs to no database.</param>
    public static IEnumerable<string> Of(HttpRequest http, JsonMembers body, string? database, bool isDestructive)
    {
        foreach (var members in body.Tree)
        {
            if (members.Repeated is { } repeated)
            {
                yield return $"member '{members.Path(repeated)}' occurs twice";
            }

            foreach (var name in members.Unread)
            {
                if ((members == body && IsHarmless(http, name)) || RepeatsValue(body, members, name))
                {
                    continue;
                }

                yield return $"member '{members.Path(name)}' is unknown on this route, or cannot be combined with the other members; "
                    + Remedy(body, members, name);
            }
        }

        // "dbname" is the header of gRPC. DB-Name is a default that the body may override, unless the request can remove something.
        string[] headers = isDestructive ? [RestRequest.DatabaseHeader, "dbname"] : ["dbname"];
        foreach (var header in headers)
        {
            // In a grant, "*" stands for all databases.
            if (database is not (null or Privileges.All) && http.Headers[header].ToString() is { Length: > 0 } named && named != database)
            {
                yield return $"header {header} names the database '{named}', but the request applies to '{database}'";
            }
        }

        foreach (var (name, value) in http.Query)
        {
            var inBody = body.Peek(name) is { IsEmpty: false } json ? JsonText.TextOf(json.Span) : null;
            var isDatabase = MemberNameComparer.Instance.Equals(name, "dbName");
            var namesObject = isDatabase || MemberNameComparer.Instance.Equals(name, "collectionName");
            if (value != (isDatabase ? database ?? inBody ?? value : inBody) && (namesObject || !IsHarmless(http, name)))
            {
                yield return $"URL parameter '{name}' belongs in the body";
            }
        }
    }

    private static bool IsHarmless(HttpRequest http, string name)
    {
        var action = http.Path.Value!.TrimEnd('/').Split('/')[^1];
        var reused = s_plainActions.Contains(action) ? s_ofCreation : s_writeActions.Contains(action) ? s_ofRead : [];
        return s_context.Concat(reused).Contains(name, MemberNameComparer.Instance);
    }

    /// <summary>
    /// Whether the route has read the same value under a similar name, such as limit for topK. If the member's own object has no such name,
    /// the top level counts, because its members apply to the whole request.
    /// </summary>
    private static bool RepeatsValue(JsonMembers body, JsonMembers members, string name)
    {
        var applied =
            from owner in new[] { members, body }
            from known in owner.Known
            where !owner.Peek(known).IsEmpty && MemberNames.AreSimilar(name, known)
            select owner.Peek(known);
        return applied.FirstOrDefault().Span.SequenceEqual(members.Peek(name).Span);
    }

    /// <summary>Suggests a name that the route has looked for, preferably in the same object.</summary>
    private static string Remedy(JsonMembers body, JsonMembers members, string name)
    {
        var similar =
            from owner in body.Tree.Prepend(members)
            from known in owner.Known
            where MemberNames.AreSimilar(name, known)
            select owner.Path(known) + (owner == body && members != body ? " at the top level" : "");
        if (similar.FirstOrDefault() is { } meant)
        {
            return $"did you mean {meant}?";
        }

        if (members.Known.Contains("searchParams") && MemberNames.SearchParameters.Contains(name))
        {
            return $"did you mean {members.Path("searchParams")}.{name}?";
        }

        var expected = string.Join(", ", members.Known.Order(StringComparer.OrdinalIgnoreCase));
        return expected.Length > 0 ? $"expected one of {expected}" : "remove it";
    }
}
