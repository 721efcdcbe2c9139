using System.Collections.Immutable;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag;

/// <summary>Applies the <c>--documents</c> and <c>--remove</c> of one process to the library.</summary>
internal sealed class SourceSetup(DocumentLibrary library, RagOptions options)
{
    /// <summary>The sources to print: an assistant's log lists only its own.</summary>
    private ImmutableArray<Source> Listed => options.Pinned is [] ? library.Sources : library.ScopeOf(options.Pinned).Sources;

    /// <summary>For the store's owner: replaces the selection with its folders, and then indexes the selection.</summary>
    public async Task PrepareAsync(IScreen screen, PageServer? page, CancellationToken ct, Action? onSelected = null)
    {
        if (!options.IsFailover && options.Folders.Where(Path.Exists).Select(SourceList.IdOf).ToList() is [_, ..] named)
        {
            await library.TickOnlyAsync(named, ct);
        }
        // Selected once, before indexing, so that changes made on the page in the meantime are kept.
        await SelectAsync(screen.Info, screen.Error, ct);
        onSelected?.Invoke();
        foreach (var folder in options.Folders)
        {
            await UserErrors.TryAsync(
                screen.Error, () => ReadAsync(folder, (progress, turn) => library.RefreshAsync(SourceList.IdOf(folder), progress, turn)));
        }
        try
        {
            await ReadAsync(library.Sources.IsEmpty ? ProjectDocumentation.Name : "changed files", library.ReadSelectedAsync);
        }
        catch (MilvusException e) when (e.ErrorCode == DiskLimits.FullErrorCode)
        {
            screen.Error(e.Message); // The stored passages remain searchable, and the watchers retry.
        }
        // A process that keeps running retries in the background.
        await (options.Ask is null ? UserErrors.TryAsync(screen.Error, EmbedAsync) : EmbedAsync());
        foreach (var source in Listed)
        {
            screen.Show(source);
        }

        Task EmbedAsync() => screen.ProgressAsync(async progress =>
        {
            await library.EmbedSelectedAsync(progress, ct);
            return true;
        });

        Task ReadAsync(string what, Func<IProgress<IndexingProgress>, CancellationToken, Task> read) =>
            screen.ProgressAsync(async progress =>
            {
                await (page?.ReadAsync(what, progress, read, ct) ?? read(progress, ct));
                return true;
            });
    }

    /// <summary>Adds the folders to the selection. Those of an assistant also stay pinned until the token is canceled.</summary>
    public async Task SelectAsync(Action<string> info, Action<string> error, CancellationToken connected)
    {
        foreach (var folder in options.Remove)
        {
            await UserErrors.TryAsync(error, async () =>
            {
                var names = string.Join(", ", Listed.Select(s => s.Name));
                var source = library.Sources.FirstOrDefault(s => s.Folder == options.PathOf(folder) || s.Name == folder)
                    ?? throw MiniMilvusException.Invalid($"{folder} is not a stored source. Stored sources: {names}.");
                await library.RemoveAsync(source.Id, connected);
                info($"Removed  {source.Name}");
            });
        }
        // An unknown folder is fatal here, because an assistant does not see warnings.
        await library.PinAsync(options.Pinned, connected);
        foreach (var folder in options is { Mcp: true, IsFailover: true } ? [] : options.Folders)
        {
            await UserErrors.TryAsync(error, () => library.ListFolderAsync(folder, connected));
        }
    }
}
