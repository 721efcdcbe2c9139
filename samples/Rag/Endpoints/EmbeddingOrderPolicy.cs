using System.ClientModel;
using System.ClientModel.Primitives;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>
/// Sorts the embeddings in a reply by their index. The client library ignores the index, so a server that replies out of order would
/// silently give texts the wrong vectors.
/// </summary>
internal sealed class EmbeddingOrderPolicy : PipelinePolicy
{
    public override void Process(PipelineMessage message, IReadOnlyList<PipelinePolicy> pipeline, int currentIndex) =>
        throw new NotSupportedException("Embeddings are requested asynchronously.");

    public override async ValueTask ProcessAsync(PipelineMessage message, IReadOnlyList<PipelinePolicy> pipeline, int currentIndex)
    {
        await ProcessNextAsync(message, pipeline, currentIndex);
        if (message.Response is { IsError: false } response && JsonNode.Parse(response.Content.ToMemory().Span) is JsonObject reply)
        {
            var data = reply["data"] as JsonArray ?? throw new ClientResultException(response); // an error with status 200
            var sorted = data.OrderBy(item => (int?)item?["index"]).ToArray();
            data.Clear();
            reply["data"] = new JsonArray(sorted);
            response.ContentStream = new MemoryStream(JsonSerializer.SerializeToUtf8Bytes(reply));
        }
    }
}
