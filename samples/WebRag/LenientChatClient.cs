using System.ClientModel;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Microsoft.Extensions.AI;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>Parses replies itself, because the OpenAI client skips an error within a stream and rejects unknown values.</summary>
/// <param name="temperature">Not sent if null, because some models reject any value but their own.</param>
internal sealed class LenientChatClient(IChatClient inner, string model, double? temperature) : DelegatingChatClient(inner)
{
    private static readonly JsonSerializerOptions OmitNulls = new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private volatile bool _cannotStream;

    public override async IAsyncEnumerable<ChatResponseUpdate> GetStreamingResponseAsync(IEnumerable<ChatMessage> messages,
        ChatOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var response = (await SendAsync(messages, !_cannotStream, cancellationToken)).GetRawResponse();
        using var reader = new StreamReader(response.ContentStream!);
        var whole = new StringBuilder();
        while (await reader.ReadLineAsync(cancellationToken) is { } line && line is not ("data: [DONE]" or "data:[DONE]"))
        {
            if (line.Split(':', 2) is ["data" or "error", { Length: > 1 } json])
            {
                whole = null;
                yield return Parse(json);
            }
            whole?.Append(line);
        }
        yield return whole is { Length: > 0 } ? Parse(whole.ToString()) : new(); // Some endpoints ignore the request to stream.
    }

    private async Task<ClientResult> SendAsync(IEnumerable<ChatMessage> prompt, bool stream, CancellationToken ct)
    {
        var messages = prompt.Select(message => new { role = message.Role.Value, content = message.Text });
        using var body = BinaryContent.Create(BinaryData.FromObjectAsJson(new { model, messages, stream, temperature }, OmitNulls));
        try
        {
            var result = await InnerClient.GetRequiredService<OpenAI.Chat.ChatClient>()
                .CompleteChatAsync(body, new() { BufferResponse = false, CancellationToken = ct });
            _cannotStream = !stream;
            return result;
        }
        catch (ClientResultException e)
            when (stream && e.Status is 400 or 422 && EndpointError.BodyOf(e).Contains("stream", StringComparison.OrdinalIgnoreCase))
        {
            return await SendAsync(prompt, stream: false, ct);
        }
    }

    private static ChatResponseUpdate Parse(string json)
    {
        var reply = json.TrimStart().StartsWith('{') ? JsonNode.Parse(json)! : throw new InvalidDataException(json);
        var choice = (reply["choices"] as JsonArray)?.FirstOrDefault();
        if ((reply["error"] ?? choice?["error"] ?? (choice is null ? reply["message"] : null)) is { } error)
        {
            throw new InvalidDataException($"{(error as JsonObject)?["message"] ?? error}");
        }
        var message = choice?["delta"] ?? choice?["message"];
        var parts = (message?["content"] as JsonArray)?.Where(part => $"{part?["type"]}" == "text").Select(part => part!["text"]);
        var finish = $"{message?["refusal"]}".Length > 0 ? ChatFinishReason.ContentFilter.Value : $"{choice?["finish_reason"]}";
        return new(ChatRole.Assistant, string.Concat(parts ?? [message?["content"]])) { FinishReason = finish == "" ? null : new(finish) };
    }
}
