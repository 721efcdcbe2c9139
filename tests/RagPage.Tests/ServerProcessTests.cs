using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Server;

namespace MiniMilvus.RagPage.Tests;

/// <summary>The real server as a child process. Starting one takes seconds, so tests that do not stop it share one.</summary>
public sealed class ServerProcessTests(ServerProcessTests.Running running) : IClassFixture<ServerProcessTests.Running>
{
    [Fact]
    public async Task Killed_server_comes_back_on_its_ports_with_its_rows_and_ends_with_the_program()
    {
        var folder = new TemporaryFolder();
        int last;
        var ports = new ServerPorts(ReservedPorts.Take(), Http: ReservedPorts.Take()); // No other test can take them during the restart.
        await using (var server = await ServerConnection.OpenAsync(null, folder.Path, ports, CancellationToken.None))
        {
            var before = server.State;
            await server.Client.CreateDatabaseAsync("kept");
            await server.KillAsync(CancellationToken.None);
            var after = await NextAsync(server, state => state.IsUp && state.ProcessId != before.ProcessId);
            Assert.Equal((before.Address, before.HttpAddress), (after.Address, after.HttpAddress));
            Assert.Contains("kept", await server.Client.ListDatabasesAsync());
            last = after.ProcessId!.Value;
            using var process = Process.GetProcessById(last);
            Assert.False(process.HasExited);
        }
        Assert.Throws<ArgumentException>(() => Process.GetProcessById(last));
        folder.Delete();
    }

    [Fact]
    public async Task Data_that_version_0_1_0_kept_below_a_relative_folder_is_found_where_it_belongs()
    {
        var data = Path.GetRandomFileName(); // in the working folder, to be relative
        var place = Path.GetFullPath(Path.Combine(data, "server"));
        await using (var earlier = await OpenAsync(Path.Combine(place, data)))
        {
            await earlier.Client.CreateDatabaseAsync("kept");
        }
        Directory.Delete(Path.Combine(place, data, "locks"), recursive: true); // That version had none.
        await using (var server = await OpenAsync(data))
        {
            Assert.EndsWith($", data in {place}", server.Description, StringComparison.Ordinal);
            Assert.Contains("kept", await server.Client.ListDatabasesAsync());
        }
        Assert.False(Directory.Exists(Path.Combine(place, data)));
        Assert.True(Directory.Exists(Path.Combine(place, "logs")));
        Directory.Delete(data, recursive: true);

        static Task<ServerConnection> OpenAsync(string folder) =>
            ServerConnection.OpenAsync(null, folder, new ServerPorts(Grpc: 0), CancellationToken.None);
    }

    [Fact]
    public async Task Server_that_cannot_start_says_why()
    {
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(
            () => ServerProcess.StartAsync(running.Folder.Path, 0, 0, CancellationToken.None));
        Assert.StartsWith("The server did not start: minimilvus: ", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task New_store_starts_its_own_server_beside_one_that_listens_on_its_port()
    {
        var (port, folder) = (new Uri($"http://{running.Server.GrpcAddress}").Port, new TemporaryFolder());
        await using (var own = await ServerConnection.OpenAsync(null, folder.Path, new ServerPorts(port), CancellationToken.None))
        {
            Assert.NotNull(own.State.ProcessId);
            Assert.NotEqual(running.Server.GrpcAddress, own.Address);
            Assert.Contains("--address", own.Description, StringComparison.Ordinal);
        }
        folder.Delete();
    }

    [Fact]
    public async Task Named_server_is_used_and_never_killed()
    {
        await using var found =
            await ServerConnection.OpenAsync(running.Server.GrpcAddress, running.Folder.Path, new ServerPorts(), CancellationToken.None);
        Assert.Null(found.State.ProcessId);
        Assert.Contains("--address", found.State.KillRefusal, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => found.KillAsync(CancellationToken.None));
        Assert.False(Directory.Exists(Path.Combine(running.Folder.Path, "server")));
    }

    [Fact]
    public async Task Stop_and_restart_of_an_external_server_are_detected()
    {
        var (port, folder) = (ReservedPorts.Take(), new TemporaryFolder());
        using var others = new TcpListener(IPAddress.Loopback, port);
        others.Start();
        await using var found = await ServerConnection.OpenAsync($"127.0.0.1:{port}", folder.Path, new(), CancellationToken.None);
        Assert.True(found.State.IsUp);
        others.Stop();
        await NextAsync(found, state => !state.IsUp);
        using var again = new TcpListener(IPAddress.Loopback, port);
        again.Start();
        await NextAsync(found, state => state.IsUp);
        folder.Delete();
    }

    private static async Task<ServerState> NextAsync(ServerConnection server, Func<ServerState, bool> isWanted)
    {
        while (true)
        {
            var changed = server.Changed;
            if (isWanted(server.State))
            {
                return server.State;
            }
            await changed.WaitAsync(TimeSpan.FromSeconds(120));
        }
    }

    public sealed class Running : IAsyncLifetime
    {
        internal TemporaryFolder Folder { get; } = new();

        internal ServerProcess Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await ServerProcess.StartAsync(Folder.Path, 0, 0, CancellationToken.None);

        public async ValueTask DisposeAsync()
        {
            await Server.DisposeAsync();
            Folder.Delete();
        }
    }
}
