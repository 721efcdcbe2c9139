using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Answers the question of <c>--ask</c>, or questions from the terminal.</summary>
internal sealed class TerminalChat(RagOptions options, IScreen screen, SharedStore store)
{
    private const string NewConversation = "/new", Remove = "/remove ";

    private Conversation? _conversation;

    public async Task RunAsync(Task indexed, CancellationToken ct)
    {
        await indexed.WaitAsync(ct);
        if (options.Ask is { } question)
        {
            await AskAsync(question, options.Folders, ct);
            return;
        }
        var keepsPage = options.PagePort is not null && !Console.IsInputRedirected;
        var exit = keepsPage ? "Ctrl+C" : "an empty line";
        screen.Info(
            $"Ask a question. '+ some sentence' adds a sentence, '{Remove}some sentence' removes it, "
            + $"{NewConversation} forgets the subject, {exit} exits.");
        var line = screen.Prompt();
        if (line is null && options.PagePort is not null)
        {
            screen.Info("No interactive input: the page is served until this program is stopped.");
            await Task.Delay(Timeout.Infinite, ct);
        }
        for (; line?.Trim() is { } asked && (asked.Length > 0 || keepsPage); line = screen.Prompt())
        {
            await UserErrors.TryAsync(screen.Error, async () =>
            {
                if (asked == NewConversation)
                {
                    _conversation = null;
                }
                else if (SentenceOf(asked) is { } sentence)
                {
                    screen.Show(await store.CallAsync<NoteReceipt>("note", folders: [], sentence, ct));
                }
                else if (asked.StartsWith(Remove, StringComparison.Ordinal))
                {
                    await store.CallAsync<string>("remove-note", folders: [], asked[Remove.Length..].Trim(), ct);
                    screen.Info("The sentence is removed.");
                }
                else if (asked is not ("" or "+"))
                {
                    await AskAsync(asked, folders: [], ct);
                }
            });
        }
    }

    /// <summary>The sentence that a line adds, or null. The plus needs a space, because a question may start with "+44".</summary>
    public static string? SentenceOf(string line) => line is ['+', ' ' or '\t', .. var rest] ? rest.Trim() : null;

    private async Task AskAsync(string question, IReadOnlyList<string> folders, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _conversation = (await screen.ShowAsync(question, ReceiveAsync, stop.Cancel)).Context?.Conversation;

        async Task<Answer> ReceiveAsync(Action<AnswerUpdate> show)
        {
            Answer? partial = null;
            try
            {
                return await store.ChatAsync(folders, new ChatRequest(question, _conversation), OnUpdate, stop.Token);
            }
            catch (OperationCanceledException) when (partial is not null && !ct.IsCancellationRequested)
            {
                return (partial.Written is { Length: > 0 } text ? partial.WithWritten(text) : partial).WithNotice("Stopped.");
            }

            void OnUpdate(AnswerUpdate update)
            {
                partial = update.Quoted ?? (partial is null ? null : partial with { Written = update.Written });
                show(update);
            }
        }
    }
}
