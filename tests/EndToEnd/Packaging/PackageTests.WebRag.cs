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
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.EndToEnd;

public sealed partial class PackageTests
{
    private const string Markup = "<img src=x>";
    private const string WordName = $"Küche & \"kettle\" #1 {Markup}.docx";
    private static readonly string s_webRag = Path.Combine(Tools.Root, "samples/WebRag");

    [Fact]
    public void Copied_web_sample_uses_the_central_package_versions()
    {
        Assert.Subset(Versions("../../Directory.Packages.props", "Include"), Versions("Standalone.props", "Update"));

        static HashSet<string> Versions(string file, string id) => [.. XDocument.Load(Path.Combine(s_webRag, file)).Descendants()
            .Where(e => e.Attribute(id) is not null).Select(e => $"{e.Attribute(id)!.Value} {e.Attribute("Version")}")];
    }

    [ChromiumFact]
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
    }

    private static async Task AssertUploadsAsync(IPage page)
    {
        await SubmitAsync(page, "#ask", "Anything?", "#notice", "Upload a document first.");
        await SubmitAsync(page, "#ask", " ", "#notice", "Enter a question");
        var pdf = await File.ReadAllBytesAsync(Path.Combine(Tools.Root, "samples/Rag/Evaluation/collections/parish_hall/fire_plan.pdf"));
        await UploadAsync(page, "fire.pdf", pdf, "Stored fire.pdf");
        await UploadAsync(page, WordName, WordFile("Kettles carry a two-year warranty.", times: 40), "4 passages");
        await SubmitAsync(page, "#search", "fire exits", "#source-1", "[1] fire.pdf, page ");
        await SubmitAsync(page, "#search", "guarantee", "#source-1", "two-year"); // Only the embedding can match.

        await UploadAsync(page, WordName, WordFile($"Kettles carry a five-year warranty. {Markup}"), "1 passage.");
        await UploadAsync(page, WordName, [], "(empty). Nothing was changed.");
        await UploadAsync(page, WordName, WordFile(" "), "(without text). Nothing was changed.");
        await UploadAsync(page, WordName, WordFile("Truncated.")[..200], "damaged");
        await UploadAsync(page, WordName, WordFile("Too long.", times: 120_000), "split the file");
        await SubmitAsync(page, "#ask", "two-year warranty", "#notice", "--CHAT_URL");
        await Expect(page.Locator("#source-1")).ToContainTextAsync($"five-year warranty. {Markup}");
        Assert.DoesNotContain("two-year", await page.InnerTextAsync("#sources"));
        Assert.Equal(0, await page.Locator("img").CountAsync());

        await page.GetByLabel("Remove fire.pdf").ClickAsync();
        await Expect(page.Locator("#documents span")).ToHaveTextAsync([WordName]);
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
        await Expect(page.Locator("#documents span")).ToHaveTextAsync([WordName]);

        await SubmitAsync(page, "#ask", "How long is the guarantee?", "#answer", $"Five years {Markup}");
        firstPartShown.SetResult();
        await page.Locator("#answer a").ClickAsync();
        await Expect(page.Locator(":target")).ToContainTextAsync("five-year warranty");
        await Expect(page.Locator("#notice")).ToBeEmptyAsync();
        Assert.Contains("five-year warranty", prompt);
        Assert.DoesNotContain("two-year", prompt);

        await SubmitAsync(page, "#ask", "reject", "#notice", "model not found");
        await SubmitAsync(page, "#ask", "fail", "#notice", "out of memory");
        await SubmitAsync(page, "#ask", "truncate", "#notice", "incomplete");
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
