using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace MiniMilvus.RagPage.Tests;

/// <summary>One Chromium with one tab for all tests, because opening a tab takes longer than most tests.</summary>
/// <remarks>
/// Playwright does not retry a locator that matches several elements, so use First, Last or a list of texts where that can happen briefly.
/// An assertion that something is absent passes at once, so first wait for something that comes after it.
/// </remarks>
public sealed class Browser : IAsyncLifetime
{
    private const int TimeoutMs = 60_000; // Generous, because other tests load the machine.

    private readonly ConcurrentQueue<string> _errors = [];
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private IPage? _page;

    public async ValueTask InitializeAsync()
    {
        if (!Chromium.IsInstalled)
        {
            return;
        }
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = Chromium.Program,
            Args = ["--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
        });
    }

    /// <summary>Runs a test against a new web server and new fakes, so that no request still in flight can reach a later test.</summary>
    /// <param name="prepare">Sets up the fakes before the page is opened.</param>
    public async Task RunAsync(Func<PageWorld, Task> test, Action<PageWorld>? prepare = null)
    {
        var world = new PageWorld();
        await world.InitializeAsync();
        try
        {
            prepare?.Invoke(world);
            await RunAsync(world.Address, async page =>
            {
                world.Page = page;
                await world.WaitUntilLoadedAsync();
                await test(world);
            });
        }
        finally
        {
            await world.DisposeAsync();
        }
    }

    /// <summary>Opens an address and runs a test on it. Errors and warnings in the browser's console fail the test.</summary>
    public async Task RunAsync(Uri address, Func<IPage, Task> test)
    {
        var page = _page ??= await OpenTabAsync();
        try
        {
            _errors.Clear();
            await page.SetViewportSizeAsync(1280, 720);
            await page.GotoAsync(address.ToString());
            await test(page);
            Assert.Empty(_errors);
            await page.EvaluateAsync("() => { sessionStorage.clear(); localStorage.clear(); }"); // A later server may get the same port.
            await page.GotoAsync("about:blank"); // Otherwise the page would report that its server is gone.
        }
        catch
        {
            _page = null;
            await page.Context.CloseAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
        {
            await _browser.CloseAsync();
        }
        _playwright?.Dispose();
    }

    private async Task<IPage> OpenTabAsync()
    {
        Chromium.Require();
        var context = await _browser!.NewContextAsync();
        context.SetDefaultTimeout(TimeoutMs);
        context.WebError += (_, error) => _errors.Enqueue(error.Error);
        context.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning")
            {
                _errors.Enqueue($"{message.Text} ({message.Location})");
            }
        };
        return await context.NewPageAsync();
    }
}

[CollectionDefinition(Name)]
public sealed class BrowserCollection : ICollectionFixture<Browser>
{
    public const string Name = "browser";
}
