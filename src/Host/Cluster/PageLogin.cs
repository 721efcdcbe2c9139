using System.Net;
using System.Net.Sockets;
using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Cluster;

/// <summary>
/// Requires an administrator's login for the supervisor's page. The supervisor has no catalog, so it shows the credentials to the
/// <c>/webui/</c> of a running node and repeats that node's decision.
/// </summary>
internal sealed class PageLogin(Supervisor supervisor, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var credentials = context.Request.Headers.Authorization.ToString();
        var status = credentials.Length == 0 ? HttpStatusCode.Unauthorized : await CheckAsync(credentials);
        if (status == HttpStatusCode.OK)
        {
            await next(context);
            return;
        }

        context.Response.StatusCode = (int)status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.Headers.WWWAuthenticate = Login.ChallengeFor(context.Request);
        var reason = status == HttpStatusCode.Unauthorized ? "expected an administrator's login" : "no running node can check the login";
        await context.Response.WriteAsync(reason + "\n", context.RequestAborted);
    }

    public void Dispose() => _http.Dispose();

    private async Task<HttpStatusCode> CheckAsync(string credentials)
    {
        // Log stores do not load the users. Another program may have taken the port of a node that is not running.
        foreach (var node in supervisor.Running.Where(n => n.Stage is not (Stage.Storage or Stage.LogStores)).Reverse())
        {
            using var request = new HttpRequestMessage(HttpMethod.Head, new Uri(node.Health, "/webui/"));
            request.Headers.TryAddWithoutValidation("Authorization", credentials);
            using var deadline = new CancellationTokenSource(s_timeout, time);
            try
            {
                using var response = await _http.SendAsync(request, deadline.Token);
                if (response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Unauthorized)
                {
                    return response.StatusCode;
                }
            }
            catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
            {
                // The next node may answer.
            }
        }

        return HttpStatusCode.ServiceUnavailable;
    }
}
