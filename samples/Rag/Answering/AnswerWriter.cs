using System.Globalization;
using Microsoft.Extensions.AI;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Answering;

/// <param name="Silence">How long the model may send nothing.</param>
internal sealed record WriterLimits(int Chars, TimeSpan Silence, int ContextTokens = 4_096, double? Temperature = null)
{
    public static WriterLimits Default { get; } = new(4_000, ModelEndpoints.RequestTimeout);
}

/// <summary>Has a language model write the answer to a <see cref="Prompt"/>. If that fails, the quotes are the answer.</summary>
/// <param name="client">Limits the wait for the first output itself, because only it knows of the pauses between retries.</param>
internal sealed class AnswerWriter(IChatClient client, string name, WriterLimits limits, TimeProvider time) : IDisposable
{
    /// <summary>Stops a model that reasons endlessly. Each update is about one token.</summary>
    private const int UpdatesMax = 20_000;

    public int ContextTokens => limits.ContextTokens;

    /// <summary>More passages of a document would rarely fit.</summary>
    public int DocumentPassagesMax => Math.Min(900, ContextTokens / 50);

    public static AnswerWriter Connect(ModelEndpoints endpoints, Uri address, string model, WriterLimits limits) => new(
        new LenientChatClient(endpoints.CreateChatClient(address, model, limits.Silence), model, limits.Temperature),
        $"{model} at {address}", limits, TimeProvider.System);

    /// <inheritdoc cref="ILibrary.WriteAsync"/>
    public async Task<Answer> WriteAsync(Answer quoted, Func<string, Task>? onText, CancellationToken ct)
    {
        ChatMessage[] messages = [.. quoted.Context!.Prompt.Select(m => new ChatMessage(new ChatRole(m.Role), m.Text))];
        var reply = new ChatReply();
        string? problem;
        try
        {
            problem = await ReadAsync(messages, reply, onText, ct);
        }
        catch (Exception e) when (!ct.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // Each client has its own exception types, and the quotes are a usable answer without the model.
            problem = ModelEndpoints.Describe(e, limits.Silence);
        }
        var text = WrittenText.Cut(reply.Text, limits.Chars);
        if (reply.IsDeclined || WrittenText.IsRefusal(text))
        {
            return (quoted with { IsUnsure = quoted.IsKnown })
                .WithNotice(reply.IsDeclined ? $"{name} declined to answer." : $"{name} found no answer in the passages.");
        }
        return text.Length == 0
            ? quoted.WithNotice(problem is null ? $"{name} wrote nothing." : $"{name} wrote no answer: {problem}")
            : quoted.WithWritten(text).WithNotice(problem is null ? null : $"The answer is incomplete: {problem}.");
    }

    public void Dispose() => client.Dispose();

    /// <summary>Leaving the stream early closes the connection, which stops the model.</summary>
    /// <returns>Why the text is missing or incomplete, or null.</returns>
    private async Task<string?> ReadAsync(ChatMessage[] messages, ChatReply reply, Func<string, Task>? onText, CancellationToken ct)
    {
        using var silence = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, silence.Token);
        var previous = "";
        var updates = 0;
        await foreach (var update in client.GetStreamingResponseAsync(messages, options: null, either.Token))
        {
            silence.CancelAfter(Timeout.InfiniteTimeSpan); // A slow reader is not a silent model.
            reply.Add(update);
            var text = WrittenText.Cut(reply.Text, limits.Chars);
            if (onText is not null && text != previous && (text.Length == 0 || !WrittenText.MayBeRefusal(text)))
            {
                await onText(text);
            }
            previous = text;
            if (reply.Text.Length > limits.Chars)
            {
                return string.Create(CultureInfo.InvariantCulture, $"it reached the limit of {limits.Chars:N0} characters (--chat-length)");
            }
            if (++updates > Math.Max(UpdatesMax, limits.Chars))
            {
                return "the model did not stop reasoning";
            }
            silence.CancelAfter(limits.Silence);
        }
        return reply.Problem;
    }
}
