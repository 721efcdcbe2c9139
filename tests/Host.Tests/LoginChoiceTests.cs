using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Tests;

/// <summary>Only an explicit choice lets strangers in.</summary>
public sealed class LoginChoiceTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData(DefaultAccess.Owner)]
    [InlineData(DefaultAccess.Everybody)]
    public async Task Data_that_has_required_a_login_starts_only_with_a_choice(DefaultAccess access)
    {
        var undecided = new SecurityOptions { DefaultAccess = access };
        await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(new() { AuthorizationEnabled = true })); // Root has no password.
        await RunAsync(undecided);
        await RunAsync(SecuredServer.Login);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(undecided));
        await RunAsync(undecided with { AuthorizationEnabled = false });

        Assert.Contains("has been protected by a login", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(undecided));
    }

    [Fact]
    public async Task Call_of_an_unknown_account_gets_the_remedy_instead_of_an_answer()
    {
        var context = new DefaultHttpContext { Request = { ContentType = "application/grpc" } };
        (context.Connection.RemoteIpAddress, context.Connection.LocalIpAddress) = (IPAddress.Parse("192.0.2.1"), IPAddress.Loopback);
        context.Features.Set<IConnectionItemsFeature>(new Microsoft.AspNetCore.Connections.DefaultConnectionContext());

        await new OwnerCheck().InvokeAsync(context, _ => throw new InvalidOperationException("the call was served"));

        Assert.Contains("AuthorizationEnabled", context.Response.Headers[GrpcRefusal.MessageHeader].ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "403 403 403 200 200")]
    [InlineData(true, "200 200 200 200 200")]
    public async Task Other_account_reaches_only_probes_and_metrics_until_the_login_is_switched_off(bool isOff, string expected)
    {
        // Only root can start a client under another account. Without that, the test shows that the owner is served.
        var account = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? "nobody" : null;
        await RunAsync(isOff ? new() { AuthorizationEnabled = false } : new(), async server =>
        {
            var (api, http) = (server.Server.GrpcAddress, server.Server.HttpAddress);
            string[] urls =
            [
                $"{api}/v1/vector/collections", $"{http}/webui/collections.json", $"{http}/webui/", $"{http}/healthz", $"{http}/metrics",
            ];
            Assert.Equal("200 200 200 200 200", await StatusesAsync(urls, account: null));
            if (account is not null)
            {
                Assert.Equal(expected, await StatusesAsync(urls, account));
            }
        });
    }

    private static async Task<string> StatusesAsync(string[] urls, string? account)
    {
        var start = new ProcessStartInfo("curl", ["-qs", "--noproxy", "*", "-w", "%{stderr}%{http_code} ", .. urls])
        {
            UserName = account,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var curl = Process.Start(start)!;
        var outputs = await Task.WhenAll(curl.StandardOutput.ReadToEndAsync(), curl.StandardError.ReadToEndAsync());
        return outputs[1].Trim();
    }

    private async Task RunAsync(SecurityOptions security, Func<RestServer, Task>? use = null)
    {
        var server = new RestServer();
        var options = TestHost.In(Path.Combine(_folder.Path, "data")) with { Security = security };
        await server.StartAsync(options, ServerHooks.None with { ExportsTelemetry = true });
        await using (server)
        {
            await (use?.Invoke(server) ?? Task.CompletedTask);
        }
    }
}
