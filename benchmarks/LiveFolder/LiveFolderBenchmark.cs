using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using ModelContextProtocol.Client;

namespace MiniMilvus.Benchmarks.LiveFolder;

/// <summary>Measures the RAG sample as an agent sees it: through MCP, while the files of a watched folder change.</summary>
internal sealed class LiveFolderBenchmark(McpClient sample, string watched, List<string> paragraphs)
{
    private const int Batches = 10, BatchFiles = 1000, BookParagraphs = 1200, WarmUpEdits = 10, Edits = 40;
    private static readonly TimeSpan s_idleTime = TimeSpan.FromMinutes(1), s_waitMax = TimeSpan.FromMinutes(5);
    private readonly Random _random = new(1);

    /// <param name="texts">A folder of .txt files, whose paragraphs become the watched files.</param>
    public static async Task RunAsync(Report report, string? texts)
    {
        const int Needed = (Batches * BatchFiles) + BookParagraphs;
        var paragraphs = (Directory.Exists(texts) ? Directory.GetFiles(texts, "*.txt", SearchOption.AllDirectories) : [])
            .Order(StringComparer.Ordinal).SelectMany(file => File.ReadAllText(file).Split("\n\n"))
            .Where(text => text.Length is >= 150 and <= 500 && char.IsAsciiLetterUpper(text[0]) && text[^1] == '.')
            .Distinct().Take(Needed).ToList();
        if (paragraphs.Count < Needed)
        {
            throw new ArgumentException($"expected a folder of .txt files with {Needed} paragraphs, found {paragraphs.Count} in '{texts}'");
        }

        var root = Bench.NewFolder("folder");
        var watched = Directory.CreateDirectory(Path.Combine(root, "watched")).FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(watched, "book.txt"), string.Join("\n\n", paragraphs[^BookParagraphs..]));
            await using var sample = await McpClient.CreateAsync(new StdioClientTransport(new()
            {
                Command = "dotnet",
                Arguments =
                [
                    typeof(Embedder).Assembly.Location, "--mcp", "--documents", watched, "--data", Path.Combine(root, "data"),
                    "--port", "0", "--server-port", "0",
                ],
            }));
            await new LiveFolderBenchmark(sample, watched, paragraphs).MeasureAsync(report);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private async Task MeasureAsync(Report report)
    {
        using var model = Embedder.BuiltIn(Environment.ProcessorCount);
        await WaitForFilesAsync(1);
        await LoadAsync(0);
        var few = await EditAsync(() => PathOf(_random.Next(BatchFiles)));
        var loads = new List<(double Sample, double Model)>();
        for (var batch = 1; batch < Batches; batch++)
        {
            var seconds = await LoadAsync(batch);
            report.Note($"batch {batch}: {seconds:F1} s");
            if (batch % 3 == 0)
            {
                loads.Add((BatchFiles / seconds, BatchFiles / await EmbedAsync(new(model), batch)));
            }
        }

        var load = loads.OrderBy(pair => pair.Sample / pair.Model).ElementAt(loads.Count / 2);
        report.Add(Measurement.RatioAtLeast("live folder: bulk load", load.Sample, "files/s", 0.85, load.Model, "the model alone"));
        var many = await EditAsync(() => PathOf(_random.Next(Batches * BatchFiles)));
        report.Add(Measurement.RatioAtMost("live folder: save to search, p95", many, "ms", 1.5, few, "1,000 files"));
        var book = await EditAsync(() => Path.Combine(watched, "book.txt"));
        report.Add(Measurement.AtMost("live folder: save to search in a book, p95", book, "ms", 1000, null, ""));
        var status = await CallAsync("status", []);
        var embedded = status.GetProperty("updates").EnumerateArray().Max(update => update.GetProperty("embedded").GetInt32());
        report.Add(Measurement.AtMost("live folder: most embedded for an edit", embedded, "passages", 3, null, ""));

        var processes = new Experiments.ProcessTree(status.GetProperty("indexerProcess").GetInt32());
        report.Add(Measurement.Info("live folder: CPU in the first idle minute", await IdleAsync(), "%"));
        report.Add(Measurement.AtMost("live folder: CPU in the second idle minute", await IdleAsync(), "%", 2, null, ""));

        async Task<double> IdleAsync()
        {
            var before = processes.CpuSeconds;
            await Task.Delay(s_idleTime);
            return 100 * (processes.CpuSeconds - before) / s_idleTime.TotalSeconds;
        }
    }

    private string PathOf(int file) => Path.Combine(watched, $"{file / 50}", $"{file}.txt");

    private async Task<double> LoadAsync(int batch)
    {
        var clock = Stopwatch.StartNew();
        foreach (var file in Enumerable.Range(batch * BatchFiles, BatchFiles))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(PathOf(file))!);
            await File.WriteAllTextAsync(PathOf(file), paragraphs[file]);
        }

        await WaitForFilesAsync(1 + ((batch + 1) * BatchFiles));
        return clock.Elapsed.TotalSeconds;
    }

    private async Task<double> EmbedAsync(PassageEmbedder embedder, int batch)
    {
        var passages = Enumerable.Range(batch * BatchFiles, BatchFiles).Select(PathOf).SelectMany(path =>
            Chunker.Cut(Path.GetRelativePath(watched, path), DocumentReader.Read(path, File.ReadAllBytes(path)))).ToList();
        var clock = Stopwatch.StartNew();
        await embedder.EmbedAsync(passages, default);
        return clock.Elapsed.TotalSeconds;
    }

    /// <summary>Adds a sentence to random paragraphs. Returns the p95 of the milliseconds until a search returns it.</summary>
    private async Task<double> EditAsync(Func<string> choose)
    {
        var times = new List<double>();
        while (times.Count < WarmUpEdits + Edits)
        {
            var (path, word) = (choose(), _random.GetString("abcdefghijklmnopqrstuvwxyz", 10));
            var parts = (await File.ReadAllTextAsync(path)).Split("\n\n");
            var edited = parts[_random.Next(parts.Length)] += $" See {word}.";
            var clock = Stopwatch.StartNew();
            await File.WriteAllTextAsync(path, string.Join("\n\n", parts));
            await PollAsync("search", new() { ["query"] = edited[^100..], ["limit"] = 50 }, 10, result =>
                result.GetProperty("passages").GetRawText().Contains(word, StringComparison.Ordinal));
            times.Add(clock.Elapsed.TotalMilliseconds);
        }

        return Bench.Percentile(times[WarmUpEdits..], 0.95);
    }

    private Task WaitForFilesAsync(int count) => PollAsync("status", [], 200, status =>
        status.GetProperty("indexingComplete").GetBoolean()
        && status.GetProperty("sources").EnumerateArray().Sum(source => source.GetProperty("files").GetInt32()) >= count);

    private async Task PollAsync(string tool, Dictionary<string, object?> arguments, int intervalMs, Func<JsonElement, bool> isDone)
    {
        var clock = Stopwatch.StartNew();
        while (await CallAsync(tool, arguments) is var result && !isDone(result))
        {
            await Task.Delay(clock.Elapsed < s_waitMax ? intervalMs : throw new TimeoutException($"{tool} still returns {result}"));
        }
    }

    private async Task<JsonElement> CallAsync(string tool, Dictionary<string, object?> arguments)
    {
        var result = await sample.CallToolAsync(tool, arguments);
        return result.StructuredContent ?? throw new InvalidOperationException($"{tool} failed: {string.Join(' ', result.Content)}");
    }
}
