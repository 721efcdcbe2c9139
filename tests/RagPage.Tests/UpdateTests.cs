using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>What the page shows when a watched file changes.</summary>
[Collection(BrowserCollection.Name)]
public sealed class UpdateTests(Browser browser)
{
    [ChromiumFact]
    public Task Saved_file_shows_its_stages_and_updates_only_the_answers_that_changed() => browser.RunAsync(
        async world =>
        {
            var page = world.Page;
            foreach (var question in new[] { "filter?", "water?", "descale?", "water?" })
            {
                await world.AskAndWaitAsync(question);
            }
            await Expect(page.Locator("#update")).ToBeHiddenAsync();

            world.Library.Status = new(false, 0, PendingVectors: 2, "a.md: busy");
            world.Library.Save("m", "manual.md", "Descale yearly\nRinse the filter daily\nUse soft water");

            await Expect(page.Locator("#update p")).ToHaveTextAsync("manual.md saved · 1 of 3 passages embedded · 48 ms");
            await Expect(page.Locator("#update dt")).ToHaveTextAsync(["read", "durable", "searchable", "embed"]);
            await Expect(page.Locator("#update dd")).ToHaveTextAsync(["2.0 ms", "5.0 ms", "1.0 ms", "40 ms"]);
            await Expect(page.Locator("#jobs small")).ToHaveTextAsync(["1 of 3 passages", "Retrying a.md: busy"]);
            await Expect(page.Locator(".quote p"))
                .ToHaveTextAsync(["Rinse the filter daily", "Use soft water", "Descale yearly", "Use soft water"]);
            await Expect(page.Locator("#document")).ToContainTextAsync("filter daily");
            await page.ReloadAsync();
            await Expect(page.Locator(".updated del")).ToHaveTextAsync(["Rinse the filter weekly", "I don’t know."]);

            world.Library.Save("m", "manual.md", null);

            await Expect(page.Locator("#update p")).ToContainTextAsync("manual.md removed");
            await Expect(page.Locator(".unknown")).ToHaveCountAsync(4);

            world.Library.Save("m", "renamed.md", "Use soft water");
            await Expect(page.Locator("#document-title")).ToContainTextAsync("renamed.md");
            world.Library.Updates = []; // The page misses a change, as in a large batch.
            world.Library.Add("m", "m", null, ("renamed.md", "Use soft water\nNever use milk"));
            world.Library.Save("other", "other.md", "Unrelated");
            await Expect(page.Locator("#document")).ToContainTextAsync("Never use milk");
        },
        world => world.Library.Add("m", "m", null, ("manual.md", "Rinse the filter weekly\nUse soft water")));

    [ChromiumFact]
    public Task Answer_from_the_manual_stays_when_a_drop_deselects_the_manual() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("water?");
            await world.AskAndWaitAsync("filter?");
            await world.Library.TickAsync("documentation", false, default);
            world.Library.Save("dropped", "a.md", "Use soft water");
            // Answers are refreshed newest first, so the second has had its turn.
            await Expect(world.Page.Locator(".updated del").First).ToHaveTextAsync("I don’t know.");
            await Expect(world.Page.Locator(".quote p")).ToHaveTextAsync(["Use soft water", "Rinse the filter weekly"]);
        },
        world => world.Library.Add("documentation", "MiniMilvus", null, ("manual.md", "Rinse the filter weekly")));
}
