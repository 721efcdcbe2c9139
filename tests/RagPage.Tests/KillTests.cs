using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>The crash test, which kills the database process.</summary>
[Collection(BrowserCollection.Name)]
public sealed class KillTests(Browser browser)
{
    [Fact]
    public Task A_kill_is_shown_until_the_last_question_is_answered_again()
    {
        var restart = new TaskCompletionSource();
        return browser.RunAsync(
            async world =>
            {
                await world.AskAndWaitAsync("About the group");
                await world.Page.ClickAsync("#kill");
                await Expect(world.Page.Locator("#status")).ToContainTextAsync("The database is down");
                await Expect(world.Page.Locator("#kill")).ToBeDisabledAsync();
                await Expect(world.Page.Locator(".crash h3")).ToHaveTextAsync("$ kill -9 4711");
                // The report repeats the question asked before the kill, not this one.
                await world.AskAndWaitAsync("Who knows nothing?");
                restart.SetResult();
                await Expect(world.Page.Locator(".crash")).ToContainTextAsync("until the first correct answer");
                await Expect(world.Page.Locator(".crash dd").Nth(1)).ToHaveTextAsync("4");
                await Expect(world.Page.Locator(".crash dd.good")).ToHaveTextAsync("4");
                await Expect(world.Page.Locator(".again")).ToHaveTextAsync("asked again automatically");
                await Expect(world.Page.Locator(".again + h3")).ToHaveTextAsync("About the group");
                await Expect(world.Page.Locator(".quote")).ToHaveCountAsync(3);
                await Expect(world.Page.Locator("#kill")).ToHaveTextAsync("Crash test: kill -9 4712");
                await Expect(world.Page.Locator("#kill")).ToBeEnabledAsync();
            },
            world =>
            {
                world.Server.Restart = restart.Task;
                world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual));
            });
    }

    [Fact]
    public Task Passages_lost_in_a_kill_are_reported() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("About the group");
            await world.Page.ClickAsync("#kill");
            await Expect(world.Page.Locator(".crash dd.bad")).ToHaveTextAsync("3");
            await Expect(world.Page.Locator(".crash .meta")).ToHaveTextAsync("1 passage is missing.");
            await Expect(world.Page.Locator("#status")).ToHaveTextAsync("3 passages · process 4712");
        },
        world =>
        {
            world.Server.PassagesLostPerKill = 1;
            world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual));
        });

    [Fact]
    public Task Server_that_was_already_running_cannot_be_killed_and_the_page_says_why() => browser.RunAsync(
        async world =>
        {
            world.Server.State = world.Server.State with { ProcessId = null, KillRefusal = "This server was already running." };
            await Expect(world.Page.Locator("#kill")).ToBeDisabledAsync();
            await Expect(world.Page.Locator("#kill-note")).ToHaveTextAsync("This server was already running.");
        });
}
