using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Texts;

/// <summary>Runs LucenePeer.java, which indexes the texts and then searches all queries in its own process on each command.</summary>
internal sealed class LucenePeer(Process process, string folder) : IAsyncDisposable
{
    private const string Installation = "'micromamba create -p DIR -c conda-forge opensearch' installs Lucene and a JDK. "
        + "Add DIR/bin to the PATH and pass '--lucene DIR/libexec/opensearch/lib/lucene-core-VERSION.jar'.";

    public TimeSpan CpuTime
    {
        get
        {
            process.Refresh();
            return process.TotalProcessorTime;
        }
    }

    /// <param name="jar">The lucene-core jar of Lucene 10.</param>
    public static async Task<LucenePeer> StartAsync(string? jar, string[] texts, string[] queries)
    {
        if (!File.Exists(jar))
        {
            throw new FileNotFoundException($"--lucene: expected the lucene-core jar of Lucene 10, found {jar ?? "none"}. {Installation}");
        }

        var java = BackgroundProcess.Find("java")
            ?? throw new FileNotFoundException($"java: expected JDK 21 or later on the PATH, found none. {Installation}");
        var folder = Directory.CreateDirectory(Bench.NewFolder("lucene")).FullName;
        await File.WriteAllLinesAsync(Path.Combine(folder, "texts"), texts);
        await File.WriteAllLinesAsync(Path.Combine(folder, "queries"), queries);
        string[] arguments =
        [
            "--add-modules", "jdk.incubator.vector", "--enable-native-access=ALL-UNNAMED", "-XX:+UseParallelGC", "-Xms1g", "-cp", jar,
            Path.Combine(AppContext.BaseDirectory, "Texts", "LucenePeer.java"), folder, $"{TextServer.K}",
        ];
        return new LucenePeer(
            Process.Start(new ProcessStartInfo(java, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!, folder);
    }

    public Task<string> VersionAsync() => CallAsync("version");

    public Task SearchAsync() => CallAsync("search");

    /// <summary>The row numbers that each query finds.</summary>
    public async Task<long[][]> HitsAsync() =>
        [.. (await CallAsync("hits")).Split(';').Select(hits => Array.ConvertAll(hits.Split(' '), ParseRow))];

    public async ValueTask DisposeAsync()
    {
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    private static long ParseRow(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private async Task<string> CallAsync(string command)
    {
        if (!process.HasExited)
        {
            await process.StandardInput.WriteLineAsync(command);
        }

        return await process.StandardOutput.ReadLineAsync() ?? throw new ArgumentException(
            $"expected Lucene 10 on JDK 21 or later, but {process.StartInfo.FileName} exited with the errors above. {Installation}");
    }
}
