using System.Net;
using System.Xml;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// Passes only the store's own replies on to AWSSDK (D3). A gateway whose backend is down can answer with any status, and AWSSDK trusts the
/// status: it would take a maintenance page for a durable put or an empty listing. Here such a reply fails like a broken connection.
/// </summary>
internal sealed class S3ReplyFilter(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>Enough for a listing of 1,000 keys of the maximum length, fully escaped.</summary>
    private const int DocumentBytesMax = 8 << 20;
    private static readonly string[] s_requestIdHeaders = ["x-amz-request-id", "x-guploader-uploadid", "x-oss-request-id"];

    // Not every store sends request IDs. The listing that opens the bucket shows whether this one does.
    private volatile bool _expectsRequestId;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var reply = await base.SendAsync(request, cancellationToken);
        try
        {
            await CheckAsync(request, reply, cancellationToken);
            return reply;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
    }

    private async ValueTask CheckAsync(HttpRequestMessage request, HttpResponseMessage reply, CancellationToken ct)
    {
        var (status, type) = (reply.StatusCode, reply.Content.Headers.ContentType?.MediaType);
        var hasRequestId = s_requestIdHeaders.Any(reply.Headers.Contains);
        Require(hasRequestId || !_expectsRequestId, "the store's request ID");
        if (!reply.IsSuccessStatusCode)
        {
            // AWSSDK would follow it, and send the data to any host.
            Require(status != HttpStatusCode.TemporaryRedirect, "no redirect");
            Require(IsDocument(await BufferAsync(reply, ct), "Error", "Code"), "an S3 error document");
        }
        else if (request.RequestUri!.Query.Contains("list-type=2", StringComparison.Ordinal))
        {
            Require(IsDocument(await BufferAsync(reply, ct), "ListBucketResult", "IsTruncated"), "a complete listing");
            if (hasRequestId)
            {
                _expectsRequestId = true;
            }
        }
        else if (request.RequestUri.Query.TrimStart('?').Split('&').Any(parameter => parameter is "versions" or "versions="))
        {
            Require(IsDocument(await BufferAsync(reply, ct), "ListVersionsResult", "IsTruncated"), "a complete listing");
        }
        else if (request.Method == HttpMethod.Get || request.Method == HttpMethod.Head)
        {
            // A static page has an ETag and supports ranges, just like an object.
            Require(status is HttpStatusCode.OK or HttpStatusCode.PartialContent && (hasRequestId || type != "text/html"), "an object");
            Require(reply.Content.Headers.ContentLength is not null, "a length");
        }
        else
        {
            var isDone = status == HttpStatusCode.NoContent
                || (status is HttpStatusCode.OK or HttpStatusCode.Created && (hasRequestId || request.Method == HttpMethod.Put));
            Require(isDone && (await BufferAsync(reply, ct)).Length == 0, "a confirmation without a body");
        }

        void Require(bool holds, string expected)
        {
            if (!holds)
            {
                throw new HttpRequestException($"expected {expected}, found status {(int)status} with content type {type ?? "none"}");
            }
        }
    }

    /// <summary>AWSSDK reads these bodies without a cancellation token, so they must already be in memory (W13).</summary>
    private static async Task<byte[]> BufferAsync(HttpResponseMessage reply, CancellationToken ct)
    {
        await reply.Content.LoadIntoBufferAsync(DocumentBytesMax, ct);
        return await reply.Content.ReadAsByteArrayAsync(ct);
    }

    /// <summary>Reads to the end, because a gateway can forward a truncated body as a complete HTTP message.</summary>
    private static bool IsDocument(byte[] body, string root, string child)
    {
        try
        {
            using var xml = XmlReader.Create(new MemoryStream(body), new XmlReaderSettings { CheckCharacters = false });
            xml.MoveToContent();
            var (hasRoot, hasChild) = (xml.LocalName == root, false);
            while (hasRoot && xml.Read())
            {
                hasChild |= xml.Depth == 1 && xml.LocalName == child;
            }

            return hasChild;
        }
        catch (XmlException)
        {
            return false;
        }
    }
}
