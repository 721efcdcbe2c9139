using System.Text.RegularExpressions;

namespace MiniMilvus.Tests;

/// <summary>What a <see cref="FaultyGateway"/> sends instead of the store's reply.</summary>
/// <param name="Reply">Returns the raw HTTP message. Its argument is the store's reply if the fault <see cref="Forwards"/>.</param>
public sealed record GatewayFault(string Name, Func<string, string> Reply)
{
    private const string Page = "<html><body>Down for maintenance</body></html>";
    private const string Html = "Content-Type: text/html", Xml = "Content-Type: application/xml", RequestId = "x-amz-request-id: 1";
    private const string ETag = "ETag: \"65a1-2e\"";
    private static readonly int[] s_statuses = [200, 202, 400, 401, 403, 404, 409, 412, 416, 429, 501, 502, 503];
    private static readonly int[] s_redirects = [301, 302, 307, 308];

    public static IReadOnlyList<GatewayFault> All { get; } =
    [
        .. s_statuses.Select(status => Fixed($"{status} page", status, Page, Html)),
        .. s_redirects.Select(status => Fixed($"{status} redirect", status, Error("Redirect"), RequestId, "Location: {self}/moved")),
        Fixed("200 empty", 200, ""),
        Fixed("200 error document", 200, Error("InternalError"), Xml, RequestId),
        Fixed("200 static page", 200, Page, Html, ETag),
        Fixed("200 weak ETag", 200, "", "ETag: W/\"0\""),
        Fixed("206 static page", 206, Page, Html, ETag, $"Content-Range: bytes 0-{Page.Length - 1}/{Page.Length}"),
        Fixed("404 empty", 404, "", RequestId),
        Fixed("404 unknown code", 404, Error("NoRoute"), Xml, RequestId),
        Fixed("409 unknown code", 409, Error("Busy"), Xml, RequestId),
        Fixed("412 unknown code", 412, Error("Busy"), Xml, RequestId),
        Fixed("403 AccessDenied", 403, Error("AccessDenied"), Xml, RequestId),
        Fixed("404 NoSuchBucket", 404, Error("NoSuchBucket"), Xml, RequestId),
        Fixed("503 SlowDown", 503, Error("SlowDown"), Xml, RequestId),
        Fixed("200 empty static file", 200, "", ETag) with { NeedsRequestIds = true },
        Fixed("204 empty", 204, "") with { NeedsRequestIds = true },
        Fixed("404 NoSuchKey", 404, Error("NoSuchKey"), Xml) with { NeedsRequestIds = true },
        Fixed("404 after forwarding", 404, Page, Html) with { Forwards = true },
        new("not HTTP", _ => "no route\r\n"),
        new("lost reply", _ => "") { Forwards = true },
        new("cut reply", reply => reply[..^3]) { Forwards = true },
        new("cut reply without a length", reply => Regex.Replace(reply, "Content-Length: .*\n", "")[..^3]) { Forwards = true },
        new("cut error", _ => Unfinished(404)),
        new("silence", _ => "") { Drip = "" },
        new("stalled reply", reply => reply[..^3]) { Forwards = true, Drip = "" },
        new("stalled error", _ => Unfinished(503)) { Drip = "" },
        new("dripping error", _ => Unfinished(404)) { Drip = " " },
        new("dripping success", _ => Unfinished(200)) { Drip = " " },
    ];

    /// <summary>Whether the request reaches the store.</summary>
    public bool Forwards { get; init; }

    /// <summary>If not null, the gateway keeps sending this until the client closes the connection.</summary>
    public string? Drip { get; init; }

    /// <summary>Whether only the missing request ID distinguishes the reply from a real one.</summary>
    public bool NeedsRequestIds { get; init; }

    private static GatewayFault Fixed(string name, int status, string body, params string[] headers) =>
        new(name, _ => Head(status, body.Length, headers) + body);

    /// <summary>Too long for HttpClient to drain in the background, which would keep the connection open.</summary>
    private static string Unfinished(int status) => Head(status, 2_000_000, [Xml, RequestId]) + "<Error><Code>NoSuchKey</Code>";

    private static string Head(int status, int length, string[] headers) =>
        string.Join("\r\n", [$"HTTP/1.1 {status} Fault", "Connection: close", $"Content-Length: {length}", .. headers, "", ""]);

    private static string Error(string code) => $"<Error><Code>{code}</Code><Message>injected</Message></Error>";
}
