using System.Text;

namespace MiniMilvus.EndToEnd;

/// <summary>A server that would collect garbage all the time starts again, as the same process.</summary>
public sealed class Gen0SizeTests
{
    [Fact]
    public async Task A_server_starts_with_a_first_generation_that_is_large_enough()
    {
        Tools.RequireLinux();
        using var folder = new DataFolder();
        string[] small = ["env", "-u", "DOTNET_GCgen0size", "DOTNET_GCGen0MaxBudget=100000"];
        await using var server = await ServerProcess.StartAsync([.. small, .. ServerProcess.Command(folder.Data)]);
        var environment = Encoding.UTF8.GetString(await File.ReadAllBytesAsync($"/proc/{server.Id}/environ")).Split('\0');
        Assert.Contains("DOTNET_GCgen0size=1000000", environment);
        Assert.Contains(small[^1], environment);
        var arguments = Encoding.UTF8.GetString(await File.ReadAllBytesAsync($"/proc/{server.Id}/cmdline"));
        Assert.Equal(ServerProcess.Command(folder.Data).SkipWhile(word => word == "env"), arguments.TrimEnd('\0').Split('\0'));
        Assert.Contains($"dotnet-diagnostic-{server.Id}-", await File.ReadAllTextAsync("/proc/net/unix"), StringComparison.Ordinal);
        using var client = server.Connect();
        Assert.Empty(await client.ListCollectionsAsync());
    }
}
