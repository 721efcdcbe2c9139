using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Playwright;

namespace MiniMilvus.Book.Tests;

[CollectionDefinition(nameof(Site))]
public sealed class SiteCollection : ICollectionFixture<Site>;

/// <summary>The book, built once and served under a subpath. MINIMILVUS_BOOK names a book that is already built.</summary>
public sealed class Site : IAsyncLifetime
{
    private const string Subpath = "/some/subpath";
    private const int TimeoutMs = 120_000; // Generous, because other tests load the machine.

    private readonly TemporaryFolder _temporary = new(isUnderTest: false);
    private WebApplication? _server;
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public string Folder => Environment.GetEnvironmentVariable("MINIMILVUS_BOOK") ?? _temporary.Path;

    /// <summary>Ends with a slash.</summary>
    public string Address => $"{_server!.Urls.Single()}{Subpath}/";

    public async ValueTask InitializeAsync()
    {
        if (Folder == _temporary.Path)
        {
            await Dotnet.RunAsync(0, Folder, Dotnet.CourseProgram, "book", "--output", Folder);
        }

        var builder = WebApplication.CreateEmptyBuilder(new() { WebRootPath = Folder });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.UseStaticFiles(new StaticFileOptions { RequestPath = Subpath, ServeUnknownFileTypes = true });
        await _server.StartAsync();
    }

    /// <summary>Opens a page and runs a test on it. A console error or a request that leaves the book fails the test.</summary>
    public async Task VisitAsync(string path, Func<IPage, Task> test)
    {
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        _playwright ??= await Playwright.CreateAsync();
        _browser ??= await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = Chromium.Program,
            Args = ["--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
        });
        var problems = new ConcurrentQueue<string>();
        await using var context = await _browser.NewContextAsync();
        context.SetDefaultTimeout(TimeoutMs);

        // On a busy machine, the playground's time limit must not end a run before the test's own limit does.
        await context.AddInitScriptAsync(
            "{ const set = setTimeout; window.setTimeout = (run, ms, ...rest) => set(run, ms >= 30000 ? 20 * ms : ms, ...rest); }");
        await context.RouteAsync(url => !url.StartsWith(Address, StringComparison.Ordinal), route =>
        {
            problems.Enqueue($"request for {route.Request.Url}");
            return route.AbortAsync();
        });
        var page = await context.NewPageAsync();
        page.PageError += (_, error) => problems.Enqueue(error);
        page.Console += (_, message) =>
        {
            if (message.Type == "error")
            {
                problems.Enqueue($"{message.Text} at {message.Location}");
            }
        };
        await page.GotoAsync(Address + path);
        await test(page);
        Assert.True(problems.IsEmpty, string.Join('\n', problems));
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? default);
        _playwright?.Dispose();
        await (_server?.DisposeAsync() ?? default);
        _temporary.Delete();
    }
}
