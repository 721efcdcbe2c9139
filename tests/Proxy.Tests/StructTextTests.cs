using System.Text.Json;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Rest.Rows;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Arrays of structs in REST responses.</summary>
public sealed class StructTextTests
{
    [Fact]
    public async Task Hits_among_passages_say_which_one_each_is()
    {
        var found = new SearchResultData
        {
            Ids = new IDs { IntId = new LongArray { Data = { 5, 5 } } },
            Scores = { 0.5f, 1 },
            ElementIndices = new LongArray { Data = { 3, 0 } },
        };
        var http = new DefaultHttpContext { Response = { Body = new MemoryStream() } };
        await new RowWriter(takesInt64: true).Hits(found, "id").WriteAsync(http, CallMemory.None, code: 0);
        var hits = JsonElement.Parse(((MemoryStream)http.Response.Body).ToArray()).GetProperty("data").EnumerateArray();
        Assert.Equal([(5, 3), (5, 0)], hits.Select(h => (h.GetProperty("id").GetInt32(), h.GetProperty("offset").GetInt32())));
    }
}
