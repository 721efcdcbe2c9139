using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Benchmarks.LiveFolder;

/// <summary>Replays human dialogs against the RAG sample, and checks what a mock language model receives.</summary>
internal static class DialogBenchmark
{
    private const string Reply = """data: {"choices":[{"index":0,"finish_reason":"stop","delta":{"content":"See [1]."}}]}""";

    /// <param name="folder">Has docs/ and dialogs.jsonl. A line has an opening, and turns with a question and an answer or null.</param>
    /// <param name="before">Another build of MiniMilvus.Rag.dll, as the reference.</param>
    public static async Task RunAsync(Report report, string folder, string? before)
    {
        var file = Path.Combine(folder, "dialogs.jsonl");
        var dialogs = File.Exists(file) ? await File.ReadAllLinesAsync(file) : throw new ArgumentException($"{file} does not exist");
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var model = builder.Build();
        model.Run(context => context.Response.WriteAsync($"{Reply}\n\n"));
        await model.StartAsync();
        (string, string?)[] builds = [("", typeof(Embedder).Assembly.Location), (", before", before)];
        foreach (var (name, program) in builds.Take(before is null ? 1 : 2))
        {
            var data = Bench.NewFolder("dialogs");
            string[] args = [program!, "--documents", Path.Combine(folder, "docs"), "--data", data, "--port", "0", "--server-port", "0"];
            using var sample = Process.Start(new ProcessStartInfo("dotnet", [.. args, "--chat-url", $"{model.Urls.Single()}/v1"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            })!;
            try
            {
                using var page = new HttpClient { BaseAddress = new(await ReadUntilAsync(sample, "Page ")) };
                await ReadUntilAsync(sample, "Ask a question");
                var turns = new List<(bool IsSent, bool IsQuoted)>();
                foreach (var line in dialogs)
                {
                    await ReplayAsync(page, JsonNode.Parse(line)!, turns);
                }

                report.Add(Measurement.Info($"dialogs: answer in the prompt{name}", turns.Count(t => t.IsSent), $"of {turns.Count}"));
                report.Add(Measurement.Info($"dialogs: answer quoted{name}", turns.Count(t => t.IsQuoted), $"of {turns.Count}"));
            }
            finally
            {
                sample.Kill(entireProcessTree: true);
                await sample.WaitForExitAsync();
                Directory.Delete(data, recursive: true);
            }
        }
    }

    private static async Task<string> ReadUntilAsync(Process sample, string prefix) =>
        await sample.StandardOutput.ReadLineAsync() is not { } line ? throw new InvalidOperationException("the sample has exited")
        : line.StartsWith(prefix, StringComparison.Ordinal) ? line[prefix.Length..].Trim()
        : await ReadUntilAsync(sample, prefix);

    private static async Task ReplayAsync(HttpClient page, JsonNode dialog, List<(bool IsSent, bool IsQuoted)> results)
    {
        JsonNode? conversation = null;
        var turns = dialog["turns"]!.AsArray().Select(turn => ($"{turn!["question"]}", Letters(turn["answer"])));
        foreach (var (text, expected) in turns.Prepend(($"{dialog["opening"]}", "")))
        {
            using var response = await page.PostAsJsonAsync("/api/chat", new { text, conversation });
            var lines = (await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync()).Trim().Split('\n');
            var answer = JsonNode.Parse(lines[^1])!["answer"]!;
            conversation = answer["context"]!["conversation"];
            if (expected.Length > 0)
            {
                var quotes = (JsonNode.Parse(lines[0])!["quoted"] ?? answer)["quotes"]!;
                results.Add((Contains(answer["context"]!["prompt"]!, expected), Contains(quotes, expected)));
            }
        }
    }

    /// <summary>A long answer may span two passages, so half of it suffices.</summary>
    private static bool Contains(JsonNode items, string answer) =>
        (answer.Length < 60 ? [answer] : new[] { answer[..(answer.Length / 2)], answer[(answer.Length / 2)..] })
            .Any(part => items.AsArray().Any(item => Letters(item!["text"]).Contains(part, StringComparison.OrdinalIgnoreCase)));

    private static string Letters(JsonNode? text) => string.Concat($"{text}".Where(char.IsLetterOrDigit));
}
