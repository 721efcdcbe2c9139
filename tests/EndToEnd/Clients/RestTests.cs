using System.Net;
using System.Net.Http.Headers;
using System.Text.RegularExpressions;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>The REST API of a real process: with curl, with TLS, and where users log in.</summary>
public sealed partial class RestTests
{
    private const string Password = "only the tests know";

    [Fact]
    public async Task The_curl_example_of_the_documentation_answers_as_it_says()
    {
        Tools.Require("curl");
        var page = await File.ReadAllTextAsync(Path.Combine(Tools.Root, "docs/rest.md"));
        var example = Example().Match(page);
        Assert.True(example.Success, "docs/rest.md: expected a block of commands and one of their answers");
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data);
        var commands = example.Groups[1].Value.Replace("127.0.0.1:19530", server.GrpcAddress, StringComparison.Ordinal);
        var (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(30), "sh", ["-ec", commands]);
        Assert.Equal((0, example.Groups[2].Value), (code, Regex.Replace(output, "[0-9]{18,}", "…")));
        Assert.Empty(server.Complaints());
    }

    [Fact]
    public async Task With_TLS_and_users_both_versions_of_HTTP_are_answered_after_a_login()
    {
        using var files = new CertificateFolder();
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data, [.. TlsServer.Settings(files, 1),
            "--common.security.authorizationEnabled", "true", "--common.security.defaultRootPassword", Password]);
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = TlsChannel.Trusting(files.Authority);
        using var http = new HttpClient(handler) { BaseAddress = new Uri($"https://{server.GrpcAddress}") };
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            Assert.Equal((HttpStatusCode.Unauthorized, """{"code":1800,"message":"missing authorization in header: expected a user and """
                + """a password"}"""), await AskAsync("users/list", "{}", null));
            Assert.Equal((HttpStatusCode.OK, """{"code":0,"data":["root"]}"""), await AskAsync("users/list", "{}", $"root:{Password}"));

            async Task<(HttpStatusCode Status, string Answer)> AskAsync(string route, string json, string? login) =>
                await PostAsync(http, version, route, json, login);
        }

        await DoAsync("users/create", """{"userName": "ann", "password": "ann reads"}""");
        await DoAsync("roles/create", """{"roleName": "reader"}""");
        await DoAsync("roles/grant_privilege_v2", """
            {"roleName": "reader", "privilege": "Search", "collectionName": "shelf", "dbName": "default"}
            """);
        await DoAsync("users/grant_role", """{"userName": "ann", "roleName": "reader"}""");
        await DoAsync("collections/create", """{"collectionName": "shelf", "dimension": 2}""");
        const string login = "ann:ann reads";
        var found = await PostAsync(
            http, HttpVersion.Version11, "entities/search", """{"collectionName": "shelf", "data": [[1, 1]]}""", login);
        Assert.Equal((HttpStatusCode.OK, """{"code":0,"data":[],"cost":0,"topks":[0]}"""), found);
        var (status, reason) = await PostAsync(http, HttpVersion.Version11, "collections/drop", """{"collectionName": "shelf"}""", login);
        Assert.Equal(HttpStatusCode.Forbidden, status);
        Assert.Contains("DropCollection: permission deny to ann", reason, StringComparison.Ordinal);

        using (var first = await http.GetAsync(new Uri("/v1/vector/collections", UriKind.Relative)))
        {
            Assert.Equal(HttpStatusCode.Unauthorized, first.StatusCode);
        }

        using (var plain = new HttpClient())
        {
            using var refused = await plain.GetAsync(new Uri($"http://{server.GrpcAddress}/"));
            Assert.Equal((HttpStatusCode.BadRequest, "this port requires TLS: use https\n"),
                (refused.StatusCode, await refused.Content.ReadAsStringAsync()));
        }

        // gRPC is there as before.
        using var channel = TlsChannel.Open(server.GrpcAddress, files.Authority);
        using var client = new MilvusClient(channel, "root", Password);
        Assert.Equal("v2.6.4", await client.GetVersionAsync());

        async Task DoAsync(string route, string json) => Assert.Equal(
            (HttpStatusCode.OK, """{"code":0,"data":{}}"""), await PostAsync(http, HttpVersion.Version20, route, json, $"root:{Password}"));
    }

    private static async Task<(HttpStatusCode Status, string Answer)> PostAsync(
        HttpClient http, Version version, string route, string json, string? login)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/v2/vectordb/{route}")
        {
            Version = version,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent(json, new MediaTypeHeaderValue("application/json")),
        };
        request.Headers.Authorization = login is null ? null : new AuthenticationHeaderValue("Bearer", login);
        using var response = await http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    [GeneratedRegex(@"```sh\n(post\(\).*?)```\n\n```json\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();
}
