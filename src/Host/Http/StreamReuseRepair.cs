using System.Reflection;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Works around a race in Kestrel that loses a response (https://github.com/dotnet/aspnetcore/issues/53736).
/// <para>
/// A WINDOW_UPDATE that arrives while a large response is finishing can mark its stream as scheduled for writing. Kestrel returns the
/// stream to a pool without clearing the mark. The next request on that stream is never scheduled, so its caller waits forever. No option
/// disables the pool, so this middleware clears the private field. If the stream really is scheduled, that costs one empty write.
/// </para>
/// </summary>
internal static class StreamReuseRepair
{
    private const BindingFlags Private = BindingFlags.NonPublic | BindingFlags.Instance;
    private const string Kestrel = "Microsoft.AspNetCore.Server.Kestrel.Core";

    // The names are constants, so the trimmer and the native compiler keep these fields.
    private static readonly FieldInfo? s_output =
        Type.GetType($"{Kestrel}.Internal.Http2.Http2Stream, {Kestrel}")?.GetField("_http2Output", Private);

    private static readonly FieldInfo? s_isScheduled =
        Type.GetType($"{Kestrel}.Internal.Http2.Http2OutputProducer, {Kestrel}")?.GetField("_isScheduled", Private);

    /// <summary>Must run before anything writes to the response. Does nothing on a version of Kestrel without these fields.</summary>
    public static Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (OutputOf(context) is { } output)
        {
            SetScheduled(output, false);
        }

        return next(context);
    }

    /// <summary>The writer of the request's HTTP/2 stream; null for HTTP/1.</summary>
    internal static object? OutputOf(HttpContext context) =>
        context.Features.Get<IHttp2StreamIdFeature>() is { } stream ? s_output?.GetValue(stream) : null;

    internal static void SetScheduled(object output, bool isScheduled) => s_isScheduled?.SetValue(output, isScheduled);
}
