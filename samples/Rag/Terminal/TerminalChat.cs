using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Answers the question of <c>--ask</c>, or questions from the terminal.</summary>
internal sealed class TerminalChat(RagOptions options, IScreen screen, SharedStore store)
{
    private const string NewConversation = "/new";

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
        screen.Info($"Ask a question. '+ some sentence' adds a sentence, {NewConversation} forgets the subject, {exit} exits.");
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
                else if (asked is [not '+', ..])
                {
                    await AskAsync(asked, folders: [], ct);
                }
                else if (asked is ['+', .. var rest] && rest.Trim() is { Length: > 0 } sentence)
                {
                    screen.Show(await store.CallAsync<NoteReceipt>("note", folders: [], sentence, ct));
                }
            });
        }
    }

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
