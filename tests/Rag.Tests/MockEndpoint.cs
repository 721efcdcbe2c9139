using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace MiniMilvus.Rag.Tests;

/// <summary>An HTTP server on the loopback address that records requests and sends queued replies.</summary>
internal sealed class MockEndpoint : IAsyncDisposable
{
    private readonly ConcurrentQueue<(int Status, string Body, string? RetryAfter)> _replies = new();
    private readonly WebApplication _server;

    public MockEndpoint()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(HandleAsync);
    }

    public Uri Address => new(_server.Urls.Single() + "/v1/");

    public ConcurrentQueue<(string Target, string? Authorization, JsonElement Body)> Requests { get; } = new();

    /// <summary>Embeds each text of a request for which no reply is queued.</summary>
    public Func<string, float[]>? Model { get; set; }

    /// <summary>The Location header of every reply.</summary>
    public Uri? Location { get; set; }

    public Task StartAsync() => _server.StartAsync();

    /// <param name="body">A string is sent as it is, anything else as JSON.</param>
    public void Reply(int status, object body, string? retryAfter = null) =>
        _replies.Enqueue((status, body as string ?? JsonSerializer.Serialize(body), retryAfter));

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task HandleAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var body = await JsonSerializer.DeserializeAsync<JsonElement>(request.Body);
        Requests.Enqueue((request.Path + request.QueryString, request.Headers.Authorization, body));
        if (_replies.IsEmpty && Model is { } model)
        {
            var texts = body.GetProperty("input").EnumerateArray();
            Reply(200, new { data = texts.Select((text, index) => new { index, embedding = model(text.GetString()!) }) });
        }
        var reply = _replies.TryDequeue(out var next) ? next : (Status: 404, Body: "unexpected request", RetryAfter: null);
        (response.StatusCode, response.ContentType, response.Headers.RetryAfter) =
            (reply.Status, reply.Body.StartsWith("data:", StringComparison.Ordinal) ? "text/event-stream" : "application/json",
                reply.RetryAfter);
        response.Headers.Location = Location?.AbsoluteUri;
        await response.WriteAsync(reply.Body);
    }
}
