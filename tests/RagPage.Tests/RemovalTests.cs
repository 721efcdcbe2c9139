using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>A removal takes only what was meant, and can be undone.</summary>
[Collection(BrowserCollection.Name)]
public sealed class RemovalTests(Browser browser)
{
    [Fact]
    public Task Second_click_at_the_place_of_a_cross_changes_nothing_and_undo_restores_the_file() => browser.RunAsync(
        async world =>
        {
            var page = world.Page;
            await world.AskAndWaitAsync("parrot?");
            await Expect(page.Locator("#document mark")).ToBeVisibleAsync();
            var (cross, next) = (await BoxAsync(page, "Remove a.txt"), await BoxAsync(page, "Remove b.txt"));

            await page.Mouse.DblClickAsync(cross.X + 12, cross.Y + 12);
            await Expect(page.Locator(".files .removed .name")).ToHaveTextAsync("a.txt");
            await page.Mouse.ClickAsync(cross.X + 12, cross.Y + 12);

            await Expect(page.Locator("#status")).ToContainTextAsync("2 passages");
            await Expect(page.Locator(".outdated")).ToBeVisibleAsync();
            await Expect(page.Locator("#document-text")).ToHaveTextAsync("a.txt is no longer stored.");
            Assert.Equal(next.Y, (await BoxAsync(page, "Remove b.txt")).Y);

            await page.GetByLabel("Undo the removal of a.txt").ClickAsync();
            await Expect(page.Locator(".files li")).ToHaveTextAsync(["a.txt1", "b.txt1", "c.txt1"]);
            await Expect(page.Locator(".outdated")).ToBeHiddenAsync();
            await Expect(page.Locator("#document mark")).ToHaveTextAsync("A parrot");
            await Expect(page.Locator("#jobs li")).ToHaveCountAsync(0);
        },
        AddFiles);

    [Fact]
    public Task List_on_a_phone_stays_in_place_although_a_removal_changes_the_answer_and_the_document_above_it() => browser.RunAsync(
        async world =>
        {
            var page = world.Page;
            await page.SetViewportSizeAsync(360, 640);
            await world.AskAndWaitAsync("parrot?");
            await page.ClickAsync(".cite");
            await Expect(page.Locator("#document mark")).ToBeVisibleAsync();
            await page.GetByLabel("Remove c.txt").HoverAsync();
            await page.GetByLabel("Remove a.txt").HoverAsync();
            var (cross, next) = (await BoxAsync(page, "Remove a.txt"), await BoxAsync(page, "Remove b.txt"));
            await page.Mouse.ClickAsync(cross.X + 12, cross.Y + 12);
            await Expect(page.Locator("#document-text")).ToHaveTextAsync("a.txt is no longer stored.");
            Assert.InRange((await BoxAsync(page, "Remove b.txt")).Y, next.Y - 1, next.Y + 1);
        },
        AddFiles);

    [Fact]
    public Task Notices_jobs_and_new_files_do_not_move_the_list() => browser.RunAsync(
        async world =>
        {
            var reading = new TaskCompletionSource();
            world.Library.Reading = reading.Task;
            var before = (await BoxAsync(world.Page, "Remove b.txt")).Y;
            await world.DropAsync(("0.txt", "First by name"), ("c.txt", "A badger"));
            await Expect(world.Page.Locator("#jobs strong")).ToHaveTextAsync("Reading 2 files");
            Assert.Equal(before, (await BoxAsync(world.Page, "Remove b.txt")).Y);
            reading.SetResult();
            await Expect(world.Page.Locator("#notices")).ToContainTextAsync("Replaced");
            Assert.Equal(before, (await BoxAsync(world.Page, "Remove b.txt")).Y);
        },
        AddFiles);

    [Fact]
    public Task Double_click_does_not_confirm_the_removal_of_a_source_and_undo_restores_only_its_last_files() => browser.RunAsync(
        async world =>
        {
            var button = world.Page.Locator(".source .remove");
            await world.Page.GetByLabel("Remove a.txt").ClickAsync();
            await Expect(world.Page.Locator(".undo")).ToBeVisibleAsync();
            await button.DblClickAsync();
            await Expect(button).ToHaveTextAsync("Really remove?");
            Assert.Single(world.Library.Sources);
            await button.ClickAsync();
            await Expect(button).ToHaveTextAsync("Undo");
            await button.ClickAsync();
            await Expect(world.Page.Locator(".files li")).ToHaveTextAsync(["a.txtUndo", "b.txt1", "c.txt1"]);
        },
        AddFiles);

    [Fact]
    public Task Added_sentence_is_listed_and_can_be_removed_and_restored() => browser.RunAsync(async world =>
    {
        const string Sentence = "The <b>wombat</b> lives in room 12.";
        await world.AskAsync($"+ {Sentence}");
        await Expect(world.Page.Locator(".files .name")).ToHaveTextAsync(Sentence);
        await world.AskAndWaitAsync("Where is the wombat?");
        await world.Page.GetByLabel($"Remove {Sentence}").ClickAsync();
        await Expect(world.Page.Locator(".outdated span")).ToHaveTextAsync("The added sentence is no longer searched.");
        Assert.Empty(world.Library.Notes);
        await world.Page.Locator(".undo").ClickAsync();
        await Expect(world.Page.Locator(".outdated")).ToBeHiddenAsync();
        Assert.Equal([Sentence], world.Library.Notes);
    });

    private static async Task<LocatorBoundingBoxResult> BoxAsync(IPage page, string label) =>
        (await page.GetByLabel(label).BoundingBoxAsync())!;

    private static void AddFiles(PageWorld world) =>
        world.Library.Add("dropped", "Dropped files", null, ("a.txt", "A parrot"), ("b.txt", "A wombat"), ("c.txt", "A walrus"));
}
