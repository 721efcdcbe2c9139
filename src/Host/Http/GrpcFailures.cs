using Google.Protobuf;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Engine;

namespace MiniMilvus.Host.Http;

/// <summary>
/// What became of a gRPC call that ended with an exception: bytes that are no message are the caller's mistake, and whatever else nobody
/// expected is logged, once. (The library answers Unknown to both, and logs both as errors of ours.)
/// </summary>
internal static class GrpcFailures
{
    /// <summary>It finds broken frames.</summary>
    private const string Library = "Grpc.AspNetCore.Server";

    public static async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Features.Get<IServerCallContextFeature>()?.ServerCallContext.Status is not
        {
            StatusCode: StatusCode.Unknown, DebugException: { } failure
        })
        {
            return;
        }

        if (failure is InvalidProtocolBufferException or InvalidDataException || failure.Source == Library)
        {
            Answer(context.Response, StatusCode.InvalidArgument, $"The message does not match the method's type: {failure.Message}");
        }
        // A caller who goes away resets the stream; services turn errors of their own into answers.
        else if (failure is not (OperationCanceledException or IOException) && !IsWriteAfterDeadline(context.Response, failure))
        {
            Log.CallFailed(context.RequestServices.GetRequiredService<ILogger<MiniMilvusServer>>(), context.Request.Path, failure);
        }
    }

    /// <summary>At the deadline the library ends the response before it cancels the call, and a write in between fails.</summary>
    private static bool IsWriteAfterDeadline(HttpResponse response, Exception failure) =>
        failure is InvalidOperationException && new[] { response.Headers, Trailers(response) }
            .Any(fields => fields?[GrpcRefusal.StatusHeader].ToString() == $"{(int)StatusCode.DeadlineExceeded}");

    private static IHeaderDictionary? Trailers(HttpResponse response) =>
        response.HttpContext.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;

    private static void Answer(HttpResponse response, StatusCode status, string message)
    {
        var trailers = response.HasStarted ? Trailers(response) : response.Headers;
        if (trailers is { IsReadOnly: false } && trailers.ContainsKey(GrpcRefusal.StatusHeader))
        {
            GrpcRefusal.Write(trailers, status, message);
        }
    }
}
