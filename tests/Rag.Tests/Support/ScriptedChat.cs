using System.Runtime.CompilerServices;
using Microsoft.Extensions.AI;
using MiniMilvus.Rag.Answering;

namespace MiniMilvus.Rag.Tests.Support;

/// <summary>A language model that streams what a test gives it, and records its last prompt.</summary>
internal sealed class ScriptedChat(Func<CancellationToken, IAsyncEnumerable<string>> pieces) : IChatClient
{
    public ScriptedChat(IEnumerable<string> pieces)
        : this(_ => pieces.ToAsyncEnumerable())
    {
    }

    public string Prompt { get; private set; } = "";

    public AnswerWriter AsWriter(TimeProvider? time = null) =>
        new(this, "tiny", WriterLimits.Default with { Chars = 100 }, time ?? TimeProvider.System);

    public async IAsyncEnumerable<ChatResponseUpdate> GetStreamingResponseAsync(
        IEnumerable<ChatMessage> messages, ChatOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Prompt = string.Join('\n', messages.Select(message => message.Text));
        await foreach (var piece in pieces(cancellationToken))
        {
            yield return new ChatResponseUpdate(ChatRole.Assistant, piece);
        }
        yield return new ChatResponseUpdate { FinishReason = ChatFinishReason.Stop };
    }

    public Task<ChatResponse> GetResponseAsync(
        IEnumerable<ChatMessage> messages, ChatOptions? options = null, CancellationToken cancellationToken = default) =>
        GetStreamingResponseAsync(messages, options, cancellationToken).ToChatResponseAsync(cancellationToken);

    public object? GetService(Type serviceType, object? serviceKey = null) => null;

    public void Dispose()
    {
    }
}
