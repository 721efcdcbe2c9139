using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>TLS on the API's port, and what is refused there.</summary>
public sealed class TlsTests(TlsServer shared) : IClassFixture<TlsServer>, IDisposable
{
    private static readonly TimeSpan s_bound = TimeSpan.FromSeconds(30);
    private readonly CertificateFolder _files = new();
    private readonly DataFolder _folder = new();

    public void Dispose()
    {
        _files.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task The_Node_SDK_connects_with_our_authority()
    {
        Tools.RequireNodeSdk();
        var server = shared.Process;
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(2), "node", ["--test-reporter=tap", "secure.mjs"], Path.Combine(Tools.Root, "tests/EndToEnd/node"),
            ("MINIMILVUS_ADDRESS", server.GrpcAddress), ("MINIMILVUS_CA", shared.Files.Authority));
        Assert.True(code == 0, $"{output}\n-- server --\n{server.Log()}");
    }

    [Fact]
    public async Task A_client_without_TLS_is_refused_with_one_line_in_the_log_and_the_server_goes_on()
    {
        var server = shared.Process;
        using (var plain = server.Connect())
        {
            await Assert.ThrowsAsync<RpcException>(() => plain.GetVersionAsync());
        }

        await EventuallyAsync(
            () => Task.FromResult(server.LogLines.Count(
                l => l.Contains("rejected a plaintext connection from 127.0.0.1", StringComparison.Ordinal))), lines => lines == 1);
        await AskAsync(server, shared.Files);
    }

    [Fact]
    public async Task A_renewed_certificate_is_shown_without_a_restart_and_one_that_is_no_good_is_not()
    {
        var (server, files) = (shared.Process, shared.Files);
        var first = await ShownAsync(server);
        files.SignServer(DateTimeOffset.UtcNow.AddDays(2));
        var second = await EventuallyAsync(() => ShownAsync(server), shown => shown != first);
        File.WriteAllText(files.Server, File.ReadAllText(files.Authority)); // Which is of another key.
        await EventuallyAsync(
            async () => (await ShownAsync(server), server.LogLines.Count(
                            l => l.Contains("the old certificate stays in use", StringComparison.Ordinal))),
                s =>
                s.Item2 == 1);
        Assert.Equal(second, await ShownAsync(server));
        await AskAsync(server, files);
    }

    [Fact]
    public async Task In_mode_2_a_client_has_to_show_a_certificate_of_the_authority()
    {
        using var strangers = new CertificateFolder();
        await using var server = await ServerProcess.HostAsync(_folder.Data, TlsServer.Settings(_files, 2));
        await Assert.ThrowsAsync<RpcException>(() => AskAsync(server, _files));
        await Assert.ThrowsAsync<RpcException>(() => AskAsync(server, _files, Own(strangers)));
        await AskAsync(server, _files, Own(_files));

        static X509Certificate2 Own(CertificateFolder files)
        {
            using var pem = X509Certificate2.CreateFromPemFile(files.Client, files.ClientKey);
            return X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null);
        }
    }

    [Fact]
    public async Task In_mode_2_restore_shows_its_certificate()
    {
        var (backup, ledger) = (Path.Combine(_folder.Path, "backup"), new Ledger("kept"));
        await using (var plain = await ServerProcess.HostAsync(_folder.Data))
        {
            using var client = plain.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await plain.StopAsync();
        }

        var (code, text) = await Verbs.RunAsync("backup", "kept", "--to", backup, "--data", _folder.Data);
        Assert.True(code == 0, text);
        await using var server = await ServerProcess.HostAsync(_folder.Data, TlsServer.Settings(_files, 2));
        string[] restore = [ServerProcess.Executable, "restore", "--from", backup, "--to", $"https://{server.GrpcAddress}",
            "--collection", "copy"];
        (code, text) = await RunAsync(restore);
        Assert.True(code == 3, text);
        (code, text) = await RunAsync([.. restore, "--client-cert", _files.Client]);
        Assert.True(code == 2 && text.Contains("and its key there or in --client-key", StringComparison.Ordinal), text);
        (code, text) = await RunAsync([.. restore, "--client-cert", _files.Client, "--client-key", _files.ClientKey]);
        Assert.True(code == 0, text);

        Task<(int Code, string Output)> RunAsync(string[] arguments) =>
            Tools.RunAsync(s_bound, ServerProcess.Runner, arguments, null, ("SSL_CERT_FILE", _files.Authority));
    }

    [Theory]
    [InlineData("expired", "expected a certificate that is valid now")]
    [InlineData("another key", "expected a certificate in '")]
    [InlineData("missing", "expected a PEM file")]
    public async Task A_certificate_that_is_no_good_stops_the_start_in_one_line(string what, string reason)
    {
        switch (what)
        {
            case "expired":
                _files.SignServer(DateTimeOffset.UtcNow.AddHours(-1));
                break;
            case "another key":
                File.Copy(_files.ClientKey, _files.ServerKey, overwrite: true);
                break;
            default:
                File.Delete(_files.Server);
                break;
        }

        var command = ServerProcess.Command(_folder.Data, TlsServer.Settings(_files, 1));
        var (code, output) = await Tools.RunAsync(s_bound, command[0], command[1..]);
        Assert.Equal(2, code);
        Assert.Contains(reason, Assert.Single(output.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
    }

    private static async Task AskAsync(ServerProcess server, CertificateFolder files, X509Certificate2? own = null)
    {
        using var channel = TlsChannel.Open(server.GrpcAddress, files.Authority, own);
        using var client = new MilvusClient(channel, new MilvusClientOptions { Retry = MilvusRetryPolicy.None });
        Assert.Equal("v2.6.4", await client.GetVersionAsync());
    }

    /// <summary>The serial number of the certificate that a new connection gets.</summary>
    private async Task<string> ShownAsync(ServerProcess server)
    {
        var (host, port) = (server.GrpcAddress.Split(':')[0], int.Parse(server.GrpcAddress.Split(':')[1]));
        using var socket = new System.Net.Sockets.TcpClient();
        await socket.ConnectAsync(host, port);
        await using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "localhost", EnabledSslProtocols = SslProtocols.None, ApplicationProtocols = [SslApplicationProtocol.Http2],
                CertificateChainPolicy = TlsChannel.Trusting(shared.Files.Authority),
        });
        return tls.RemoteCertificate!.GetSerialNumberString();
    }

    private static async Task<T> EventuallyAsync<T>(Func<Task<T>> look, Func<T, bool> isThere)
    {
        for (var tries = 0; ; tries++)
        {
            var found = await look();
            if (isThere(found))
            {
                return found;
            }

            Assert.True(tries < 200, $"still {found}");
            await Task.Delay(100);
        }
    }
}

/// <summary>A channel that trusts an authority of the test's own.</summary>
internal static class TlsChannel
{
    public static X509ChainPolicy Trusting(string authority)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(authority);
        return policy;
    }

    public static GrpcChannel Open(string address, string authority, X509Certificate2? own = null)
    {
        var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = Trusting(authority);
        handler.SslOptions.ClientCertificates = own is null ? null : [own];
        return GrpcChannel.ForAddress($"https://{address}", new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });
    }
}
