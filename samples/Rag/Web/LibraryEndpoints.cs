using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Web;

/// <summary>The library over HTTP: ask, add a sentence, read, choose, forget.</summary>
internal static class LibraryEndpoints
{
    private sealed record Question(string Text);

    private sealed record Sentence(string Text);

    private sealed record Folder(string Path);

    private sealed record Tick(string Source, bool IsTicked);

    private sealed record Removal(string Source, string? Path = null);

    public static void Map(IEndpointRouteBuilder app, ILibrary library, RestartRetry restarts, IndexingJobs jobs)
    {
        app.MapPost("/api/ask", (Question question, CancellationToken ct) =>
            restarts.RunAsync(again => library.AskAsync(Required(question.Text, "a question"), again), ct));
        app.MapPost("/api/chat", async (ChatRequest request, HttpResponse response, CancellationToken ct) =>
        {
            var question = Required(request.Text, "a question");
            var quoted = await restarts.RunAsync(again => library.QuoteAsync(question, request.Conversation, again), ct);
            await AnswerStream.WriteAsync(response, library, quoted, PageJson.Options, ct);
        });
        app.MapPost("/api/notes", (Sentence sentence, CancellationToken ct) =>
            restarts.RunAsync(again => library.AddNoteAsync(Required(sentence.Text, "a sentence"), again), ct));
        app.MapGet("/api/document", async (string source, string path, CancellationToken ct) =>
            await restarts.RunAsync(again => library.OpenAsync(source, path, again), ct) is { } view
                ? new { view.Title, Text = view.Blocks.IsEmpty ? view.Text : view.CleanText, view.Blocks }
                : throw new BadHttpRequestException($"{path} no longer exists.", StatusCodes.Status404NotFound));
        app.MapPost("/api/tick", async (Tick tick, CancellationToken ct) =>
        {
            await restarts.RunAsync(again => library.TickAsync(tick.Source, tick.IsTicked, again), ct);
            // At a start, files are read anyway; to interrupt that would cost more than it brings.
            if (tick.IsTicked && !jobs.IsReadingBehind)
            {
                jobs.Start(NameOf(tick.Source),
                    (progress, stop) => restarts.RunAsync(again => library.RefreshAsync(tick.Source, progress, again), stop));
            }
        });
        app.MapPost("/api/remove", (Removal removal) => jobs.Start(
            removal.Path ?? NameOf(removal.Source),
            (_, ct) => restarts.RunAsync(again => RemoveAsync(library, removal, again), ct),
            doing: "Removing"));
        app.MapPost("/api/folders", (Folder folder) =>
        {
            var full = UserPath.Resolve(UserPath.Unquote(Required(folder.Path, "a folder's path")));
            return Directory.Exists(full) || File.Exists(full)
                ? jobs.Start(full, (progress, ct) => restarts.RunAsync(again => library.AddFolderAsync(full, progress, again), ct))
                : throw new BadHttpRequestException($"There is no folder {full} on this computer.", StatusCodes.Status404NotFound);
        });

        string NameOf(string source) => PageLibrary.Of(library).Sources.FirstOrDefault(s => s.Id == source)?.Name ?? source;
    }

    /// <summary>Does nothing if the item is already gone, because a second click may come before the page knows.</summary>
    private static async Task RemoveAsync(ILibrary library, Removal removal, CancellationToken ct)
    {
        var (id, path) = removal;
        if (id == TypedSentences.Id)
        {
            foreach (var sentence in library.Notes.Where(sentence => path is null || sentence == path))
            {
                await library.RemoveNoteAsync(sentence, ct);
            }
        }
        else if (library.Sources.Any(source => source.Id == id && (path is null || source.Files.Any(file => file.Path == path))))
        {
            await library.RemoveAsync(id, path, ct);
        }
    }

    private static string Required(string? text, string what) =>
        string.IsNullOrWhiteSpace(text) ? throw new BadHttpRequestException($"Type {what} first.") : text.Trim();
}
