using System.IO.Compression;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Tests;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.EndToEnd;

public sealed partial class PackageTests
{
    private const string Markup = "<img src=x>";
    private const string WordName = $"Küche & \"kettle\" #1 {Markup}.docx";
    private const string Answer = "article:first-child .answer";
    private const string Notice = "article:first-child .notice";
    private const string FirstSource = "article:first-child li:first-child";
    private const string StoredNames = "#documents li:not(.removed) span";
    private static readonly string s_webRag = Path.Combine(Tools.Root, "samples/WebRag");

    [Fact(Explicit = true)]
    public void Copied_web_sample_uses_the_central_package_versions()
    {
        Assert.Subset(Versions("../../Directory.Packages.props", "Include"), Versions("Standalone.props", "Update"));

        static HashSet<string> Versions(string file, string id) => [.. XDocument.Load(Path.Combine(s_webRag, file)).Descendants()
            .Where(e => e.Attribute(id) is not null).Select(e => $"{e.Attribute(id)!.Value} {e.Attribute("Version")}")];
    }

    [Fact(Explicit = true)]
    public async Task Copied_web_sample_publishes_and_works_in_a_browser()
    {
        using var folder = new DataFolder();
        var sample = Directory.CreateDirectory(Path.Combine(folder.Path, "sample")).FullName;
        Array.ForEach(Directory.GetFiles(s_webRag), file => File.Copy(file, Path.Combine(sample, Path.GetFileName(file))));
        await AddPackagesAsync(sample);
        await PackageFolder.DotnetAsync(sample, "publish", "-o", "out", "-v", "quiet", "-p:MSBuildWarningsAsErrors=MSB3277",
            $"-p:RestorePackagesPath={Path.Combine(folder.Path, "cache")}", $"-p:RestoreFallbackFolders={Cached()}");

        SetDefaultExpectTimeout(120_000);
        using var playwright = await Playwright.CreateAsync();
        await using var browser = await playwright.Chromium.LaunchAsync(new() { ExecutablePath = Chromium.Program });
        var page = await browser.NewPageAsync();
        page.SetDefaultTimeout(120_000);
        await using (await OpenWebRagAsync(page, folder.Path, chatUrl: ""))
        {
            await AssertUploadsAsync(page);
            await AssertAtomicReplacementAsync(new Uri(page.Url));
        }

        // Disposal killed the process, so the answer comes from recovered data.
        await AssertStreamedAnswerAsync(page, folder.Path);

        await using var model = new MockEndpoint();
        await model.StartAsync();
        await using var app = await OpenWebRagAsync(page, folder.Path, $"{model.Address}");
        await AssertAnswerIsKeptAsync(page, model);
        await AssertLongListAsync(page);
    }

    private static async Task AssertUploadsAsync(IPage page)
    {
        await SubmitAsync(page, "#ask", "Anything?", Notice, "Upload a document first.");
        await SubmitAsync(page, "#ask", " ", Notice, "Enter a question");
        var pdf = await File.ReadAllBytesAsync(Path.Combine(Tools.Root, "samples/Rag/Evaluation/collections/parish_hall/fire_plan.pdf"));
        await UploadAsync(page, "fire.pdf", pdf, "Stored fire.pdf");
        await UploadAsync(page, WordName, WordFile("Kettles carry a two-year warranty.", times: 40), "4 passages");
        await SubmitAsync(page, "#search", "fire exits", FirstSource, "[1] fire.pdf, page ");
        await SubmitAsync(page, "#search", "guarantee", FirstSource, "two-year"); // Only the embedding can match.

        await UploadAsync(page, WordName, WordFile($"Kettles carry a five-year warranty. {Markup}"), "1 passage.");
        await UploadAsync(page, WordName, [], "(empty). Nothing was changed.");
        await UploadAsync(page, WordName, WordFile(" "), "(without text). Nothing was changed.");
        await UploadAsync(page, WordName, WordFile("Truncated.")[..200], "damaged");
        await UploadAsync(page, WordName, WordFile("Too long.", times: 120_000), "split the file");
        await SubmitAsync(page, "#ask", "two-year warranty", Notice, "--CHAT_URL");
        await Expect(page.Locator(FirstSource)).ToContainTextAsync($"five-year warranty. {Markup}");
        Assert.DoesNotContain("two-year", await page.InnerTextAsync("#results ol"));
        Assert.Equal(0, await page.Locator("img").CountAsync());

        await page.GetByLabel("Remove fire.pdf").ClickAsync();
        await Expect(page.Locator(StoredNames)).ToHaveTextAsync([WordName]);
    }

    private static async Task AssertAtomicReplacementAsync(Uri address)
    {
        const string Route = "documents?name=race.docx";
        using var http = new HttpClient { BaseAddress = address };
        await PutAsync("Red.", 1, repeats: 1);
        var writers = Task.WhenAll(PutAsync("Red.", 1, repeats: 20), PutAsync("Tan.", 36, repeats: 20));
        do
        {
            using var response = await http.PostAsJsonAsync("search", new { text = "red tan" });
            var hits = (await response.Content.ReadFromJsonAsync<JsonArray>())!.Where(hit => (string?)hit!["file"] == "race.docx");
            Assert.Matches("^(Red|TanTanTan)$", string.Concat(hits.Select(hit => ((string)hit!["text"]!)[..3])));
        }
        while (!writers.IsCompleted);
        await writers;
        (await http.DeleteAsync(Route)).EnsureSuccessStatusCode();

        async Task PutAsync(string sentence, int times, int repeats)
        {
            for (var i = 0; i < repeats; i++)
            {
                (await http.PutAsync(Route, new ByteArrayContent(WordFile(sentence, times)))).EnsureSuccessStatusCode();
            }
        }
    }

    private static async Task AssertStreamedAnswerAsync(IPage page, string folder)
    {
        var prompt = "";
        var firstPartShown = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var chat = builder.Build();
        chat.Run(async context =>
        {
            prompt = await new StreamReader(context.Request.Body).ReadToEndAsync();
            if (prompt.Contains("Question: reject", StringComparison.Ordinal))
            {
                context.Response.StatusCode = 404;
                await context.Response.WriteAsync("""{"error":{"message":"model not found"}}""");
                return;
            }

            await SendAsync($"Five years {Markup} [", "");
            if (prompt.Contains("Question: fail", StringComparison.Ordinal))
            {
                await context.Response.WriteAsync("data: {\"error\":{\"message\":\"out of memory\"}}\n\n");
            }

            await firstPartShown.Task.WaitAsync(context.RequestAborted);
            await SendAsync("1], not [9].", prompt.Contains("Question: truncate", StringComparison.Ordinal) ? null : "stop");

            Task SendAsync(string content, string? finish) => context.Response.WriteAsync("data: "
                + JsonSerializer.Serialize(new { choices = new[] { new { delta = new { content }, finish_reason = finish } } }) + "\n\n");
        });
        await chat.StartAsync();
        await using var app = await OpenWebRagAsync(page, folder, chat.Urls.Single());
        await Expect(page.Locator(StoredNames)).ToHaveTextAsync([WordName]);

        await SubmitAsync(page, "#ask", "How long is the guarantee?", Answer, $"Five years {Markup}");
        await UploadAsync(page, "foxes.txt", [.. "Foxes hunt at dusk."u8], "Stored"); // It must not interrupt the answer.
        firstPartShown.SetResult();
        await page.Locator($"{Answer} a").ClickAsync();
        await Expect(page.Locator(":target")).ToContainTextAsync("five-year warranty");
        await Expect(page.Locator(Notice)).ToBeEmptyAsync();
        Assert.Contains("five-year warranty", prompt);
        Assert.DoesNotContain("two-year", prompt);

        await SubmitAsync(page, "#ask", "reject", Notice, "model not found");
        await SubmitAsync(page, "#ask", "fail", Notice, "out of memory");
        await SubmitAsync(page, "#ask", "truncate", Notice, "incomplete");
    }

    private static async Task AssertAnswerIsKeptAsync(IPage page, MockEndpoint model)
    {
        var answer = page.Locator(".answered .answer");
        var warning = page.Locator(".answered .warning");
        model.Reply(200, """
            data: {"choices":[{"delta":{"content":"At noon?"}}]}
            data: {"choices":[{"delta":{"content":"</think>At dusk [1]."},"finish_reason":"stop"}]}
            """);
        await SubmitAsync(page, "#ask", "When do foxes hunt?", ".answered .answer", "dusk");
        model.Reply(500, "out of memory");
        await SubmitAsync(page, "#ask", "And owls?", Notice, "out of memory");
        await UploadAsync(page, "bread.txt", [.. "Bread needs flour."u8], "Stored");
        await UploadAsync(page, "foxes.txt", [], "Nothing was changed.");
        await UploadAsync(page, "foxes.txt", [.. "Foxes hunt at dusk."u8], "Stored");
        await Expect(answer).ToHaveTextAsync("At dusk [1].");
        await Expect(warning).ToBeHiddenAsync();

        await page.GetByLabel("Remove foxes.txt").ClickAsync();
        await Expect(warning).ToBeVisibleAsync();
        await page.GetByLabel("Undo removing foxes.txt").ClickAsync();
        await Expect(warning).ToBeHiddenAsync();

        // A change in another tab is noticed when this one gets the focus.
        await page.APIRequest.PutAsync($"{page.Url}documents?name=foxes.txt", new() { Data = "Foxes hunt at dawn." });
        await page.EvaluateAsync("dispatchEvent(new Event('focus'))");
        await Expect(warning).ToBeVisibleAsync();
        await Expect(page.Locator(".answered .outdated")).ToContainTextAsync("foxes.txt");
        await Expect(answer).ToHaveTextAsync("At dusk [1].");
    }

    private static async Task AssertLongListAsync(IPage page)
    {
        foreach (var width in new[] { 1280, 360 })
        {
            await page.SetViewportSizeAsync(width, 640);
            await page.Locator("#upload").ScrollIntoViewIfNeededAsync();
            await page.SetInputFilesAsync("#files", Enumerable.Range(1, 19).Select(i =>
                new FilePayload { Name = $"{width}-{i}.txt", Buffer = i == 9 ? [] : [.. "Owls hoot."u8], MimeType = "text/plain" }));
            await Expect(page.Locator("#status")).ToContainTextAsync($"Stored {width}-19.txt");
            await Expect(page.GetByText($"Cannot store {width}-9.txt")).ToBeInViewportAsync(new() { Ratio = 1 });

            var stored = await page.Locator(StoredNames).AllInnerTextsAsync();
            var button = page.GetByLabel($"Remove {width}-2.txt");
            await button.ClickAsync(new() { Trial = true });
            var box = (await button.BoundingBoxAsync())!;
            for (var click = 0; click < 2; click++)
            {
                await page.Mouse.ClickAsync(box.X + (box.Width / 2), box.Y + (box.Height / 2));
                await Expect(page.Locator("#status")).ToHaveTextAsync($"Removed {width}-2.txt.");
            }

            await Expect(page.Locator(StoredNames)).ToHaveTextAsync(stored.Except([$"{width}-2.txt"]));
            await page.GetByLabel($"Undo removing {width}-2.txt").ClickAsync();
            await Expect(page.Locator(StoredNames)).ToHaveTextAsync(stored);
            Assert.Equal(width, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
    }

    private static async Task<BackgroundProcess> OpenWebRagAsync(IPage page, string folder, string chatUrl)
    {
        var app = new BackgroundProcess("WebRag", Tools.StartInfo(
            "dotnet", ["sample/out/WebRag.dll", "--urls", "http://127.0.0.1:0", "--CHAT_URL", chatUrl, "--CHAT_MODEL", "mock"], folder));
        var ready = await app.WaitUntilReadyAsync(line => line.Contains("listening on", StringComparison.Ordinal), TimeSpan.FromMinutes(4));
        await page.GotoAsync(ready.Split(' ')[^1]);
        return app;
    }

    private static async Task UploadAsync(IPage page, string name, byte[] content, string expected)
    {
        await page.SetInputFilesAsync("#files", new FilePayload { Name = name, Buffer = content, MimeType = "application/octet-stream" });
        await Expect(page.Locator("#status")).Not.ToContainTextAsync("Reading");
        Assert.Contains(expected, await page.InnerTextAsync("#status"));
    }

    private static async Task SubmitAsync(IPage page, string button, string question, string output, string expected)
    {
        await page.FillAsync("#question", question);
        await page.ClickAsync(button);
        await Expect(page.Locator(output)).ToContainTextAsync(expected);
    }

    private static byte[] WordFile(string paragraph, int times = 1)
    {
        XNamespace w = "http://schemas.openxmlformats.org/wordprocessingml/2006/main";
        using var bytes = new MemoryStream();
        bytes.Write(File.ReadAllBytes(Path.Combine(Tools.Root, "samples/Rag/Evaluation/collections/old_laptop/Contract Cafe Morrow.docx")));
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Update))
        {
            using var part = zip.GetEntry("word/document.xml")!.Open();
            part.SetLength(0);
            var element = new XElement(w + "p", new XElement(w + "r", new XElement(w + "t", paragraph)));
            new XElement(w + "document", new XElement(w + "body", Enumerable.Repeat(element, times))).Save(part);
        }

        return bytes.ToArray();
    }
}
