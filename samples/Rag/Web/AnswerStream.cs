using System.Text.Json;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Web;

/// <param name="Conversation">That of the previous answer; null for the first question.</param>
internal sealed record ChatRequest(string Text, Conversation? Conversation);

/// <summary>One line of an <see cref="AnswerStream"/>. Exactly one member is set.</summary>
/// <param name="Quoted">The first line, if a language model is asked: the answer without its text.</param>
/// <param name="Written">That text so far. It replaces the previous one, which may have turned out to be reasoning.</param>
/// <param name="Answer">The last line.</param>
internal sealed record AnswerUpdate(Answer? Quoted = null, string? Written = null, Answer? Answer = null);

/// <summary>Sends an answer while it is written, as lines of JSON. A client stops the language model by closing the connection.</summary>
internal static class AnswerStream
{
    public static async Task WriteAsync(
        HttpResponse response, ILibrary library, Answer quoted, JsonSerializerOptions json, CancellationToken ct)
    {
        response.ContentType = "application/x-ndjson";
        if (quoted.Context is { Prompt.IsEmpty: false })
        {
            await SendAsync(new(Quoted: quoted));
        }
        await SendAsync(new(Answer: await library.WriteAsync(quoted, text => SendAsync(new(Written: text)), ct)));

        Task SendAsync(AnswerUpdate update) => response.WriteAsync($"{JsonSerializer.Serialize(update, json)}\n", ct);
    }
}
