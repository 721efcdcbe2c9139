using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>A loopback HTTP proxy in front of one S3 server. It delays and records requests, and does not limit bandwidth.</summary>
internal sealed class LatencyProxy : IAsyncDisposable
{
    public static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(50);
    private readonly HttpMessageInvoker _client = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });
    private readonly ConcurrentQueue<BucketRequest> _completed = new();
    private readonly WebApplication _app;
    private readonly string _upstream;

    public LatencyProxy(Uri upstream)
    {
        _upstream = upstream.GetLeftPart(UriPartial.Authority);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, 0);
            kestrel.Limits.MaxRequestBodySize = null;
        });
        _app = builder.Build();
        _app.Run(ForwardAsync);
        // The web host intercepts Ctrl+C and SIGTERM, which must still end the benchmark.
        _app.Lifetime.ApplicationStopping.Register(() => Environment.Exit(1));
    }

    public string Address => _app.Urls.Single();

    public bool AddsLatency { get; set; }

    public Task StartAsync() => _app.StartAsync();

    /// <summary>The reads of segment and delete files that started after a stopwatch timestamp and are complete.</summary>
    public List<BucketRequest> ReadsSince(long start) => [.. _completed.Where(request => request.Start >= start && request.ReadsData)];

    public int PutsSince(long start) => _completed.Count(request => request.Start >= start && request.Method == "PUT");

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _client.Dispose();
    }

    private async Task ForwardAsync(HttpContext context)
    {
        var (start, ct, bytes) = (Stopwatch.GetTimestamp(), context.RequestAborted, 0L);
        await Task.Delay(AddsLatency ? Latency : TimeSpan.Zero, ct);
        using var request = Copy(context.Request, context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
        using var response = await _client.SendAsync(request, ct);
        context.Response.StatusCode = (int)response.StatusCode;
        foreach (var (name, values) in response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated))
        {
            context.Response.Headers[name] = values.ToString();
        }

        context.Response.Headers.Remove("Transfer-Encoding");
        using var buffer = MemoryPool<byte>.Shared.Rent(256 << 10);
        var body = await response.Content.ReadAsStreamAsync(ct);
        int read;
        try
        {
            while ((read = await body.ReadAsync(buffer.Memory, ct)) > 0 && (bytes += read) != context.Response.ContentLength)
            {
                await context.Response.Body.WriteAsync(buffer.Memory[..read], ct);
            }
        }
        finally
        {
            // Recorded before the last bytes are sent, so that a dependent request cannot appear to overlap this one.
            _completed.Enqueue(new BucketRequest(context.Request.Method, context.Request.Path, start, Stopwatch.GetTimestamp(), bytes));
        }

        if (read > 0)
        {
            await context.Response.Body.WriteAsync(buffer.Memory[..read], ct);
        }
    }

    /// <summary>Keeps the Host header and the exact target, because the signature covers both.</summary>
    private HttpRequestMessage Copy(HttpRequest from, string target)
    {
        var uri = new Uri($"{_upstream}/{target[1..]}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        var request = new HttpRequestMessage(HttpMethod.Parse(from.Method), uri)
        {
            Content = from.ContentLength is null ? null : new StreamContent(from.Body),
        };
        foreach (var (name, values) in from.Headers)
        {
            if (!request.Headers.TryAddWithoutValidation(name, values.ToString()))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, values.ToString());
            }
        }

        return request;
    }
}
