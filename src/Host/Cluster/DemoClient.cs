using System.Net;
using System.Text;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Host.Cluster;

/// <summary>A REST client that runs one operation at a time, retries it on the next proxy, and records how long it had to wait.</summary>
/// <param name="login"><c>user:password</c>, or null without authorization.</param>
internal sealed class DemoClient(HttpClient http, IReadOnlyList<string> proxies, string? login, TimeProvider time)
{
    private static readonly TimeSpan s_retryDelay = TimeSpan.FromMilliseconds(100);
    private readonly Lock _lock = new();

    /// <summary>Only the waits that no later one exceeds, so the first that ends after a given time is the longest since then.</summary>
    private readonly List<(DateTimeOffset End, double Seconds)> _waits = [];
    private long? _began;
    private volatile int _proxy;
    private volatile string? _error;

    private double WaitingSeconds => _began is { } began ? time.GetElapsedTime(began).TotalSeconds : 0;

    public DemoClientView View(DateTimeOffset since)
    {
        lock (_lock)
        {
            var waiting = WaitingSeconds;
            return new(proxies[_proxy], waiting, Math.Max(waiting, _waits.Find(w => w.End >= since).Seconds), _error);
        }
    }

    /// <param name="timeout">The time limit of each attempt.</param>
    public async Task RetryAsync(Func<CancellationToken, Task> attempt, TimeSpan timeout, CancellationToken ct)
    {
        lock (_lock)
        {
            _began = time.GetTimestamp();
        }

        try
        {
            while ((_error = await TryAsync(attempt, timeout, ct)) is not null)
            {
                await Task.Delay(s_retryDelay, time, ct);
                _proxy = (_proxy + 1) % proxies.Count;
            }
        }
        finally
        {
            lock (_lock)
            {
                var seconds = WaitingSeconds;
                _waits.RemoveAll(w => w.Seconds <= seconds);
                _waits.Add((time.GetUtcNow(), seconds));
                _began = null;
            }
        }
    }

    /// <summary>Errors: Invalid if the login is rejected, which is not retried.</summary>
    public async Task<JsonElement> PostAsync(string route, string json, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{proxies[_proxy]}/v2/vectordb/{route}");
        request.Content = new StringContent(json);
        request.Headers.Authorization = login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using var response = await http.SendAsync(request, ct);
        if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            throw MiniMilvusException.Invalid("access denied; set MILVUS_TOKEN to an administrator's user:password");
        }

        var reply = JsonElement.Parse(await response.Content.ReadAsStringAsync(ct));
        return reply.GetProperty("code").GetInt32() == 0
            ? reply.GetProperty("data")
            : throw new HttpRequestException(reply.GetProperty("message").GetString());
    }

    /// <returns>The error, or null on success.</returns>
    private async Task<string?> TryAsync(Func<CancellationToken, Task> attempt, TimeSpan timeout, CancellationToken ct)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            await attempt(either.Token);
            return null;
        }
        catch (Exception e) when (e is not MiniMilvusException)
        {
            ct.ThrowIfCancellationRequested();
            return deadline.IsCancellationRequested ? $"no answer within {timeout.TotalSeconds:0} s" : e.GetBaseException().Message;
        }
    }
}
