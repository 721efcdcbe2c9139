using System.Diagnostics;

namespace MiniMilvus.Tests;

/// <summary>Programs that a test runs, and where the repository is.</summary>
public static class Tools
{
    /// <summary>./test.sh --long.</summary>
    public static bool IsLong => Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";

    /// <summary>Which share of a long run this is, counted from 1; see tests/SuiteFramework.cs.</summary>
    public static (int Number, int Count) Slice =>
        IsLong && (AppContext.GetData("MiniMilvus.Slice") as string)?.Split('/') is [var number, var count]
            ? (int.Parse(number), int.Parse(count))
            : (1, 1);

    public static string Root { get; } = FindRoot();

    public static bool IsOnPath(string tool) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Any(folder => File.Exists(Path.Combine(folder, OperatingSystem.IsWindows() ? $"{tool}.exe" : tool)));

    /// <summary>Skips the test unless all the programs are installed.</summary>
    public static void Require(params string[] programs)
    {
        if (programs.FirstOrDefault(tool => !IsOnPath(tool)) is { } missing)
        {
            Assert.Skip($"{missing} is not installed (./test.sh {(IsLong ? "--long " : "")}--install installs it)");
        }
    }

    public static void RequireLinux() => Assert.SkipUnless(OperatingSystem.IsLinux(), "requires Linux");

    public static void RequireNodeSdk()
    {
        Require("node");
        Assert.SkipUnless(Directory.Exists(Path.Combine(Root, "tests/EndToEnd/node/node_modules/@zilliz/milvus2-sdk-node")),
            "the Node SDK is not installed (run npm ci in tests/EndToEnd/node; ./test.sh --install does)");
    }

    /// <summary>For a program whose output and errors the test reads.</summary>
    public static ProcessStartInfo StartInfo(string program, IEnumerable<string> arguments, string folder = "") =>
        new(program, arguments) { WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true };

    public static async Task<(int Code, string Output)> RunAsync(
        TimeSpan limit, string program, IEnumerable<string> arguments, string? folder = null,
        params (string Name, string Value)[] environment)
    {
        var start = StartInfo(program, arguments, folder ?? Root);
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        using var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(limit);
        var output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        var error = process.StandardError.ReadToEndAsync(CancellationToken.None);
        try
        {
            await process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{program} took more than {limit}:\n{await output}\n{await error}");
        }

        return (process.ExitCode, await output + await error);
    }

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "MiniMilvus.sln")))
            {
                return folder.FullName;
            }
        }

        throw new InvalidOperationException($"No MiniMilvus.sln above {AppContext.BaseDirectory}.");
    }
}
