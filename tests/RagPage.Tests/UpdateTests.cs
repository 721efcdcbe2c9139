using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>What the page shows when a source changes.</summary>
[Collection(BrowserCollection.Name)]
public sealed class UpdateTests(Browser browser)
{
    [Fact]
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
            world.Library.Status = new(true, 0);
            await Expect(page.Locator(".quote p"))
                .ToHaveTextAsync(["Rinse the filter daily", "Use soft water", "Descale yearly", "Use soft water"]);
            await Expect(page.Locator("#document")).ToContainTextAsync("filter daily");
            await Expect(page.Locator(".stale")).ToHaveCountAsync(0);
            await page.ReloadAsync();
            await Expect(page.Locator(".updated del")).ToHaveTextAsync(["Rinse the filter weekly", "I don’t know."]);

            world.Library.Save("m", "manual.md", null);

            await Expect(page.Locator("#update p")).ToContainTextAsync("manual.md removed");
            await Expect(page.Locator(".stale")).ToHaveCountAsync(4);
        },
        AddManual);

    [Fact]
    public Task Answers_from_the_built_in_pages_stay_when_a_drop_unticks_them() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("water?");
            await world.AskAndWaitAsync("filter?");
            world.Library.Amend = answer => answer with { IsUnsure = true };
            await world.AskAndWaitAsync("rinse?");
            world.Library.Amend = answer => answer;
            await world.Library.TickAsync("documentation", false, default);
            world.Library.Save("dropped", "a.md", "Use soft water");
            // Answers are reviewed newest first, so the others have had their turn.
            await Expect(world.Page.Locator(".updated del")).ToHaveTextAsync(["I don’t know."]);
            await Expect(world.Page.Locator(".quote p"))
                .ToHaveTextAsync(["Use soft water", "Rinse the filter weekly", "Rinse the filter weekly"]);
            await Expect(world.Page.Locator(".stale")).ToHaveCountAsync(0);
        },
        world => world.Library.Add("documentation", "MiniMilvus", null, ("manual.md", "Rinse the filter weekly")));

    [Fact]
    public Task Written_answers_are_not_asked_again_after_an_unrelated_drop() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("descale?");
            world.Library.Model = (_, _) => Task.FromResult("Weekly [1]");
            await world.AskAndWaitAsync("filter?");
            world.Library.Model = (_, _) => Task.FromResult("Yearly [1]");
            await world.DropAsync(("other.md", "Descale yearly"));
            await Expect(world.Page.Locator(".written")).ToHaveTextAsync(["Yearly [1]", "Weekly [1]"]);
            Assert.Single(world.Library.Questions, "filter?");
        },
        AddManual);

    [Fact]
    public Task Written_answer_survives_an_edit_elsewhere_and_a_failing_model_and_is_then_updated() => browser.RunAsync(
        async world =>
        {
            var page = world.Page;
            await world.AskAndWaitAsync("water?");
            world.Library.Model = (_, _) => Task.FromResult("Weekly [1]");
            await world.AskAndWaitAsync("filter?");

            world.Library.Model = (_, _) => Task.FromResult("Reworded [1]");
            world.Library.Save("m", "manual.md", "Rinse the filter weekly\nUse hard water");
            await Expect(page.Locator(".written")).ToHaveTextAsync(["Reworded [1]", "Weekly [1]"]);
            await Expect(page.Locator(".stale")).ToHaveCountAsync(0);

            world.Library.Model = (_, _) => Task.FromResult("");
            world.Library.Save("m", "manual.md", "Rinse the filter daily\nUse hard water");
            await Expect(page.Locator(".stale .outdated span")).ToHaveTextAsync(["manual.md has changed. The model wrote nothing."]);
            await Expect(page.Locator(".stale .written")).ToHaveTextAsync("Weekly [1]");

            world.Library.Model = (_, _) => Task.FromResult("Hourly [1]");
            world.Library.Save("m", "manual.md", "Rinse the filter hourly\nUse hard water");
            await Expect(page.Locator(".written").Last).ToHaveTextAsync("Hourly [1]");
            await Expect(page.Locator(".updated del").Last).ToHaveTextAsync("Weekly [1]");
        },
        AddManual);

    [Fact]
    public Task Answer_is_marked_while_its_source_is_unticked_and_follows_an_edit_made_in_the_meantime() => browser.RunAsync(
        async world =>
        {
            var (page, mark) = (world.Page, world.Page.Locator(".outdated"));
            await world.AskAndWaitAsync("filter?");
            await world.Library.TickAsync("m", false, default);
            await Expect(mark).ToBeVisibleAsync();
            await Expect(mark).ToContainTextAsync("manual.md is no longer searched.");
            await world.Library.TickAsync("m", true, default);
            await Expect(mark).ToBeHiddenAsync();
            await world.Library.TickAsync("m", false, default);
            await Expect(mark).ToBeVisibleAsync();
            world.Library.Add("m", "m", null, ("manual.md", "Rinse the filter daily")); // A refresh announces no update.
            await Expect(page.Locator(".quote p")).ToHaveTextAsync("Rinse the filter daily");
            await Expect(mark).ToBeHiddenAsync();
        },
        AddManual);

    [Fact]
    public Task Answer_follows_an_edit_that_was_made_while_the_page_was_away() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("filter?");
            await Expect(world.Page.Locator("#document mark")).ToBeVisibleAsync();
            await world.Page.GotoAsync("about:blank");
            world.Library.Add("m", "m", null, ("manual.md", "Rinse the filter daily"));
            await world.Page.GotoAsync(world.Address.ToString());
            await Expect(world.Page.Locator(".updated del")).ToHaveTextAsync("Rinse the filter weekly");
            await Expect(world.Page.Locator("#document mark")).ToHaveTextAsync("Rinse the filter daily");
        },
        AddManual);

    [Fact]
    public Task Answer_from_an_unticked_folder_inside_a_ticked_one_is_marked() => browser.RunAsync(
        async world =>
        {
            await world.AskAndWaitAsync("filter?");
            await world.AskAndWaitAsync("water?");
            world.Library.Exclude("m", "job");
            await Expect(world.Page.Locator(".stale h3")).ToHaveTextAsync(["filter?"]);
        },
        world => world.Library.Add("m", "m", null, ("job/a.md", "Rinse the filter"), ("jobs.md", "Use soft water")));

    [Fact]
    public Task Notice_about_indexing_goes_when_indexing_ends_and_the_answer_is_checked() => browser.RunAsync(
        async world =>
        {
            const string Notice = "1 file is still being indexed.";
            world.Library.Amend = answer => answer.WithNotice(Notice) with { IndexingNotice = Notice };
            await world.AskAndWaitAsync("filter?");
            await Expect(world.Page.GetByText(Notice)).ToBeVisibleAsync();
            world.Library.Amend = answer => answer;
            await world.Library.AddNoteAsync("The filter is new", default);
            world.Library.Status = new(true, 0);
            await Expect(world.Page.Locator(".quote p")).ToHaveTextAsync("The filter is new");
            await Expect(world.Page.GetByText(Notice)).ToBeHiddenAsync();
        },
        world =>
        {
            AddManual(world);
            world.Library.Status = new(false, PendingFiles: 1);
        });

    [Fact]
    public Task Timing_bar_fits_a_phone_leaves_the_question_free_and_stays_closed_until_the_next_change() => browser.RunAsync(
        async world =>
        {
            var (page, bar) = (world.Page, world.Page.Locator("#update"));
            await page.SetViewportSizeAsync(360, 640);
            world.Library.Save("m", "manual.md", $"Rinse the filter {string.Concat(Enumerable.Repeat("very ", 200))}often");
            await Expect(bar).ToBeVisibleAsync();
            await world.AskAndWaitAsync("filter?");
            var (box, question) = ((await bar.BoundingBoxAsync())!, (await page.Locator(".turn h3").BoundingBoxAsync())!);
            Assert.True(box.Y + box.Height <= question.Y);
            Assert.True(await bar.EvaluateAsync<bool>("bar => bar.scrollWidth <= bar.clientWidth"));
            await page.GetByLabel("Close the timing bar").ClickAsync();
            await Expect(bar).ToBeHiddenAsync();
            world.Library.Save("other", "a.md", "Unrelated");
            await Expect(bar).ToBeVisibleAsync();
        },
        AddManual);

    private static void AddManual(PageWorld world) =>
        world.Library.Add("m", "m", null, ("manual.md", "Rinse the filter weekly\nUse soft water"));
}
