using System.Text;
using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>An in-process server that requires a login.</summary>
internal sealed class SecuredServer : IAsyncDisposable
{
    public const string Root = "root:Milvus";

    public static readonly Security.SecurityOptions Login = new() { AuthorizationEnabled = true, DefaultRootPassword = "Milvus" };

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private MiniMilvusServer _server = null!;

    public string Address => $"http://{_server.GrpcAddress}";

    public static async Task<SecuredServer> StartAsync()
    {
        var started = new SecuredServer();
        started._server = await MiniMilvusServer.StartAsync(TestHost.In(started._folder.Path) with
        {
            Security = Login,
        }, default);
        return started;
    }

    /// <summary>The body of the response, whatever its status.</summary>
    /// <param name="database">Sent in the DB-Name header.</param>
    public async Task<string> SendAsync(string login, string method, string path, object body, string database = "")
    {
        var json = JsonSerializer.SerializeToElement(body);
        var query = string.Join('&', json.EnumerateObject().Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value.ToString())}"));
        using var request = new HttpRequestMessage(new HttpMethod(method), Address + path + (method == "GET" ? $"?{query}" : ""));
        request.Content = method == "GET" ? null : new StringContent(json.GetRawText(), Encoding.UTF8, "application/json");
        request.Headers.Add("Authorization", $"Bearer {login}");
        request.Headers.Add("DB-Name", database);
        using var response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>The data of a successful REST call as root.</summary>
    public async Task<JsonElement> RootAsync(string route, object body, string database = "")
    {
        var answer = JsonElement.Parse(await SendAsync(Root, "POST", $"/v2/vectordb/{route}", body, database));
        Assert.True(answer.GetProperty("code").GetInt32() == 0, $"{route}: {answer}");
        return answer.GetProperty("data");
    }

    public async Task StageAsync(string path, string text)
    {
        var file = Path.Combine(_folder.Path, "import", path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(file, text);
    }

    /// <summary>Polls a REST route as root until its <c>state</c> is final.</summary>
    public async Task<JsonElement> FinishedAsync(string route, object body)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            var data = await RootAsync(route, body);
            if (data.GetProperty("state").GetString() is "Completed" or "Failed")
            {
                return data;
            }

            await Task.Delay(20, limit.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _server.DisposeAsync();
        _folder.Delete();
    }
}
