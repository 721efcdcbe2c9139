using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Follow-ups, and the answers of a language model.</summary>
[Collection(BrowserCollection.Name)]
public sealed class ConversationTests(Browser browser)
{
    [Fact]
    public Task Follow_up_keeps_its_subject_across_a_reload_until_a_new_subject_is_started() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("About the group");
            await Expect(world.Page.Locator("#document mark")).ToBeVisibleAsync(); // No request is left for the reload to abort.
            await world.Page.ReloadAsync();
            await world.AskAndWaitAsync("Why do it?");
            await Expect(world.Page.Locator(".subject")).ToHaveTextAsync("Follow-up about: About the group");
            await world.Page.ClickAsync("#new-subject");
            await world.AskAndWaitAsync("Why do it?");
            await Expect(world.Page.Locator(".turn").Last).ToContainTextAsync("I don’t know");
        },
        AddManual);

    [Fact]
    public Task Answer_streams_as_text_until_it_is_stopped_and_its_citations_and_prompt_open() => browser.RunAsync(
        async world =>
        {
            const string Text = "Weekly [2] <img src=x> ![a](http://127.0.0.1:1/a)";
            var stopped = new TaskCompletionSource();
            world.Library.Model = async (show, ct) =>
            {
                await using var _ = ct.Register(stopped.SetResult);
                await show(Text);
                await stopped.Task;
                return "not shown";
            };
            await world.AskAsync("About the group");
            await Expect(world.Page.Locator(".written")).ToHaveTextAsync(Text);
            await world.Page.ClickAsync(".stop");
            await stopped.Task.WaitAsync(TimeSpan.FromSeconds(30));
            await Expect(world.Page.Locator(".notice")).ToHaveTextAsync("Stopped.");
            await Expect(world.Page.Locator(".turn img, .turn a, .stop")).ToHaveCountAsync(0);
            await world.Page.ClickAsync(".written .cite");
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("# The coffee tastes sour");
            await world.Page.ClickAsync(".prompt summary");
            await Expect(world.Page.Locator(".prompt pre")).ToHaveTextAsync("About the group");
        },
        AddManual);

    [Fact]
    public Task Escape_stops_an_answer_and_keeps_its_text() => browser.RunAsync(
        async world =>
        {
            world.Library.Model = async (show, ct) =>
            {
                await show("Weekly");
                return await new TaskCompletionSource<string>().Task.WaitAsync(ct);
            };
            await world.AskAsync("About the group");
            await Expect(world.Page.Locator(".written")).ToHaveTextAsync("Weekly");
            await world.Page.Keyboard.PressAsync("Escape");
            await Expect(world.Page.Locator(".notice")).ToHaveTextAsync("Stopped.");
            await Expect(world.Page.Locator(".written")).ToHaveTextAsync("Weekly");
        },
        AddManual);

    [Fact]
    public Task Page_offers_a_model_and_follows_its_formatted_answer() => browser.RunAsync(
        async world =>
        {
            await Expect(world.Page.Locator("#model code")).ToBeVisibleAsync();
            var seen = new TaskCompletionSource<string>();
            world.Library.Model = async (show, _) =>
            {
                await show($"## Care\n- **Weekly**, 2 * 3 * 4{new string('\n', 100)}`a[1]`");
                return await seen.Task;
            };
            await world.AskAsync("About the group");
            await Expect(world.Page.Locator(".written")).ToHaveTextAsync("Care • Weekly, 2 * 3 * 4 a[1]");
            await Expect(world.Page.Locator(".written code")).ToBeInViewportAsync();
            seen.SetResult("Done");
            await Expect(world.Page.Locator(".stop")).ToHaveCountAsync(0);
        },
        AddManual);

    [Fact]
    public Task Quote_shows_its_heading_and_its_items() => browser.RunAsync(
        async world =>
        {
            world.Library.Amend = answer =>
                answer with { Quotes = [answer.Quotes[0] with { Heading = "manual › Care › Not OK", Items = [6, 16] }] };
            await world.AskAsync("About the group");
            await Expect(world.Page.Locator(".quote h4")).ToHaveTextAsync("Care › Not OK");
            await Expect(world.Page.Locator(".quote p, .quote li")).ToHaveTextAsync(["Clean", "the group", "weekly."]);
        },
        AddManual);

    private static void AddManual(PageWorld world) => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual));
}
