using Grpc.Core;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Rest.Rows;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>A collection's changes as JSON lines, and its named subscriptions.</summary>
internal static class SubscriptionRoutes
{
    /// <summary>It is not among <see cref="RestRoutes.All"/>, whose responses end.</summary>
    public const string StreamRoute = "subscriptions/subscribe";

    private const string Name = "subscriptionName";

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("subscriptions/acknowledge", r => r.DoAsync(Service(r).AcknowledgeSubscription, new AcknowledgeSubscriptionRequest
        {
            DbName = r.Database, CollectionName = r.Collection, Subscription = r.Body.RequiredText(Name),
            Token = r.Body.RequiredText("token"),
        })),
        ("subscriptions/drop", r => r.DoAsync(Service(r).DropSubscription, new DropSubscriptionRequest
        {
            DbName = r.Database, CollectionName = r.Collection, Subscription = r.Body.RequiredText(Name),
        })),
        ("subscriptions/list", ListAsync),
    ];

    public static RestRoute Stream { get; } = new(HttpMethods.Post, Subscribe);

    private static SubscriptionGrpcService Service(RestRequest r) =>
        r.Service.Subscriptions ?? throw new RestException(StatusMapper.NotSupportedCode, "this proxy does not serve subscriptions");

    private static async ValueTask<RestAnswer> ListAsync(RestRequest r)
    {
        var found = await r.CallAsync(
            Service(r).ListSubscriptions, new ListSubscriptionsRequest { DbName = r.Database, CollectionName = r.Collection });
        return RestAnswer.Of(json =>
        {
            json.WriteStartArray();
            foreach (var subscription in found.Subscriptions)
            {
                json.WriteStartObject();
                json.WriteString(Name, subscription.Name);
                json.WriteString("owner", subscription.Owner);
                json.WriteString("token", subscription.Token);
                json.WritePropertyName("timestamp");
                RowWriter.WriteInteger(json, (long)subscription.Timestamp, r.TakesInt64);
                json.WriteNumber("lagMs", subscription.LagMs);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static ValueTask<RestAnswer> Subscribe(RestRequest r)
    {
        var request = new SubscribeRequest { DbName = r.Database, CollectionName = r.Collection, Subscription = r.Body.Text(Name) };
        var from = r.Body.Text("from", "now");
        r.RequireWhole();
        return new(RestAnswer.Streamed(http => SubscribeAsync(r, request, from, http)));
    }

    /// <summary>The request timeout does not apply. Every failure of the stream is a last line with the op "error".</summary>
    private static async Task SubscribeAsync(RestRequest r, SubscribeRequest request, string from, HttpContext http)
    {
        var body = http.Response.BodyWriter;
        using var lines = new EventLines(r.TakesInt64);
        http.Response.ContentType = "application/x-ndjson";
        http.Response.Headers.XContentTypeOptions = "nosniff";
        http.Response.Headers["X-Accel-Buffering"] = "no"; // By default, nginx holds events back until its buffer is full.
        try
        {
            SubscriptionText.SetStart(request, from);
            await Service(r).SubscribeAsync(request, WriteAsync, lines.Measure, new RpcContext("Subscribe", http, http.RequestAborted));
        }
        catch (MiniMilvusException e)
        {
            await WriteAsync(new SubscribeResponse { Status = StatusMapper.Of(e) }, http.RequestAborted);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated)
        {
            if (!http.Response.HasStarted)
            {
                http.Response.StatusCode = StatusCodes.Status403Forbidden;
            }

            var denied = new SubscribeResponse { Status = new() { Code = StatusMapper.UnexpectedCode, Reason = e.Status.Detail } };
            await WriteAsync(denied, http.RequestAborted);
        }

        async Task WriteAsync(SubscribeResponse response, CancellationToken ct)
        {
            foreach (var change in response.Events)
            {
                await lines.WriteAsync(change, body, ct);
            }

            if (response.Status is { } failure)
            {
                SubscriptionText.WriteLine(body, json =>
                {
                    json.WriteString("op", "error");
                    json.WriteNumber("code", failure.Code);
                    json.WriteString("message", failure.Reason);
                    json.WriteBoolean("retriable", failure.Retriable);
                    json.WriteBoolean("tooOld", response.TooOld);
                });
            }

            await body.FlushAsync(ct);
        }
    }
}
