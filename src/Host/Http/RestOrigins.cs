namespace MiniMilvus.Host.Http;

/// <summary>
/// Which web pages may use the REST API. A browser sends the site that a page is of as the request's Origin, and other programs send none.
/// No page of this server uses the API, so a request with an origin comes from elsewhere: from any site that somebody looks at on this
/// machine, also under a name that leads to 127.0.0.1. It is refused, unless the setting names the site.
/// </summary>
/// <param name="allowed">With commas between them; "*" = all, as in Milvus.</param>
internal sealed class RestOrigins(string allowed, OwnAddress own)
{
    private readonly string[] _allowed = allowed.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Null when the request may go on, else why not. A page that may learns so from the answer's headers.</summary>
    public string? Refuse(HttpContext context)
    {
        var origin = context.Request.Headers.Origin.ToString();
        if (origin.Length == 0 && HttpMethods.IsGet(context.Request.Method) && own.Refuse(context.Request) is not null)
        {
            origin = $"{context.Request.Scheme}://{context.Request.Host}"; // A page that reads from its own site sends none.
        }

        if (origin.Length == 0)
        {
            return null;
        }

        if (!_allowed.Contains("*") && !_allowed.Contains(origin, StringComparer.OrdinalIgnoreCase))
        {
            return context.Request.Headers.Origin.Count == 0 ? own.Refuse(context.Request)
                : "expected a non-browser client or an origin listed in the setting RestOrigins, found a page of another site";
        }

        var headers = context.Response.Headers;
        headers.AccessControlAllowOrigin = origin;
        headers.AccessControlAllowMethods = HttpMethods.Post;
        headers.AccessControlAllowHeaders =
            "Authorization, Content-Type, Accept-Type-Allow-Int64, Request-Timeout, DB-Name, Idempotency-Key";
        headers.Vary = "Origin";
        return null;
    }

    /// <summary>Whether a browser asks if a page may send a request.</summary>
    public static bool IsQuestion(HttpRequest request) =>
        HttpMethods.IsOptions(request.Method) && request.Headers.ContainsKey("Access-Control-Request-Method");
}
