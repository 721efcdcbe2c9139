using System.Diagnostics;
using MiniMilvus.Launcher;

namespace MiniMilvus.Conformance;

public sealed class BackgroundProcessTests
{
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Ready_line_printed_before_the_wait_is_found()
    {
        Tools.RequireLinux();
        await using var server = Start("echo first; echo 'MiniMilvus is ready: gRPC a:1, HTTP b:2, data in c'", linesMax: 1);
        await server.WaitForExitAsync(s_limit);
        Assert.Equal(("a:1", "b:2"), await server.WaitForAddressesAsync(s_limit));
        Assert.Single(server.Lines);
    }

    [Fact]
    public async Task Exit_before_readiness_reports_the_code_and_the_output()
    {
        Tools.RequireLinux();
        await using var server = Start("echo 'port in use' >&2; echo '   at Main' >&2; exit 3");
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => server.WaitForAddressesAsync(s_limit));
        Assert.Contains("code 3 of script:\n  port in use", error.Message, StringComparison.Ordinal);
        Assert.Equal("port in use", server.LastError);
    }

    [Fact]
    public async Task Server_that_is_not_ready_in_time_is_killed()
    {
        Tools.RequireLinux();
        await using var server = Start("read line");
        await Assert.ThrowsAsync<TimeoutException>(() => server.WaitForAddressesAsync(TimeSpan.Zero));
        Assert.True(server.HasExited);
    }

    [Fact]
    public async Task Stop_lets_the_server_handle_the_signal()
    {
        Tools.RequireLinux();
        await using var server = Start("trap 'exit 7' TERM; echo up; while kill -0 $PPID; do sleep 0.1; done");
        await server.WaitUntilReadyAsync(line => line == "up", s_limit);
        Assert.Equal(7, await server.StopAsync(s_limit));
    }

    private static BackgroundProcess Start(string script, int linesMax = 10) =>
        new("script", new ProcessStartInfo("sh", ["-c", script]) { RedirectStandardInput = true }, linesMax);
}
