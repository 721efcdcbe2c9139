using Microsoft.Playwright;
using MiniMilvus.Rag.Web;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>The page's web server, with a fake library, database server and live log.</summary>
public sealed class PageWorld : IAsyncLifetime
{
    public const string Manual =
        "# The coffee tastes sour\nThe grind is too coarse. Grind finer by one step, and warm up for ten minutes.\nClean the group weekly.";

    public const int FileBytesMax = 1 << 20;

    private readonly TemporaryFolder _folder = new();
    private FakeLog? _log;
    private PageServer? _server;

    internal FakeLibrary Library { get; } = new();

    internal FakeServer Server { get; } = new();

    /// <summary>Whether the server has a live log to show.</summary>
    internal bool HasLog { set => _log!.IsThere = value; }

    public Uri Address => _server!.Address;

    /// <summary>The browser tab that shows the page.</summary>
    public IPage Page { get; set; } = null!;

    public async ValueTask InitializeAsync()
    {
        _log = await FakeLog.StartAsync();
        Server.State = Server.State with { HttpAddress = _log.Address };
        var parts = new PageParts(Library, Server, _ => Task.FromResult(Library.Passages - Server.LostPassages), _folder.Path)
        {
            Limits = new PageLimits { FileBytesMax = FileBytesMax },
        };
        _server = await PageServer.StartAsync(parts, port: 0, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await _server!.DisposeAsync();
        await _log!.DisposeAsync();
        _folder.Delete();
    }

    /// <summary>Waits for every request that the page makes while it loads; the replies still change its layout.</summary>
    public async Task WaitUntilLoadedAsync()
    {
        await Expect(Page.Locator("#status")).ToContainTextAsync(" · process"); // The count follows the list of sources.
        await Expect(Page.Locator("#tape")).Not.ToBeEmptyAsync();
    }

    /// <summary>Asks a question and waits for its answer. Answers to concurrent questions may arrive in any order.</summary>
    public async Task AskAndWaitAsync(string question)
    {
        var answers = Page.Locator(".answer");
        var before = await answers.CountAsync();
        await AskAsync(question);
        await Expect(answers).ToHaveCountAsync(before + 1);
    }

    public Task AskAsync(string line) => AskAsync(Page, line);

    public static async Task AskAsync(IPage page, string line)
    {
        await page.FillAsync("#question", line);
        await page.PressAsync("#question", "Enter");
    }

    public Task DropAsync(params (string Name, string Text)[] files) => DropAsync(Page, files);

    /// <summary>Drops files on the page with the same events as a user would.</summary>
    public static async Task DropAsync(IPage page, params (string Name, string Text)[] files)
    {
        var data = await page.EvaluateHandleAsync(
            "files => { const data = new DataTransfer(); for (const f of files) data.items.add(new File([f.text], f.name)); return data; }",
            files.Select(f => new { name = f.Name, text = f.Text }).ToArray());
        await page.DispatchEventAsync("#drop", "dragenter", new { dataTransfer = data });
        await page.DispatchEventAsync("#drop", "drop", new { dataTransfer = data });
    }
}
