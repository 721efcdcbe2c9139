using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;

namespace MiniMilvus.Rag.Terminal;

/// <summary>Answers the question of <c>--ask</c>, or questions from the terminal.</summary>
internal sealed class TerminalChat(RagOptions options, IScreen screen, SharedStore store)
{
    public async Task RunAsync(Task indexed, CancellationToken ct)
    {
        await indexed.WaitAsync(ct);
        if (options.Ask is { } question)
        {
            screen.Show(question, await store.CallAsync<Answer>("ask", options.Folders, question, ct));
            return;
        }
        screen.Info("Ask a question. '+ some sentence' adds a sentence, an empty line exits.");
        var line = screen.Prompt();
        if (line is null && options.PagePort is not null)
        {
            screen.Info("No interactive input: the page is served until this program is stopped.");
            await Task.Delay(Timeout.Infinite, ct);
        }
        for (; line?.Trim() is { Length: > 0 } asked; line = screen.Prompt())
        {
            await UserErrors.TryAsync(screen.Error, async () =>
            {
                if (!asked.StartsWith('+'))
                {
                    screen.Show(asked, await store.CallAsync<Answer>("ask", folders: [], asked, ct));
                }
                else if (asked[1..].Trim() is { Length: > 0 } sentence)
                {
                    screen.Show(await store.CallAsync<NoteReceipt>("note", folders: [], sentence, ct));
                }
            });
        }
    }
}
