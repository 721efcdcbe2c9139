using System.ClientModel;
using System.ClientModel.Primitives;
using System.Text.RegularExpressions;
using Microsoft.Extensions.AI;
using OpenAI;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>Creates clients for OpenAI-compatible endpoints, with the same keys, timeouts and retries for embeddings and chat.</summary>
/// <param name="environment">Looks up an environment variable.</param>
/// <param name="warn">Shows a warning to the user.</param>
internal sealed partial class ModelEndpoints(Func<string, string?> environment, Action<string> warn, TimeProvider time) : IDisposable
{
    /// <summary>The timeout of one attempt. Waits between attempts do not count.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(100);

    private const int OllamaPort = 11434;

    private readonly List<HttpClient> _clients = [];
    private readonly HashSet<string> _warned = [];

    /// <summary>Ollama needs no key, so its bare address does not get the one that was set for an embeddings endpoint.</summary>
    /// <param name="timeout">The longest wait for the start of a reply.</param>
    public IChatClient CreateChatClient(Uri address, string model, TimeSpan timeout)
    {
        var options = new OpenAIClientOptions { NetworkTimeout = timeout, RetryPolicy = new BoundedRetryPolicy(address, warn, time) };
        return Connect(address, options, sendsKey: ApiOf(address) == address).GetChatClient(model).AsIChatClient();
    }

    public IEmbeddingGenerator<string, Embedding<float>> CreateEmbeddingGenerator(Uri address, string model, int batchSize, bool retries)
    {
        var policy = retries ? new BoundedRetryPolicy(address, warn, time, outlastsQuota: true) : new ClientRetryPolicy(maxRetries: 0);
        var options = new OpenAIClientOptions { NetworkTimeout = RequestTimeout, RetryPolicy = policy };
        options.AddPolicy(new EmbeddingOrderPolicy(), PipelinePosition.PerCall);
        var client = Connect(address, options, sendsKey: true).GetEmbeddingClient(model);
        return new RemoteEmbeddingGenerator(client.AsIEmbeddingGenerator(), address, batchSize, retries);
    }

    /// <summary>Ollama serves the OpenAI API under /v1.</summary>
    public static Uri ApiOf(Uri address) =>
        address is { AbsolutePath: "/", Port: OllamaPort } ? new UriBuilder(address) { Path = "/v1" }.Uri : address;

    public static string Describe(Exception error, TimeSpan timeout) => EndpointError.Describe(error, timeout, ApiKey.OwnVariable);

    /// <summary>Servers reject an input above their token limit with various statuses; llama.cpp uses 500.</summary>
    public static bool SaysTooLong(PipelineResponse? response) =>
        response is { Status: 400 or 413 or 422 or 500 } && TooLong().IsMatch(response.BufferContent().ToString());

    public void Dispose() => _clients.ForEach(client => client.Dispose());

    private OpenAIClient Connect(Uri address, OpenAIClientOptions options, bool sendsKey)
    {
        var key = sendsKey ? ApiKey.For(address, environment) : new ApiKey(null, null);
        if (key.Warning is { } warning && _warned.Add(warning))
        {
            warn(warning);
        }
        // HTTP_PROXY or a redirect would otherwise carry passages to a host that was not named. Without draining, a stream that is left
        // early is closed at once.
        var handler = new SocketsHttpHandler { UseProxy = !address.IsLoopback, AllowAutoRedirect = false, MaxResponseDrainSize = 0 };
        _clients.Add(new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan });
        options.Endpoint = ApiOf(address);
        options.Transport = new Transport(_clients[^1], hasKey: key.Value is not null);
        return new OpenAIClient(new ApiKeyCredential(key.Value ?? "none"), options);
    }

    [GeneratedRegex("too (large|long)|context (length|size)|(less|more|longer) than .{0,20}tokens|token limit", RegexOptions.IgnoreCase)]
    private static partial Regex TooLong();

    /// <summary>The OpenAI client requires a key, so this removes the placeholder when there is none.</summary>
    private sealed class Transport(HttpClient http, bool hasKey) : HttpClientPipelineTransport(http)
    {
        protected override void OnSendingRequest(PipelineMessage message, HttpRequestMessage httpRequest)
        {
            if (!hasKey)
            {
                httpRequest.Headers.Remove("Authorization");
            }
        }
    }
}
