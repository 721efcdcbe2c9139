using System.Diagnostics.Metrics;

namespace MiniMilvus.Proxy.Access;

/// <summary>Counts failed logins and denied requests. Each kind is logged at most once in ten seconds.</summary>
internal sealed class AccessFailures
{
    private readonly RetryLogger _logger;
    private long _logins, _denials;

    public AccessFailures(Meter meter, ILogger logger, TimeProvider time)
    {
        // Observable counters start at zero, so that the first failure shows as an increase.
        meter.CreateObservableCounter("minimilvus_proxy_failed_logins", () => _logins, "", "Requests with wrong or missing credentials");
        meter.CreateObservableCounter("minimilvus_proxy_denied_requests", () => _denials, "", "Requests of a user who lacks the privilege");
        _logger = new(logger, time);
    }

    /// <param name="user">Null unless such a user exists, because any other name may be a password in the wrong field.</param>
    public void LoginFailed(string? user, string sender)
    {
        Interlocked.Increment(ref _logins);
        Log.LoginFailed(_logger, user is null ? "no known user" : $"user {user}", sender);
    }

    public void Denied(string user, string request)
    {
        Interlocked.Increment(ref _denials);
        Log.Denied(_logger, request, user);
    }
}
