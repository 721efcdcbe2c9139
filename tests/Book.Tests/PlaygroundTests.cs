using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.Book.Tests;

[Collection(nameof(Site))]
public sealed class PlaygroundTests(Site site)
{
    private const string Page = "playground/index.html";

    [Fact]
    public Task Three_clicks_lose_an_acknowledged_row_and_the_link_reproduces_it() => site.VisitAsync(Page, async page =>
    {
        await ClickAsync(page, "#switch-sync", "#do-insert", "#do-cut");
        await Expect(page.Locator(".verdict")).ToContainTextAsync("Rule W1 is broken");
        await Expect(page.Locator("#hint")).ToContainTextAsync("only in memory");
        await Expect(page.Locator(".messages")).ToContainTextAsync("step ");
        var steps = await page.Locator("#steps li").AllTextContentsAsync();

        await page.ReloadAsync();
        await Expect(page.Locator("#steps li")).ToHaveTextAsync(steps);

        await ClickAsync(page, "#undo");
        await Expect(page.Locator(".verdict")).ToHaveCountAsync(0);
        await ClickAsync(page, "#automatic", "#do-insert", "#do-step");
        await Expect(page.Locator("#steps li").Last).ToContainTextAsync("appends");
    });

    [Fact]
    public Task Every_guide_can_be_followed_on_a_phone() => site.VisitAsync(Page, async page =>
    {
        await page.SetViewportSizeAsync(360, 740);
        await page.EmulateMediaAsync(new() { ReducedMotion = ReducedMotion.Reduce });
        var rules = new List<string>();
        do
        {
            await ClickAsync(page, "#follow");
            await Expect(page.Locator("#error")).ToBeHiddenAsync();
            Assert.Equal(360, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
            Assert.StartsWith("Guide", await page.TextContentAsync("#progress"), StringComparison.Ordinal);
            rules.AddRange(await page.Locator("#steps .rule").AllTextContentsAsync());
        }
        while (await page.TextContentAsync("#follow") != "First scene");

        Assert.InRange((await page.Locator("aside").BoundingBoxAsync())!.Height, 1, 70);
        Assert.Equal(["W1", "T4", "Q1", "W3", "W1", "W6", "distances", "Q1", "rebuild", "cut", "S3"], rules);
    });

    [Fact]
    public Task A_click_on_the_plane_inserts_a_row_that_a_search_there_finds() => site.VisitAsync($"{Page}#scene=9", async page =>
    {
        const string Plane = ".layers > figure > svg";
        await ClickAsync(page, "#tool-insert", Plane, "#tool-search", Plane);
        await Expect(page).ToHaveURLAsync(new Regex("run=insert:50:50,search:50:50$"));
        await Expect(page.Locator(".now")).ToContainTextAsync("[40, ");

        // Every drawn route ends nearer to the query than it starts. Its hops are listed last to first.
        await page.EmulateMediaAsync(new() { ReducedMotion = ReducedMotion.Reduce });
        await page.EvaluateAsync("location.hash = 'scene=9&run=search:70:30'");
        await Expect(page.Locator("#progress")).ToContainTextAsync("Guide, 2");
        Assert.DoesNotContain(false, await page.EvaluateAsync<bool[]>("""
            [...document.querySelectorAll('figure .route:not([d=""])')].map(route => {
              const numbers = route.getAttribute('d').match(/[\d.]+/g), query = route.ownerSVGElement.querySelector('.query').getBBox();
              const away = ([x, y]) => Math.hypot(x - query.x - query.width / 2, y - query.y - query.height / 2);
              return away(numbers.slice(2)) < away(numbers.slice(-4));
            })
            """));
    });

    [Fact]
    public Task A_slider_changes_the_bill() => site.VisitAsync($"{Page}#scene=13", async page =>
    {
        await Expect(page.Locator(".meter b").First).ToHaveTextAsync("$65");
        await page.PressAsync("#slide-interval", "ArrowRight");
        await Expect(page.Locator(".meter b")).ToHaveTextAsync(["$26", "355 ms", "$26", "6 ms"]);
        await Expect(page).ToHaveURLAsync(new Regex("run=interval:500$"));
    });

    [Fact]
    public Task A_bad_link_gives_a_message_and_the_page_still_works() => site.VisitAsync(Page, async page =>
    {
        foreach (var link in new[] { "run=<marquee>x</marquee>", "scene=%", $"run={new string(',', 500_000)}" })
        {
            await page.EvaluateAsync("link => { location.hash = link; }", link);
            await Expect(page.Locator("#error")).ToContainTextAsync("This link cannot be opened");
            Assert.DoesNotContain("marquee", await page.ContentAsync(), StringComparison.Ordinal);
            await ClickAsync(page, "#do-insert");
            await Expect(page.Locator("#error")).ToBeHiddenAsync();
        }
    });

    private static async Task ClickAsync(IPage page, params string[] selectors)
    {
        foreach (var selector in selectors)
        {
            await page.ClickAsync(selector);
            await Expect(page.Locator("main")).ToHaveAttributeAsync("aria-busy", "false");
        }
    }
}
