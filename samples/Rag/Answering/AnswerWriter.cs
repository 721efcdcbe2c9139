using System.Globalization;
using System.Text;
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
        var (context, reply) = (quoted.Context!, new Reply());
        try
        {
            await ReadAsync([.. context.Prompt.Select(m => new ChatMessage(new ChatRole(m.Role), m.Text))], reply, onText, ct);
        }
        catch (Exception e) when (!ct.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // Each client has its own exception types, and the quotes are a usable answer without the model.
            reply.Problem = ModelEndpoints.Describe(e, limits.Silence);
        }
        if (reply.IsDeclined || WrittenText.IsRefusal(reply.Text))
        {
            return (quoted with { IsUnsure = quoted.IsKnown })
                .WithNotice(reply.IsDeclined ? $"{name} declined to answer." : $"{name} found no answer in the passages.");
        }
        return reply.Text.Length == 0
            ? quoted.WithNotice(reply.Problem is null ? $"{name} wrote nothing." : $"{name} wrote no answer: {reply.Problem}")
            : quoted.WithWritten(reply.Text).WithNotice(reply.Problem is null ? null : $"The answer is incomplete: {reply.Problem}.");
    }

    public void Dispose() => client.Dispose();

    /// <summary>Leaving the stream early closes the connection, which stops the model.</summary>
    private async Task ReadAsync(ChatMessage[] messages, Reply reply, Func<string, Task>? onText, CancellationToken ct)
    {
        using var silence = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, silence.Token);
        var (output, finish) = (new StringBuilder(), (ChatFinishReason?)null);
        await foreach (var update in client.GetStreamingResponseAsync(messages, options: null, either.Token))
        {
            silence.CancelAfter(Timeout.InfiniteTimeSpan); // A slow reader is not a silent model.
            finish = update.FinishReason ?? finish;
            reply.IsDeclined |= finish == ChatFinishReason.ContentFilter;
            var visible = update.Text.Length == 0 ? reply.Text : WrittenText.Visible(output.Append(update.Text).ToString());
            if (WrittenText.Cut(visible, limits.Chars) is var text && text != reply.Text)
            {
                reply.Text = text;
                await (onText is null || (text.Length > 0 && WrittenText.MayBeRefusal(text)) ? Task.CompletedTask : onText(text));
            }
            if (++reply.Updates > Math.Max(UpdatesMax, limits.Chars) || visible.Length > limits.Chars)
            {
                reply.Problem = visible.Length > limits.Chars
                    ? string.Create(CultureInfo.InvariantCulture, $"it reached the limit of {limits.Chars:N0} characters (--chat-length)")
                    : "the model did not stop reasoning";
                return;
            }
            silence.CancelAfter(limits.Silence);
        }
        reply.Problem = finish == ChatFinishReason.Length ? "the model reached its token limit"
            : finish is null && reply.Text.Length > 0 ? "the endpoint did not mark its end"
            : null;
    }

    private sealed class Reply
    {
        public string Text { get; set; } = "";

        public int Updates { get; set; }

        public bool IsDeclined { get; set; }

        /// <summary>Why the text is missing or incomplete.</summary>
        public string? Problem { get; set; }
    }
}
