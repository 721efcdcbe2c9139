using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Proxy.Rest;

/// <summary>An answer as it is written: large ones leave in pieces, so that none is in memory as a whole.</summary>
internal sealed class RestAnswer
{
    private const int PieceBytes = 64 << 10;

    /// <summary>What is no ASCII stays as it is: the answer is JSON in UTF-8, never part of a page.</summary>
    private static readonly JsonWriterOptions s_options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>A client that reads no faster on the whole is cut off: its answer takes room that other large messages wait for.</summary>
    private static readonly MinDataRate s_slowest = new(bytesPerSecond: 16 << 10, gracePeriod: TimeSpan.FromSeconds(30));

    private readonly Action<Utf8JsonWriter>? _data;
    private readonly Action<Utf8JsonWriter>? _more;
    private readonly IEnumerable<Action<Utf8JsonWriter>>? _rows;

    private RestAnswer(Action<Utf8JsonWriter>? data, IEnumerable<Action<Utf8JsonWriter>>? rows, Action<Utf8JsonWriter>? more) =>
        (_data, _rows, _more) = (data, rows, more);

    private Func<HttpContext, Task>? Stream { get; init; }

    /// <summary>A command that was carried out.</summary>
    public static RestAnswer Done { get; } = Object(_ => { });

    /// <param name="data">Writes one value.</param>
    /// <param name="more">Writes members beside <c>data</c>.</param>
    public static RestAnswer Of(Action<Utf8JsonWriter> data, Action<Utf8JsonWriter>? more = null) => new(data, null, more);

    /// <param name="members">Writes the members of <c>data</c>.</param>
    public static RestAnswer Object(Action<Utf8JsonWriter> members, Action<Utf8JsonWriter>? more = null) => Of(
        json =>
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }, more);

    public static RestAnswer List(IEnumerable<string> texts) => Of(json =>
    {
        json.WriteStartArray();
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    });

    /// <param name="items">Each writes one value.</param>
    public static RestAnswer Rows(IEnumerable<Action<Utf8JsonWriter>> items, Action<Utf8JsonWriter>? more = null) => new(null, items, more);

    /// <param name="write">Writes the whole response, for as long as it takes.</param>
    public static RestAnswer Streamed(Func<HttpContext, Task> write) => new(null, null, null) { Stream = write };

    public static Task RefuseAsync(HttpContext http, int httpStatus, int code, string message)
    {
        http.Response.StatusCode = httpStatus;
        return new RestAnswer(null, null, json => json.WriteString("message", message)).WriteAsync(http, CallMemory.None, code);
    }

    public async Task WriteAsync(HttpContext http, CallMemory call, int code)
    {
        if (Stream is not null)
        {
            await Stream(http);
            return;
        }

        if (http.Features.Get<IHttpMinResponseDataRateFeature>() is { } rate) // HTTP/2 has none, but pings.
        {
            rate.MinDataRate = s_slowest;
        }

        http.Response.ContentType = "application/json; charset=utf-8";
        http.Response.Headers.XContentTypeOptions = "nosniff";
        var body = http.Response.BodyWriter;
        using var json = new Utf8JsonWriter(body, s_options);
        var sent = 0L;
        json.WriteStartObject();
        json.WriteNumber("code", code);
        if (_data is not null)
        {
            json.WritePropertyName("data");
            _data(json);
        }

        if (_rows is not null)
        {
            json.WriteStartArray("data");
            foreach (var row in _rows)
            {
                row(json);
                if (json.BytesCommitted + json.BytesPending - sent >= PieceBytes)
                {
                    json.Flush();
                    await call.SendAsync(body.FlushAsync(http.RequestAborted).AsTask(), json.BytesCommitted - sent);
                    sent = json.BytesCommitted;
                }
            }

            json.WriteEndArray();
        }

        _more?.Invoke(json);
        json.WriteEndObject();
        json.Flush();
        await call.SendAsync(body.FlushAsync(http.RequestAborted).AsTask(), json.BytesCommitted - sent);
    }
}
