using System.Collections.Concurrent;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>The panel with the server's live log.</summary>
[Collection(BrowserCollection.Name)]
public sealed class LogTests(Browser browser)
{
    [Fact]
    public Task Live_log_is_served_from_the_origin_of_the_page() => browser.RunAsync(async world =>
    {
        var ports = new ConcurrentDictionary<int, string>();
        void Note(object? sender, IRequest request) => ports[new Uri(request.Url).Port] = request.Url;
        world.Page.Request += Note;
        await world.Page.ReloadAsync();
        await Expect(world.Page.Locator("#tape")).ToHaveTextAsync($"written to {world.Server.State.HttpAddress}");
        world.Page.Request -= Note;
        Assert.Equal([world.Address.Port], ports.Keys);
    });

    [Fact]
    public Task Folded_log_leaves_its_space_to_the_chat_and_stays_folded_after_a_reload() => browser.RunAsync(async world =>
    {
        var (fold, tape, chat) = (world.Page.Locator("#log-fold"), world.Page.Locator("#tape"), world.Page.Locator("#talk"));
        await world.Page.SetViewportSizeAsync(1920, 1000);
        await world.Page.ReloadAsync();
        await world.WaitUntilLoadedAsync();
        var before = (await chat.BoundingBoxAsync())!.Height;
        await fold.ClickAsync();
        await Expect(tape).ToBeHiddenAsync();
        Assert.True((await chat.BoundingBoxAsync())!.Height > before + 100);
        await world.Page.ReloadAsync();
        await world.WaitUntilLoadedAsync();
        await Expect(fold).ToHaveAttributeAsync("aria-expanded", "false");
        await Expect(tape).ToBeHiddenAsync();
        await fold.ClickAsync();
        await Expect(tape).ToBeVisibleAsync();
    });

    [Fact]
    public Task Missing_live_log_is_reported_until_it_appears_and_questions_still_work() => browser.RunAsync(
        async world =>
        {
            await Expect(world.Page.Locator("#tape")).ToHaveTextAsync($"The server at {world.Server.State.HttpAddress} shows no live log.");
            await world.AskAsync("Is there anything?");
            await Expect(world.Page.Locator(".unknown")).ToBeVisibleAsync();
            world.HasLog = true;
            await Expect(world.Page.Locator("#tape")).ToHaveTextAsync($"written to {world.Server.State.HttpAddress}");
        },
        world => world.HasLog = false);
}
