using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.Book.Tests;

[Collection(nameof(Site))]
public sealed class BookTests(Site site)
{
    [Fact]
    public void Links_and_anchors_exist_and_nothing_is_loaded_from_elsewhere()
    {
        var pages = Directory.GetFiles(site.Folder, "*", SearchOption.AllDirectories).ToDictionary(
            file => site.Address + Path.GetRelativePath(site.Folder, file).Replace('\\', '/'),
            file => Path.GetExtension(file) is ".html" or ".css" or ".svg" ? File.ReadAllText(file) : "");
        var links = (
            from page in pages
            from link in Regex.Matches(page.Value, page.Key.EndsWith(".css", StringComparison.Ordinal)
                ? """(?:url\(["']?|@import\s*["'])(?<url>[^"')]+)"""
                : """<(?<tag>\w+)[^<>]*\s(?:href|src)="(?<url>[^"]*)""")
            let url = WebUtility.HtmlDecode(link.Groups["url"].Value)
            where !Regex.IsMatch(url, link.Groups["tag"].Value == "a" ? "^(https?|mailto):" : "^data:")
            select (Page: page.Key, Target: new Uri(new(page.Key), url))).ToList();
        var broken = links.FindAll(link =>
            !pages.TryGetValue(Uri.UnescapeDataString(link.Target.GetLeftPart(UriPartial.Path)), out var text)
            || (Uri.UnescapeDataString(link.Target.Fragment) is ['#', _, ..] anchor && !anchor.Contains('=')
                && !text.Contains($"id=\"{anchor[1..]}\"") && !text.Contains($"name=\"{anchor[1..]}\"")));
        Assert.True(broken.Count == 0, string.Join('\n', broken).Replace(site.Address, ""));
        Assert.Contains(links, link => link.Target.AbsolutePath.EndsWith("/LocalRecovery.cs.html", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_chapter_has_its_replays_and_its_scene() => Assert.All(Enumerable.Range(1, 14), n =>
    {
        var page = File.ReadAllText(Directory.GetFiles(Path.Combine(site.Folder, "course/Chapters"), $"{n}-*.html").Single());
        Assert.Contains($"src=\"../../replays/{n}-{(n == 9 ? "solution" : "starter")}.html\"", page);
        Assert.Contains($"href=\"../../replays/{n}-solution.html\"", page);
        Assert.Contains($"href=\"../../playground/index.html#scene={n}\"", page);
    });

    [Fact]
    public Task Front_page_misses_a_fresh_row_survives_a_power_cut_and_leads_to_the_course() => site.VisitAsync("index.html", async page =>
    {
        await page.SetViewportSizeAsync(360, 740);
        await page.EmulateMediaAsync(new() { ReducedMotion = ReducedMotion.Reduce });
        await page.ClickAsync("#scan");
        await Expect(page.Locator("#status")).ToContainTextAsync("The search missed row");
        await page.ClickAsync("#cut");
        await Expect(page.Locator("#tape .lost").First).ToBeAttachedAsync();
        await Expect(page.Locator("#status")).ToContainTextAsync(new Regex(@"^(\d+) of \1 acknowledged rows are back"));
        Assert.Equal(360, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));

        // The rays of the result start at the query.
        await page.ClickAsync("#pause");
        await page.Locator("#query").DragToAsync(page.Locator("#log"), new() { TargetPosition = new() { X = 1, Y = 20 } });
        await page.PressAsync("#query", "ArrowDown");
        await Expect(page.Locator("#rays path").First).ToHaveAttributeAsync("d", new Regex("^M0 20L"));
        await page.ClickAsync("text=Build it yourself");
        await Expect(page.Locator("#toc")).ToContainTextAsync("A durable append");
    });

    [Fact]
    public Task Reader_reaches_a_replay_the_source_and_the_manual() => site.VisitAsync("course/README.html", async page =>
    {
        await page.Locator("#toc a", new() { HasText = "A durable append" }).ClickAsync();
        await page.Locator("iframe.replay").ScrollIntoViewIfNeededAsync();
        await Expect(page.FrameLocator("iframe.replay").Locator("body")).ToContainTextAsync("server A");

        await page.SetViewportSizeAsync(375, 700);
        Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 375);
        await page.SetViewportSizeAsync(1280, 720);

        await page.Locator("article a", new() { HasText = "1-RecordFile.cs" }).First.ClickAsync();
        await Expect(page.Locator("article")).ToContainTextAsync("class RecordFile");
        await page.Locator("#navbar a", new() { HasText = "Manual" }).ClickAsync();
        await Expect(page.Locator("#toc")).ToContainTextAsync("Operating");
    });
}
