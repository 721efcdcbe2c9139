using System.Diagnostics;

namespace MiniMilvus.Tests;

/// <summary>Runs headless Chromium directly. Playwright would add its driver to the build of everyone who runs an exercise.</summary>
public static class Chromium
{
    private static readonly string[] s_names = ["chromium", "chromium-browser", "google-chrome", "chrome"];

    private static readonly string? s_program = Environment.GetEnvironmentVariable("MINIMILVUS_CHROMIUM") is { Length: > 0 } named
        ? named
        : (from name in s_names
           from folder in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
           where folder.Length > 0
           select Path.Combine(folder, name)).FirstOrDefault(File.Exists);

    public static bool IsInstalled => s_program is not null;

    /// <summary>The browser named by MINIMILVUS_CHROMIUM, or Chromium on the path. Without one, this skips the test.</summary>
    public static string Program
    {
        get
        {
            Require();
            return s_program!;
        }
    }

    public static void Require() => Assert.SkipUnless(IsInstalled, "chromium is not installed (./test.sh --install installs it)");

    /// <summary>The page's HTML after its scripts have run.</summary>
    public static async Task<string> LoadAsync(string url, string profileFolder)
    {
        string[] arguments =
        [
            "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
            "--disable-component-update", "--disable-sync", $"--user-data-dir={profileFolder}", "--dump-dom", url,
        ];
        using var process = Process.Start(
            new ProcessStartInfo(Program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        try
        {
            var errors = process.StandardError.ReadToEndAsync(deadline.Token);
            var page = await process.StandardOutput.ReadToEndAsync(deadline.Token);
            var printed = await errors; // Ends when the child processes, which use the profile, have exited too.
            Assert.True(page.Length > 0, $"Chromium printed no page:\n{printed}");
            return page;
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
