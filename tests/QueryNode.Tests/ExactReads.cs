using MiniMilvus.Core.Query;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Makes a request run at its own timestamp, and not at a later one.</summary>
internal static class ExactReads
{
    public static SearchRequest Exact(this SearchRequest request) => request with { Point = request.Point with { IsExact = true } };

    public static RetrieveRequest Exact(this RetrieveRequest request) => request with { Point = request.Point with { IsExact = true } };
}
