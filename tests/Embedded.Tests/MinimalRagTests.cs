using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace MiniMilvus.Embedded.Tests;

/// <summary>Runs samples/MinimalRag as a process, with its real model.</summary>
public sealed class MinimalRagTests : IDisposable
{
    private const string ChatReply = """
        {"id":"1","object":"chat.completion","created":1,"model":"m",
         "choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":"Five years [1]."}}]}
        """;

    private static readonly DirectoryInfo s_output = new(AppContext.BaseDirectory);
    private static readonly string s_sample = Path.Combine(s_output.FullName, "../../../../../samples/MinimalRag");
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public void Sample_has_at_most_200_lines() => Assert.InRange(File.ReadAllLines(Path.Combine(s_sample, "Program.cs")).Length, 1, 200);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Sample_finds_a_paraphrase_follows_edits_and_answers_through_a_chat_endpoint()
    {
        var documents = Directory.CreateDirectory(Path.Combine(_folder.Path, "documents")).FullName;
        await File.WriteAllTextAsync(Path.Combine(documents, "bread.txt"), "Bread needs flour, water, salt and yeast.");
        await File.WriteAllTextAsync(Path.Combine(documents, "fox.txt"), "Foxes hunt at dusk.");
        await File.WriteAllTextAsync(Path.Combine(documents, "kettle.md"), "Kettles carry a two-year warranty.");
        const string question = "How long is the guarantee?"; // It shares no word with any file, so only the embedding can match.
        Assert.StartsWith("3 passages, 3 to embed\n[1] kettle.md\nKettles carry a two-year warranty.", await RunAsync(question, ""));

        var prompt = "";
        var authorization = "";
        var target = "";
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var chat = builder.Build();
        chat.Run(async context =>
        {
            target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
            authorization = context.Request.Headers.Authorization;
            prompt = await new StreamReader(context.Request.Body).ReadToEndAsync();
            await context.Response.WriteAsync(ChatReply);
        });
        await chat.StartAsync();
        await File.WriteAllTextAsync(Path.Combine(documents, "kettle.md"), "Kettles carry a five-year warranty.");

        var output = await RunAsync(question, chat.Urls.Single());

        Assert.StartsWith("3 passages, 1 to embed\n[1] kettle.md\nKettles carry a five-year warranty.", output);
        Assert.DoesNotContain("two-year", output);
        Assert.EndsWith("Answer: Five years [1].\n", output);
        Assert.Contains("five-year warranty", prompt);
        Assert.Equal("Bearer none", authorization);
        Assert.Equal("/chat/completions", target); // A request to a proxy has an absolute target.
    }

    /// <returns>Standard error, then standard output.</returns>
    private async Task<string> RunAsync(string question, string chatUrl)
    {
        var assembly = Path.Combine(s_sample, "bin", s_output.Parent!.Name, s_output.Name, "MiniMilvus.MinimalRag.dll");
        using var process = Process.Start(new ProcessStartInfo("dotnet", [assembly, "documents", question])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["CHAT_URL"] = chatUrl, ["CHAT_API_KEY"] = null, ["OPENAI_API_KEY"] = "for-openai",
                ["http_proxy"] = chatUrl, ["no_proxy"] = null, ["NO_PROXY"] = null,
            },
        })!;
        var output = string.Concat(await Task.WhenAll(process.StandardError.ReadToEndAsync(), process.StandardOutput.ReadToEndAsync()));
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, output);
        return output.ReplaceLineEndings("\n");
    }
}
