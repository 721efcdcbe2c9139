using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using MiniMilvus.Launcher;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>The sample as a user starts it, with its model, its server process and a browser.</summary>
[Collection(BrowserCollection.Name)]
public sealed partial class WholeSampleTests(Browser browser)
{
    private const string Sentence = "The key of the boat house hangs behind the barometer.";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(180);

    [Fact]
    public async Task A_dropped_file_answers_a_question_and_does_so_again_after_a_kill()
    {
        var folder = new TemporaryFolder();
        var notes = Directory.CreateDirectory(Path.Combine(folder.Path, "notes")).FullName;
        await File.WriteAllTextAsync(Path.Combine(notes, "garden.md"), "# Garden\nThe tomatoes are watered every evening.");
        using var sample = Start(folder.Path, notes);
        try
        {
            await browser.RunAsync(new Uri(await AddressAsync(sample).WaitAsync(Patience)), TryItAsync);
            // An empty line in the terminal exits the program.
            await sample.StandardInput.WriteLineAsync();
            await sample.WaitForExitAsync().WaitAsync(Patience);
            Assert.Equal(0, sample.ExitCode);
        }
        finally
        {
            if (!sample.HasExited)
            {
                sample.Kill(entireProcessTree: true);
            }
        }
        folder.Delete();
    }

    private static async Task TryItAsync(IPage page)
    {
        await page.ClickAsync("#log-fold");
        // The server records the paths of entries and searches only while the page is connected to its event stream.
        await Expect(page.Locator("#tape .cell").First).ToBeAttachedAsync();
        await PageWorld.DropAsync(page, ("boat.md", $"# The boat\nIt lies at pier 4.\n\n{Sentence}\n\nIt is painted in spring."));
        // Indexing must be finished, or the counts before and after the kill could differ.
        await Expect(page.Locator(".files li").Filter(new LocatorFilterOptions { HasText = "boat.md" })).ToBeVisibleAsync();
        await Expect(page.Locator(".files li").Filter(new LocatorFilterOptions { HasText = "garden.md" })).ToBeVisibleAsync();
        await Expect(page.Locator("#jobs li")).ToHaveCountAsync(0);
        var passages = (await page.Locator(".files small").AllTextContentsAsync()).Sum(n => int.Parse(n, CultureInfo.InvariantCulture));
        await Expect(page.Locator("#status")).ToHaveTextAsync(new Regex($"^{passages} passages · process"));

        await PageWorld.AskAsync(page, "Where is the key of the boat house?");
        await Expect(page.Locator(".quote p").First).ToContainTextAsync(Sentence);
        await Expect(page.Locator("#document mark").First).ToContainTextAsync(Sentence);
        await Expect(page.Locator(".turn .meta").Last).ToContainTextAsync("the log");

        await Expect(page.Locator("#legend")).ToContainTextAsync("insert");
        await Expect(page.Locator("#tape .marks")).ToContainTextAsync(new Regex(@"durable \d+:\d+"));
        await page.Locator("#tape .cell.insert").Last.ClickAsync();
        await Expect(page.Locator("#way .stations")).ToContainTextAsync("durable");
        await page.Locator(".cite").First.ClickAsync();
        await Expect(page.Locator("#way")).ToBeHiddenAsync();
        await page.Locator(".turn .meta button").Last.ClickAsync();
        await Expect(page.Locator("#way .stations")).ToContainTextAsync("caught up");
        await LookAtServerAsync(await page.RunAndWaitForPopupAsync(() => page.ClickAsync("#pipeline")));

        var process = await page.Locator("#kill").InnerTextAsync();
        await page.ClickAsync("#kill");
        await Expect(page.Locator(".again")).ToHaveTextAsync("asked again automatically");
        await Expect(page.Locator(".turn").Last.Locator(".quote p").First).ToContainTextAsync(Sentence);
        await Expect(page.Locator(".crash dd").Nth(1)).ToHaveTextAsync($"{passages}");
        await Expect(page.Locator(".crash dd.good")).ToHaveTextAsync($"{passages}");
        await Expect(page.Locator("#kill")).Not.ToHaveTextAsync(process);
        await Expect(page.Locator("#kill")).ToBeEnabledAsync();

        await PageWorld.DropAsync(page, ("boat.md", "The key of the boat house is under the mat."));
        await Expect(page.Locator("#notices")).ToContainTextAsync("Replaced the earlier boat.md.");
        await Expect(page.Locator("#update")).ToContainTextAsync("boat.md saved");
        await Expect(page.Locator(".quote p").First).ToContainTextAsync("under the mat");
        await Expect(page.GetByLabel("Remove garden.md")).ToHaveCountAsync(0);
        await Expect(page.Locator("#document mark").First).ToContainTextAsync("under the mat");
        await Expect(page.Locator(".stale")).ToHaveCountAsync(0);
        await page.GetByLabel("Remove boat.md").ClickAsync();
        await Expect(page.Locator("#update")).ToContainTextAsync("boat.md removed");
        await Expect(page.Locator(".outdated").First).ToContainTextAsync("boat.md is no longer searched.");
        await Expect(page.Locator("#status")).ToHaveTextAsync(new Regex("^1 passage · process"));
        await page.GetByLabel("Undo the removal of boat.md").ClickAsync();
        await Expect(page.Locator("#status")).ToHaveTextAsync(new Regex("^2 passages · process"));
        await Expect(page.Locator(".stale")).ToHaveCountAsync(0);
    }

    /// <summary>The server's own page, which every MiniMilvus has.</summary>
    private static async Task LookAtServerAsync(IPage page)
    {
        await Expect(page.Locator("#status")).ToHaveTextAsync("Live");
        await Expect(page.Locator("#segments li").First).ToContainTextAsync("rag_passages");
        await page.Locator(".log .cell.insert").Last.ClickAsync();
        await Expect(page.Locator(".log .stations")).ToContainTextAsync("durable");
        foreach (var pace in (string[])["Slow", "Pause", "Live"])
        {
            var button = page.GetByRole(AriaRole.Button, new PageGetByRoleOptions { Name = pace, Exact = true });
            await button.ClickAsync();
            await Expect(button).ToHaveAttributeAsync("aria-pressed", "true");
        }
        await page.CloseAsync();
    }

    private static Process Start(string folder, string notes) => Process.Start(new ProcessStartInfo(
        "dotnet",
        [
            Path.Combine(AppContext.BaseDirectory, "MiniMilvus.Rag.dll"),
            "--data", Path.Combine(folder, "data"), "--documents", notes, "--port", "0",
            "--server-port", $"{ReservedPorts.Take()}", // No other test can take it during the restart.
        ])
    {
        RedirectStandardInput = true, RedirectStandardOutput = true, WorkingDirectory = folder,
    })!;

    private static async Task<string> AddressAsync(Process sample)
    {
        var said = new List<string>();
        while (await sample.StandardOutput.ReadLineAsync() is { } line)
        {
            said.Add(line);
            if (PageLine().Match(line) is { Success: true } match)
            {
                _ = sample.StandardOutput.ReadToEndAsync(); // A full pipe would block the sample.
                return match.Groups[1].Value;
            }
        }
        throw new InvalidOperationException($"The sample ended before its page was there:\n{string.Join('\n', said)}");
    }

    [GeneratedRegex(@"^Page +(http://\S+)$")]
    private static partial Regex PageLine();
}
