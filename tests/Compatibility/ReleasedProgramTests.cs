using System.Diagnostics;
using System.Reflection;
using MiniMilvus.Compatibility.Released;

namespace MiniMilvus.Compatibility;

/// <summary>
/// Programs written against a release keep working: its samples in Released/ compile unchanged, and every public member still exists.
/// </summary>
public sealed class ReleasedProgramTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly string[] Libraries =
        [.. ((string[])["Client", "VectorData", "Embedded", "Woodpecker", "Testing"]).Select(name => $"MiniMilvus.{name}")];

    private static readonly string[] Internals =
    [
        "minimilvus",
        .. ((string[])["Analysis", "Contracts", "Coordinator", "Core", "DataNode", "Engine", "Index", "LiveView", "Maintenance", "Proxy",
            "QueryNode", "Segments", "Storage", "StreamingNode", "Transport"]).Select(name => $"MiniMilvus.{name}"),
    ];

    [Theory]
    [InlineData("members.txt", 600)]
    [InlineData("members-299dc2ed.txt", 600)]
    [InlineData("members-81b20938.txt", 600)]
    [InlineData("members-5bf0dced.txt", 300)]
    [InlineData("members-23bdd3ef.txt", 20)]
    [InlineData("members-e5a4b98e.txt", 20)]
    [InlineData("members-16a4a0ea.txt", 5)]
    public void Public_members_keep_their_names_parameters_and_types(string release, int membersMin)
    {
        var now = Libraries.Concat(Internals).Select(Assembly.Load)
            .SelectMany(assembly => assembly.GetExportedTypes().Concat(assembly.GetForwardedTypes()))
            .SelectMany(PublicSurface.Of).ToHashSet();
        var released = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Released", release));
        var lost = released.Where(line => !now.Contains(line)).ToList();
        Assert.True(lost.Count == 0, $"released members that no longer exist:\n{string.Join('\n', lost)}");
        Assert.True(released.Length > membersMin, $"expected the members of a release, found {released.Length}");
    }

    /// <summary>Generated protocol code and the constants that name a format's current version are exempt.</summary>
    [Fact]
    public void Only_the_libraries_gain_public_members()
    {
        var released = Directory.EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "Released"), "members*.txt")
            .SelectMany(File.ReadLines).ToHashSet();
        var gained = Internals.Select(Assembly.Load).SelectMany(assembly => assembly.GetExportedTypes())
            .Where(type => type.Namespace?.Split('.') is not ["MiniMilvus", "Contracts", "Wire" or "Internal" or "Subscriptions", ..])
            .SelectMany(PublicSurface.Of).Where(line => !released.Contains(line) && !line.Contains(".Current = ", StringComparison.Ordinal))
            .ToList();
        Assert.True(gained.Count == 0, $"new public members, which should be internal:\n{string.Join('\n', gained)}");
    }

    [Fact]
    public void Released_program_that_names_every_member_compiles() =>
        Assert.All([ClientNames.All, LogNames.All, SharedNames.All], names => Assert.True(names.Length > 100));

    [Fact]
    public async Task Released_sample_of_the_log_prints_what_it_printed()
    {
        var folder = new TemporaryFolder();
        try
        {
            var start = new ProcessStartInfo("dotnet") { RedirectStandardOutput = true, RedirectStandardError = true };
            start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, "MiniMilvus.ReleasedLog.dll"));
            start.ArgumentList.Add(folder.Path);
            using var sample = Process.Start(start)!;
            var errors = sample.StandardError.ReadToEndAsync();
            var printed = (await sample.StandardOutput.ReadToEndAsync().WaitAsync(Patience)).ReplaceLineEndings("\n");
            await sample.WaitForExitAsync().WaitAsync(Patience);
            Assert.True(sample.ExitCode == 0, await errors);
            string[] acked = ["acked  0/0", "acked  0/1", "acked  0/2"];
            Assert.Equal(acked, printed.Split('\n').Where(line => line.StartsWith("acked", StringComparison.Ordinal)));
            Assert.Equal(["read   0/2  a cake", "read   1/0  the bill"],
                printed.Split('\n').Where(line => line.StartsWith("read", StringComparison.Ordinal)).TakeLast(2));
        }
        finally
        {
            folder.Delete();
        }
    }
}
