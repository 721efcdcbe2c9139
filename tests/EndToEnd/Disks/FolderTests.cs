using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>Who owns a data folder, and how a server goes and comes back.</summary>
public sealed class FolderTests
{
    [Fact]
    public async Task A_second_process_on_the_same_folder_refuses_and_says_why()
    {
        using var folder = new DataFolder();
        await using var first = await ServerProcess.StartAsync(folder.Data);
        var command = ServerProcess.Command(folder.Data);
        var (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(60), command[0], command.Skip(1));
        Assert.NotEqual(0, code);
        Assert.Contains(folder.Data, output, StringComparison.Ordinal);
        Assert.Matches("(?i)another process|already|in use|locked|owned", output);
        Assert.DoesNotContain("Unhandled exception", output, StringComparison.Ordinal);
        using var client = first.Connect();
        Assert.Equal("v2.6.4", await client.GetVersionAsync());
        Assert.Equal(0, await first.StopAsync());
    }

    /// <summary>As on a mount that keeps no locks: .NET takes none, and says nothing.</summary>
    [Fact]
    public async Task A_second_process_is_refused_where_no_lock_holds()
    {
        string[] unlocked = ["env", "DOTNET_SYSTEM_IO_DISABLEFILELOCKING=1"];
        using var folder = new DataFolder();
        await using var first = await ServerProcess.StartAsync([.. unlocked, .. ServerProcess.Command(folder.Data)]);
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromSeconds(60), unlocked[0], [unlocked[1], .. ServerProcess.Command(folder.Data)]);
        Assert.NotEqual(0, code);
        Assert.Matches($"{folder.Data}/meta is in use by .*LOCK.beat", output);
        Assert.Equal(0, await first.StopAsync());
        Assert.False(File.Exists(Path.Combine(folder.Data, "meta/LOCK.beat")));
    }

    [Fact]
    public async Task SIGTERM_ends_the_server_with_0_and_nothing_is_lost()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("stops");
        await using (var first = await ServerProcess.StartAsync(folder.Data))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            Assert.Equal(0, await first.StopAsync());
            Assert.Empty(first.Complaints());
        }

        await using var second = await Deployment.HostAsync(Topology.OneProcess, folder.Data);
        using var again = second.Connect();
        await Recovery.WaitUntilLoadedAsync(again, "stops", second);
        await ledger.AssertByQueryAsync(again);
        await second.StopAsync();
    }

    [Fact]
    public async Task A_restart_after_a_kill_does_not_wait_for_its_own_lease()
    {
        string[] longLease = ["--woodpecker.readerLeaseTime", "01:00:00"]; // far above what is waited for here
        using var folder = new DataFolder();
        var ledger = new Ledger("leases");
        await using (var first = await ServerProcess.StartAsync(folder.Data, longLease))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await first.KillAsync();
        }

        await using var second = await Deployment.HostAsync(Topology.OneProcess, folder.Data, longLease);
        using var again = second.Connect();
        await Recovery.WaitUntilLoadedAsync(again, "leases", second);
        Assert.True(await ledger.InsertAsync(again, Ledger.BatchRows));
        await ledger.AssertByQueryAsync(again);
    }

    [Theory]
    [InlineData("--grpc-port", "70000", "GrpcPort", "0 to 65535")]
    [InlineData("--roles", "astronaut", "Roles", "one of None, Coordinator, StreamingNode, QueryNode, DataNode, Proxy, All, LogStore")]
    [InlineData("--log-level", "loud", "LogLevel", "one of Trace, Debug, Information, Warning, Error, Critical, None")]
    [InlineData("--woodpecker.queueBytesMax", "0", "Woodpecker:QueueBytesMax", "1 to 1099511627776")]
    [
        InlineData("--woodpecker.preallocateBytesFirst", "1000000000", "Woodpecker:PreallocateBytesFirst",
            "at most the 16777216 of PreallocateBytesMax")]
    public async Task A_bad_setting_stops_the_start_with_its_name_its_value_and_its_bounds(
        string option, string value, string key, string bounds)
    {
        using var folder = new DataFolder();
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromSeconds(60), ServerProcess.Runner, [ServerProcess.Executable, "run", "--data", folder.Data, option, value]);
        Assert.Equal(2, code);
        Assert.Contains($"setting {key} (command line): expected {bounds}, found '{value}'", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Unhandled exception", output, StringComparison.Ordinal);
    }
}
