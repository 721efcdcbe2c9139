using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Engine.Lifecycle;

namespace MiniMilvus.Host.Tests;

/// <summary>A server in this process, spoken to over HTTP/1.1 and over gRPC, on one port.</summary>
public sealed class RestServer : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private GrpcChannel _channel = null!;

    /// <summary>Its data folder.</summary>
    public string Folder => _folder.Path;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    internal MiniMilvusServer Server { get; private set; } = null!;

    internal MilvusService.MilvusServiceClient Grpc { get; private set; } = null!;

    internal global::Grpc.Core.CallInvoker Invoker => _channel.CreateCallInvoker();

    public async ValueTask InitializeAsync() => await StartAsync(TestHost.In(_folder.Path), ServerHooks.None);

    internal async Task StartAsync(HostOptions options, ServerHooks hooks)
    {
        Server = await MiniMilvusServer.StartAsync(options, hooks, default);
        Http.BaseAddress = new Uri($"http://{Server.GrpcAddress}");
        _channel = GrpcChannel.ForAddress($"http://{Server.GrpcAddress}");
        Grpc = new MilvusService.MilvusServiceClient(_channel);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        _channel.Dispose();
        await Server.DisposeAsync();
        _folder.Delete();
    }

    /// <summary>A request as Milvus's documentation has them, and its whole answer.</summary>
    public async Task<JsonElement> AskAsync(string route, string json, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/v2/vectordb/{route}");
        request.Content = new StringContent(json, Encoding.UTF8, new MediaTypeHeaderValue("application/json"));
        foreach (var (name, value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using var response = await Http.SendAsync(request);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    /// <summary>The data of an answer that is a success.</summary>
    public async Task<JsonElement> GetAsync(string route, string json, params (string Name, string Value)[] headers)
    {
        var answer = await AskAsync(route, json, headers);
        return answer.GetProperty("code").GetInt32() == 0 ? answer.GetProperty("data") : throw new InvalidOperationException(
            $"{route}: {answer}");
    }

    /// <summary>As one line, for comparisons.</summary>
    public async Task<string> TextAsync(string route, string json, params (string Name, string Value)[] headers) =>
        (await GetAsync(route, json, headers)).GetRawText();
}
