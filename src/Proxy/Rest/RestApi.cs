using System.Globalization;
using System.Text.Json;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Rest.Routes;

namespace MiniMilvus.Proxy.Rest;

/// <summary>
/// Milvus's RESTful API v2: a POST with a JSON object to <c>/v2/vectordb/…</c>. Each request becomes the messages of gRPC calls and goes
/// to the service that answers those, so rules, limits, metrics and errors are the same. Version 1 is answered by way of version 2.
/// </summary>
/// <param name="access">Null when nobody has to log in.</param>
/// <param name="room">Requests and responses reserve their memory there.</param>
/// <param name="requestBytesMax">A request's body at most.</param>
public sealed class RestApi(
    MilvusGrpcService service, AccessInterceptor? access, MessageRoom room, int requestBytesMax, TimeProvider time, ILogger<RestApi> logger)
{
    /// <summary>Where it begins.</summary>
    public const string Path = "/v2/vectordb";

    /// <summary>Where version 1 begins.</summary>
    public const string FirstVersionPath = "/v1/vector";

    private const string TimeoutHeader = "Request-Timeout";
    private static readonly string[] s_readVerbs =
        ["search", "hybrid_search", "advanced_search", "query", "get", "list", "describe", "has", "run_analyzer", "subscribe"];
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    /// <summary>A day: a timer has a largest time.</summary>
    private const int TimeoutSecondsMax = 86400;

    /// <summary>An answer that says why there is none.</summary>
    public static Task RefuseAsync(HttpContext http, int httpStatus, string reason) => RestAnswer.RefuseAsync(
        http, httpStatus, httpStatus == StatusCodes.Status401Unauthorized ? RestException.NotAuthenticated : httpStatus, reason);

    /// <summary>The time that the client allows for a request.</summary>
    public static TimeSpan TimeoutOf(HttpRequest request) =>
        double.TryParse(request.Headers[TimeoutHeader], NumberStyles.Float, CultureInfo.InvariantCulture, out var asked) && asked > 0
            ? TimeSpan.FromSeconds(Math.Min(asked, TimeoutSecondsMax))
            : s_timeout;

    /// <summary>Leaves a request that has waited elsewhere only the rest of its time.</summary>
    public static void SetTimeout(HttpRequest request, TimeSpan remaining) =>
        request.Headers[TimeoutHeader] = remaining.TotalSeconds.ToString(CultureInfo.InvariantCulture);

    /// <summary>Answers one request.</summary>
    public async Task InvokeAsync(HttpContext http)
    {
        var isV1 = http.Request.Path.StartsWithSegments(FirstVersionPath);
        var (path, routes, success) = isV1
            ? (FirstVersionPath, V1Routes.All, StatusCodes.Status200OK)
            : (Path, RestRoutes.All, 0);
        var route = http.Request.Path.Value![path.Length..].Trim('/');
        var found = !isV1 && route == SubscriptionRoutes.StreamRoute ? SubscriptionRoutes.Stream : routes.GetValueOrDefault(route);
        if (found is null)
        {
            await RefuseAsync(http, StatusCodes.Status404NotFound, $"no such route: {path}/{route}");
            return;
        }

        if (!HttpMethods.Equals(http.Request.Method, found.Method))
        {
            http.Response.Headers.Allow = found.Method;
            await RefuseAsync(http, StatusCodes.Status405MethodNotAllowed, $"expected a {found.Method}, found {http.Request.Method}");
            return;
        }

        // Content-Type is ignored, as in Milvus: the Node SDK sends text/plain and curl a form type. The host rejects web pages by their
        // Origin header, which browsers add to every POST.
        var seconds = TimeoutOf(http.Request);
        var began = time.GetTimestamp();
        CallerDeadline.Set(time.GetUtcNow().UtcDateTime + seconds);
        using var timeout = new CancellationTokenSource(seconds, time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, timeout.Token);
        var body = ReadOnlyMemory<byte>.Empty;
        try
        {
            if (HttpMethods.IsPost(found.Method))
            {
                var bytesMax = Math.Min(requestBytesMax, room.RequestBytesMax);
                body = await RequestBody.ReadAsync(http.Request, room.Current, bytesMax, ending.Token);
            }

            var members = body.IsEmpty
                ? JsonMembers.Of(http.Request.Query)
                : await RequestBody.ParseAsync(body, room.Current, ending.Token);
            var request = new RestRequest(service, access, http, members, time, ending.Token);
            await (await found.Handler(request)).WriteAsync(http, room.Current, success);
        }
        catch (Exception error) when (RestException.From(error) is { } e && !http.Response.HasStarted)
        {
            // An error may quote the body, which on these routes contains passwords.
            var logged = route.StartsWith("users/", StringComparison.Ordinal) ? "(omitted)" : e.Message;
            Log.Refused(logger, route, time.GetElapsedTime(began).TotalMilliseconds, e.Code, logged);
            await RestAnswer.RefuseAsync(http, e.HttpStatus, e.Code, e.Message);
        }
        catch (Exception e) when (JsonText.IsFaulty(e) && !http.Response.HasStarted)
        {
            await RestAnswer.RefuseAsync(
                http, StatusCodes.Status200OK, RestException.WrongFormat, $"can only accept json format request: {e.Message}");
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled })
        {
            if (http.RequestAborted.IsCancellationRequested || http.Response.HasStarted)
            {
                http.Abort();
                return;
            }

            var isRead = HttpMethods.IsGet(found.Method)
                || s_readVerbs.Any(verb => route.Split('/')[^1].StartsWith(verb, StringComparison.Ordinal));
            var code = isRead ? StatusMapper.UnavailableCode : StatusMapper.TimeoutCode;
            await RestAnswer.RefuseAsync(http, StatusCodes.Status408RequestTimeout, code,
                $"request timeout: not completed within {seconds.TotalSeconds} s; "
                + (isRead ? "nothing was changed" : "a change may or may not have been applied"));
        }
        catch (IOException e) when (http.RequestAborted.IsCancellationRequested || e is BadHttpRequestException or ConnectionResetException)
        {
            Log.Cancelled(logger, route, time.GetElapsedTime(began).TotalMilliseconds); // The client stopped sending its request.
            http.Abort();
        }
        catch (Exception e) when (!http.Response.HasStarted)
        {
            Log.Unexpected(logger, route, time.GetElapsedTime(began).TotalMilliseconds, e);
            await RestAnswer.RefuseAsync(http, StatusCodes.Status500InternalServerError, StatusMapper.UnexpectedCode,
                $"{route}: unexpected {e.GetType().Name}: {e.Message}");
        }
        finally
        {
            RequestBody.Release(body);
        }
    }
}
