using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Questions, answers, and the document that shows their source.</summary>
[Collection(BrowserCollection.Name)]
public sealed class TalkTests(Browser browser)
{
    private const string Markup = "<img src=x onerror=\"document.title='owned'\">";

    [Fact]
    public Task Answer_is_highlighted_in_its_document_and_scrolled_into_view()
    {
        var filler = string.Concat(Enumerable.Repeat("A line about nothing at all.\n", 300));
        return browser.RunAsync(
            async world =>
            {
                await world.AskAsync("How often do I clean the group?");
                await Expect(world.Page.Locator(".quote p")).ToHaveTextAsync("Clean the group weekly.");
                var mark = world.Page.Locator("#document mark");
                await Expect(mark).ToHaveTextAsync("Clean the group weekly.");
                await Expect(mark).ToBeInViewportAsync();
                await Expect(world.Page.Locator("#document-title")).ToHaveTextAsync("manual.md, line 1");
            },
            world => world.Library.Add("m", "manuals", null, ("manual.md", filler + PageWorld.Manual + "\n" + filler)));
    }

    [Fact]
    public Task Hidden_quote_is_labelled() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("How often do I clean the group?");
            await Expect(world.Page.Locator(".quote .hidden-text")).ToHaveCountAsync(0);
            world.Library.Amend = answer => answer with { Quotes = [answer.Quotes[0] with { IsHidden = true }] };
            await world.AskAndWaitAsync("When do I clean the group?");
            await Expect(world.Page.Locator(".quote .hidden-text")).ToHaveTextAsync("Hidden text");
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    /// <summary>The paragraphs are much taller than the height that the page assumes for text that is not rendered yet.</summary>
    [Fact]
    public Task Highlight_stays_in_view_for_successive_answers_from_a_long_document_and_after_a_kill()
    {
        var filler = string.Join(' ', Enumerable.Repeat("A line of no use at all", 12));
        string[] animals = ["wombat", "badger", "walrus", "gibbon"];
        var lines = Enumerable.Repeat(filler, 700).ToArray();
        foreach (var (animal, line) in animals.Zip([650, 300, 199, 501]))
        {
            lines[line] = $"Here lives the {animal}";
        }
        return browser.RunAsync(
            async world =>
            {
                foreach (var animal in animals)
                {
                    await world.AskAndWaitAsync($"{animal}?");
                    await ExpectHighlightAsync(world.Page, $"Here lives the {animal}");
                }
                await world.Page.EvaluateAsync("document.querySelector('#document mark').remove()");
                await world.Page.ClickAsync("#kill");
                await ExpectHighlightAsync(world.Page, "Here lives the gibbon");
            },
            world => world.Library.Add("m", "manuals", null, ("zoo.md", string.Join('\n', lines))));

        static async Task ExpectHighlightAsync(IPage page, string text)
        {
            await Expect(page.Locator("#document mark")).ToHaveTextAsync(text);
            // The browser renders the parts near the viewport in the next frames, which can move the highlight.
            await page.EvaluateAsync("async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); }");
            await Expect(page.Locator("#document mark")).ToBeInViewportAsync(new LocatorAssertionsToBeInViewportOptions { Ratio = 0.9f });
        }
    }

    [Fact]
    public Task Unsure_answer_is_labeled_and_muted_and_a_notice_is_shown() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("About the group");
            world.Library.Amend = answer => answer with { IsUnsure = true, Notice = "Files are still being indexed." };
            await world.AskAndWaitAsync("Why is it coarse?");
            var (sure, unsure) = (world.Page.Locator(".turn").First, world.Page.Locator(".turn").Last);
            await Expect(sure.Locator(".unsure, .notice")).ToHaveCountAsync(0);
            await Expect(unsure.Locator(".unsure")).ToContainTextAsync("Unsure");
            await Expect(unsure.GetByText("Files are still being indexed.")).ToBeVisibleAsync();
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("The grind is too coarse");
            var color = await sure.Locator(".quote p").EvaluateAsync<string>("quote => getComputedStyle(quote).color");
            await Expect(unsure.Locator(".quote p")).Not.ToHaveCSSAsync("color", color);
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task A_citation_opens_by_keyboard_and_Escape_leads_back_to_it() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("How often do I clean the group?");
            await world.AskAndWaitAsync("Why is it coarse?");
            var first = world.Page.Locator(".cite").First;
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("The grind is too coarse");
            await first.FocusAsync();
            await world.Page.Keyboard.PressAsync("Enter");
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("Clean the group weekly.");
            await Expect(world.Page.Locator("#document")).ToBeFocusedAsync();
            await world.Page.Keyboard.PressAsync("Escape");
            await Expect(first).ToBeFocusedAsync();
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task Highlight_follows_a_moved_sentence_and_a_deleted_one_is_reported() => browser.RunAsync(
        async world =>
        {
            var (marks, text) = (world.Page.Locator("#document mark"), world.Page.Locator("#document-text"));
            await world.AskAsync("How often do I clean the group?");
            await Expect(marks).ToHaveTextAsync("Clean the group weekly.");
            world.Library.Overwrite("m", "manual.md", "A new line above all others.\n" + PageWorld.Manual);
            await world.Page.Locator(".cite").ClickAsync();
            await Expect(text).ToContainTextAsync("A new line");
            await Expect(marks).ToHaveTextAsync("Clean the group weekly.");
            world.Library.Overwrite("m", "manual.md", PageWorld.Manual.Replace("weekly", "daily", StringComparison.Ordinal));
            await world.Page.Locator(".cite").ClickAsync();
            await Expect(text).ToContainTextAsync("Clean the group daily.");
            await Expect(text).ToContainTextAsync("no longer contains this sentence");
            await Expect(marks).ToHaveCountAsync(0);
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task Abstention_shows_the_nearest_passage_without_opening_it() => browser.RunAsync(
        async world =>
        {
            await CountOpenedDocumentsAsync(world.Page);
            await world.AskAsync("Who wins?");
            await Expect(world.Page.Locator(".unknown")).ToHaveTextAsync("I don’t know. The closest match:");
            await world.Page.Locator(".cite").ClickAsync();
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("# The coffee tastes sour");
            Assert.Equal(1, await world.Page.EvaluateAsync<int>("openedDocuments")); // Only the click opened it.
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task A_sentence_after_a_plus_is_found_by_the_next_question() => browser.RunAsync(async world =>
    {
        await world.AskAsync("+ The wombat lives in room 12.");
        await Expect(world.Page.Locator(".turn"))
            .ToContainTextAsync("Stored durably after 1.2 ms; another connection found it 0.9 ms later.");
        Assert.Equal(["The wombat lives in room 12."], world.Library.Notes);
        await Expect(world.Page.Locator("#status")).ToContainTextAsync("1 passage ");
        await world.AskAsync("Where is the wombat?");
        await Expect(world.Page.Locator(".quote")).ToHaveTextAsync("The wombat lives in room 12.a sentence that you added");
    });

    [Fact]
    public Task Plus_without_a_space_starts_a_question() => browser.RunAsync(async world =>
    {
        await world.AskAndWaitAsync("+44 20 7946 0000, whose number is that?");
        Assert.Empty(world.Library.Notes);
    });

    [Fact]
    public Task Markup_from_a_user_or_a_document_is_shown_as_text() => browser.RunAsync(async world =>
    {
        await world.DropAsync(($"{Markup}.txt", $"The wombat says {Markup}"));
        await Expect(world.Page.Locator(".indexed summary")).ToHaveTextAsync("1 file, 1 passage");
        await world.AskAsync($"What does the wombat say? {Markup}");
        await Expect(world.Page.Locator(".quote p")).ToHaveTextAsync($"The wombat says {Markup}");
        await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync($"The wombat says {Markup}");
        await Expect(world.Page.Locator("#document-title")).ToContainTextAsync("owned");
        await world.AskAsync($"+ {Markup}");
        await Expect(world.Page.Locator(".turn").Last).ToContainTextAsync($"+ {Markup}Stored durably");
        Assert.Equal(0, await world.Page.Locator("main img, #document img, #sources img").CountAsync());
        Assert.Equal("MiniMilvus: ask your documents", await world.Page.TitleAsync());
    });

    [Fact]
    public Task The_keyboard_reaches_the_question_and_brings_the_last_one_back() => browser.RunAsync(
        async world =>
        {
            await world.Page.Keyboard.PressAsync("Tab");
            await world.Page.Keyboard.PressAsync("Enter");
            await Expect(world.Page.Locator("#question")).ToBeFocusedAsync();
            await world.Page.Locator("#choose-files").FocusAsync();
            await world.Page.Keyboard.PressAsync("/");
            await Expect(world.Page.Locator("#question")).ToBeFocusedAsync();
            await world.Page.Keyboard.TypeAsync("About the group");
            await world.Page.Keyboard.PressAsync("Enter");
            await Expect(world.Page.Locator(".quote")).ToHaveCountAsync(1);
            await world.Page.Keyboard.PressAsync("ArrowUp");
            await Expect(world.Page.Locator("#question")).ToHaveValueAsync("About the group");
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task Reload_keeps_the_chat() => browser.RunAsync(
        async world =>
        {
            await world.AskAsync("About the group");
            await Expect(world.Page.Locator("#document mark")).ToBeVisibleAsync(); // No request is left for the reload to abort.
            await world.Page.ReloadAsync();
            await Expect(world.Page.Locator(".quote p")).ToHaveTextAsync("Clean the group weekly.");
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task On_a_phone_nothing_is_wider_than_the_screen_and_a_citation_leads_down_to_the_document() => browser.RunAsync(
        async world =>
        {
            await world.Page.SetViewportSizeAsync(390, 844);
            await world.Page.WaitForFunctionAsync("() => innerWidth === 390");
            await CountOpenedDocumentsAsync(world.Page);
            await world.AskAndWaitAsync("About the group");
            await world.Page.Locator(".cite").ClickAsync();
            await Expect(world.Page.Locator("#document mark")).ToBeInViewportAsync();
            Assert.True(await world.Page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"));
            Assert.Equal(1, await world.Page.EvaluateAsync<int>("openedDocuments")); // Only the click opened it.
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task On_small_screens_the_question_and_the_examples_come_before_the_files_and_the_log() => browser.RunAsync(
        async world =>
        {
            var (page, whole) = (world.Page, new LocatorAssertionsToBeInViewportOptions { Ratio = 1 });
            foreach (var (width, height) in new[] { (1366, 768), (390, 664) })
            {
                await page.SetViewportSizeAsync(width, height);
                await page.ReloadAsync();
                await world.WaitUntilLoadedAsync();
                await Expect(page.Locator("#examples button").Last).ToBeInViewportAsync(whole);
                await Expect(page.Locator("#question")).ToBeInViewportAsync(whole);
                await Expect(page.Locator("#tape")).ToBeHiddenAsync();
            }
            await world.AskAndWaitAsync("About the group");
            await Expect(page.Locator(".quote")).ToBeInViewportAsync(whole);
            await Expect(page.Locator("#examples button").First).ToBeInViewportAsync();
            Assert.True((await page.Locator("#ask").BoundingBoxAsync())!.Y < (await page.Locator("#sources").BoundingBoxAsync())!.Y);
        },
        world => world.Library.Add("documentation", "MiniMilvus", null, ("manual.md", PageWorld.Manual)));

    private static async Task CountOpenedDocumentsAsync(IPage page) => await page.EvaluateAsync(
        """
        () => {
          const send = fetch;
          window.openedDocuments = 0;
          window.fetch = (path, options) => {
            if (path.startsWith('/api/document')) openedDocuments++;
            return send(path, options);
          };
        }
        """);
}
