using System.Buffers;
using System.Globalization;
using System.Net;
using System.Text;
using System.Xml.Linq;
using MathNet.Numerics.Distributions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Experiments;

/// <summary>
/// Serves a folder on loopback with as much of the S3 API as a server uses. Each request waits for a log-normal time, with p99 at twice the
/// median. It models neither bandwidth nor throttling nor errors.
/// </summary>
internal sealed class SimulatedBucket : IAsyncDisposable
{
    private const double Sigma = 0.3;

    /// <summary>Marks an ETag as that of a multipart upload, which clients do not take for the MD5 of the content.</summary>
    private const string ETagSuffix = "-1";

    private readonly string _accessKey = Guid.NewGuid().ToString("N");
    private readonly IObjectStore _objects;
    private readonly LogNormal _latencyFactor;
    private readonly WebApplication _app;

    private SimulatedBucket(IObjectStore objects, double medianMs, Random random)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, 0);
            kestrel.Limits.MaxRequestBodySize = null;
        });
        (_objects, _latencyFactor, _app) = (objects, new(0, Sigma, random), builder.Build());
        _app.Run(context => HandleAsync(context, medianMs));
    }

    public static async Task<SimulatedBucket> StartAsync(string folder, double medianMs, Random random, CancellationToken ct)
    {
        var bucket = new SimulatedBucket(await LocalObjectStore.OpenAsync(new RealDisk(folder), "objects", ct), medianMs, random);
        await bucket._app.StartAsync(ct);
        return bucket;
    }

    /// <summary>Makes a server use this bucket.</summary>
    public void AddTo(Dictionary<string, string> settings) =>
        (settings["Minio:Address"], settings["Minio:CloudProvider"], settings["Minio:AccessKeyId"], settings["Minio:SecretAccessKey"]) =
            (_app.Urls.Single(), "generic", _accessKey, "unused");

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private static string Quote(ObjectInfo found) => $"\"{found.ETag}{ETagSuffix}\"";

    private static Task WriteAsync(HttpResponse response, int status, XElement document)
    {
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, "application/xml", null);
        return response.WriteAsync(document.ToString(SaveOptions.DisableFormatting), Encoding.UTF8);
    }

    private static Task FailAsync(HttpResponse response, int status, string code) =>
        WriteAsync(response, status, new("Error", new XElement("Code", code)));

    private async Task HandleAsync(HttpContext context, double medianMs)
    {
        var (request, response) = (context.Request, context.Response);
        var key = request.Path.Value!.Split('/', 3) is [_, _, var rest] ? rest : "";
        try
        {
            await Task.Delay(TimeSpan.FromMilliseconds(medianMs * NextLatencyFactor()));
            await (request.Method switch
            {
                _ when !request.Headers.Authorization.ToString().Contains(_accessKey) => FailAsync(response, 403, "InvalidAccessKeyId"),
                "GET" when request.Query.ContainsKey("list-type") => ListAsync(request.Query, response),
                "GET" or "HEAD" when key.Length > 0 => GetAsync(key, request, response),
                "PUT" when key.Length > 0 => PutAsync(key, request, response),
                "DELETE" when key.Length > 0 => DeleteAsync(key, response),
                _ => FailAsync(response, 501, "NotImplemented"),
            });
        }
        catch (MiniMilvusException e)
        {
            await (e.Kind == ErrorKind.NotFound ? FailAsync(response, 404, "NoSuchKey")
                : e.Kind == ErrorKind.Conflict ? FailAsync(response, 412, "PreconditionFailed")
                : FailAsync(response, 500, "InternalError"));
        }
    }

    private double NextLatencyFactor()
    {
        lock (_latencyFactor)
        {
            return _latencyFactor.Sample();
        }
    }

    private async Task PutAsync(string key, HttpRequest request, HttpResponse response)
    {
        var content = new byte[request.ContentLength ?? 0];
        await request.Body.ReadExactlyAsync(content);
        var condition = request.Headers.IfNoneMatch.Count > 0 ? PutCondition.Absent
            : request.Headers.IfMatch is [{ } tag] ? new PutCondition.IfMatch(tag.Trim('"')[..^ETagSuffix.Length])
            : PutCondition.Always;
        response.Headers.ETag = Quote(await _objects.PutAsync(key, new ReadOnlySequence<byte>(content), condition, default));
    }

    private async Task GetAsync(string key, HttpRequest request, HttpResponse response)
    {
        var (range, found) = (request.GetTypedHeaders().Range?.Ranges.Single(), await _objects.HeadAsync(key, default));
        if (found is not { } info || range?.From >= info.Bytes)
        {
            await (found is null ? FailAsync(response, 404, "NoSuchKey") : FailAsync(response, 416, "InvalidRange"));
            return;
        }

        var (first, last) = (range?.From ?? 0, Math.Min(range?.To ?? long.MaxValue, info.Bytes - 1));
        var content = await _objects.GetRangeAsync(key, first, last + 1 - first, default);
        if (await _objects.HeadAsync(key, default) != found)
        {
            await GetAsync(key, request, response); // It was replaced meanwhile.
            return;
        }

        (response.StatusCode, response.Headers.ETag, response.ContentLength) = (range is null ? 200 : 206, Quote(info), content.Length);
        response.Headers.ContentRange = range is null ? null : FormattableString.Invariant($"bytes {first}-{last}/{info.Bytes}");
        await response.Body.WriteAsync(request.Method == "HEAD" ? default : content);
    }

    private async Task DeleteAsync(string key, HttpResponse response)
    {
        await _objects.DeleteAsync(key, default);
        response.StatusCode = 204;
    }

    private async Task ListAsync(IQueryCollection query, HttpResponse response)
    {
        var (limit, after) = (int.Parse($"{query["max-keys"]}", CultureInfo.InvariantCulture), (string?)query["continuation-token"]);
        var found = await _objects.ListAsync($"{query["prefix"]}", after ?? $"{query["start-after"]}", default)
            .Take(limit + 1).ToListAsync();
        await WriteAsync(response, 200, new(
            "ListBucketResult",
            new XElement("IsTruncated", found.Count > limit),
            found.Count > limit ? new XElement("NextContinuationToken", found[^2].Key) : null,
            found.Take(limit).Select(o => new XElement(
                "Contents", new XElement("Key", o.Key), new XElement("ETag", Quote(o)), new XElement("Size", o.Bytes)))));
    }

    /// <summary>The default lifetime would intercept Ctrl-C, which belongs to the run.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
