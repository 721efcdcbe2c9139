using System.Net;
using System.Net.Http.Headers;
using System.Text;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>A server where everybody has to log in.</summary>
public sealed class LoginTests
{
    private const string Password = "only the tests know";
    private static readonly string[] s_settings = ["--common.security.authorizationEnabled", "true",
        "--common.security.defaultRootPassword", Password];

    [Fact]
    public async Task The_Node_SDK_logs_in_and_manages_users_and_roles()
    {
        Tools.RequireNodeSdk();
        using var folder = new DataFolder();
        await using (var server = await ServerProcess.HostAsync(folder.Data, s_settings))
        {
            var (code, output) = await Tools.RunAsync(
                TimeSpan.FromMinutes(2), "node", ["--test-reporter=tap", "users.mjs"], Path.Combine(Tools.Root, "tests/EndToEnd/node"),
                ("MINIMILVUS_ADDRESS", server.GrpcAddress), ("MINIMILVUS_ROOT", Password));
            Assert.True(code == 0, $"{output}\n-- server --\n{server.Log()}");
            foreach (var secret in new[] { Password, "ann reads", "the second" })
            {
                Assert.DoesNotContain(secret, server.Log(), StringComparison.Ordinal);
                Assert.DoesNotContain(Convert.ToBase64String(Encoding.UTF8.GetBytes(secret)), server.Log(), StringComparison.Ordinal);
            }

            Assert.Equal(0, await server.StopAsync());
        }

        // Users outlive the process; the default password no longer counts.
        await using var again = await ServerProcess.HostAsync(folder.Data, ["--common.security.authorizationEnabled", "true"]);
        Assert.Equal(HttpStatusCode.OK, await PageAsync(again, $"root:{Password}"));
        Assert.Equal(HttpStatusCode.Unauthorized, await PageAsync(again, "root:Milvus"));
    }

    [Fact]
    public async Task The_page_is_for_administrators_and_health_for_everybody()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data, s_settings);
        Assert.Equal(HttpStatusCode.Unauthorized, await PageAsync(server, null));
        Assert.Equal(HttpStatusCode.Unauthorized, await PageAsync(server, "root:a guess"));
        Assert.Equal(HttpStatusCode.Unauthorized, await PageAsync(server, null, "webui/events"));
        Assert.Equal(HttpStatusCode.OK, await PageAsync(server, $"root:{Password}"));
        Assert.Equal(HttpStatusCode.OK, await PageAsync(server, null, "healthz"));
    }

    [Fact]
    public async Task Restore_takes_user_password_and_authority_from_the_environment()
    {
        using var files = new CertificateFolder();
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data, [.. s_settings,
            "--common.security.tlsMode", "1", "--tls.serverPemPath", files.Server, "--tls.serverKeyPath", files.ServerKey]);
        using var channel = TlsChannel.Open(server.GrpcAddress, files.Authority);
        using var client = new MilvusClient(channel, "root", Password);
        var rows = await client.CreateCollectionAsync(
            "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        await rows.InsertAsync([FieldData.Create("id", new long[] { 1, 2 }), FieldData.CreateFloatVector("vector", new float[4], 2)]);
        var (backup, login) = (Path.Combine(folder.Path, "backup"), Path.Combine(folder.Path, "login"));
        var (code, output) = await Verbs.RunAsync("backup", "rows", "--to", backup, "--data", folder.Data);
        Assert.True(code == 0, output);

        await File.WriteAllTextAsync(login, $"root:{Password}\n");
        string[] restore = ["restore", "--from", backup, "--collection", "again", "--grpc-port", server.GrpcAddress.Split(':')[1],
            "--common.security.tlsMode", "1"]; // The server of these settings.
        (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(60), ServerProcess.Runner, [ServerProcess.Executable, .. restore], null,
            ("MILVUS_TOKEN_FILE", login), ("SSL_CERT_FILE", files.Authority));
        Assert.True(code == 0, output);
        Assert.Contains("restored 2 rows into collection 'again'", output, StringComparison.Ordinal);
        Assert.DoesNotContain(Password, output, StringComparison.Ordinal);
    }

    private static async Task<HttpStatusCode> PageAsync(ServerProcess server, string? login, string path = "webui/")
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server.HttpAddress}/{path}");
        request.Headers.Authorization = login is null
            ? null
            : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.StatusCode;
    }
}
