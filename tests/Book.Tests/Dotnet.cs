using System.Diagnostics;

namespace MiniMilvus.Book.Tests;

internal static class Dotnet
{
    public static string CourseProgram => typeof(Course.Message).Assembly.Location;

    /// <summary>Runs <c>dotnet</c>, checks its exit code and returns its standard output.</summary>
    public static async Task<string> RunAsync(int exitCode, string folder, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" },
        })!;
        var printed = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == exitCode, $"expected exit code {exitCode}, found {process.ExitCode}:\n{string.Concat(printed)}");
        return printed[0];
    }
}
