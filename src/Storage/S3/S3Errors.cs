using System.Net.Sockets;
using System.Xml;
using Amazon.Runtime;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// Maps S3 error codes to error kinds. A status alone decides nothing, and an error that does not answer the request is an outage (D3).
/// </summary>
internal static class S3Errors
{
    /// <summary>Codes by which a server says "again, later" under a status that says something else.</summary>
    private static readonly string[] Passing =
    [
        "RequestTimeout", "BadDigest", "XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch", "IncompleteBody",
        // A clock is set right, a token is renewed: nothing that a server should end for.
        "RequestTimeTooSkewed", "ExpiredToken",
    ];

    /// <summary>Codes that reject one particular key or object, so that waiting does not help.</summary>
    private static readonly string[] Permanent =
    [
        "EntityTooLarge", "KeyTooLongError", "InvalidObjectState", "InvalidURI", "InvalidObjectName", "XMinioInvalidObjectName",
        "XMinioInvalidResourceName",
    ];

    private static readonly string[] Full =
        ["XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "QuotaExceeded", "InsufficientCapacity", "InsufficientStorage"];

    public static bool AsksForDigest(MiniMilvusException e) => CodeOf(e) == "MissingContentMD5"
        || (CodeOf(e) == "InvalidRequest" && e.Message.Contains("Content-MD5", StringComparison.OrdinalIgnoreCase));

    /// <summary>The store's error code; null if the store did not answer.</summary>
    public static string? CodeOf(MiniMilvusException e) => (e.InnerException as AmazonServiceException)?.ErrorCode;

    /// <summary>Whether wrong credentials, or a wrong bucket, region or profile, would explain the error.</summary>
    public static bool RejectsSettings(MiniMilvusException e) =>
        e.InnerException is AmazonServiceException answer && !Passing.Contains(answer.ErrorCode) && e.Reason != ErrorReason.DiskFull
        && ((int)answer.StatusCode is 301 or 400 or 401 or 403 or 405 or 501
            || answer.ErrorCode is "NoSuchBucket" or "BucketAlreadyExists" or "BucketNameUnavailable");

    /// <summary>Null for what is no failure of the request (a defect of ours, the caller's own cancellation).</summary>
    public static MiniMilvusException? Translate(
        Exception e, S3Options options, string operation, string key, PutCondition? condition, CancellationToken caller) => e switch
    {
        OperationCanceledException when caller.IsCancellationRequested => null,
        MiniMilvusException => null,
        AmazonServiceException { StatusCode: var status } answer when (int)status >= 300 =>
            OfAnswer(answer, options, operation, key, condition),
        // HttpClient throws an unwrapped SocketException if the connection is reset just after it was established.
        AmazonClientException or AmazonServiceException or HttpRequestException or SocketException or IOException or TimeoutException
            or OperationCanceledException =>
            MiniMilvusException.Unavailable($"{Text(operation, key, options)}: no answer ({Root(e)}){Doubt(condition)}",
                e is IOException ? new HttpRequestException(e.Message, e) : e), // A server takes an IOException for a failed disk.
        // The client reads the text of an answer without a net.
        XmlException or FormatException or OverflowException =>
            MiniMilvusException.Unavailable($"{Text(operation, key, options)}: invalid S3 response ({e.Message}){Doubt(condition)}", e),
        _ => null,
    };

    private static MiniMilvusException OfAnswer(
        AmazonServiceException e, S3Options options, string operation, string key, PutCondition? condition)
    {
        var text = $"{Text(operation, key, options)}: {(int)e.StatusCode} {e.ErrorCode}: {e.Message}";
        var isConditional = condition is PutCondition.IfAbsent or PutCondition.IfMatch;
        return ((int)e.StatusCode, e.ErrorCode) switch
        {
            (404, "NoSuchKey") when operation is "get" or "head" or "delete" => ObjectKeys.NotFound(key),
            (404, "NoSuchKey") when condition is PutCondition.IfMatch => Conflict(text, e),
            (412, "PreconditionFailed") or (409, "FileAlreadyExists") when isConditional => Conflict(text, e),
            (501, "NotImplemented") when isConditional => new MiniMilvusException(ErrorKind.Invalid, ErrorReason.NotSupported, text, e),
            (_, var code) when Permanent.Contains(code) => Invalid(text, e),
            (var status, var code) when operation == "put" && (status == 507 || Full.Contains(code)) => MiniMilvusException.Unavailable(
                ErrorReason.DiskFull, $"the bucket is full; raise its quota, or run `minimilvus repair space`: {text}", e),
            (_, "NoSuchBucket") => MiniMilvusException.Unavailable(
                $"{options.Name} does not exist: create it, or correct the settings ({operation} of '{key}')", e),
            (401 or 403, var code) when !Passing.Contains(code) => MiniMilvusException.Unavailable(
                $"{text} (with {options.Credentials?.ToString() ?? "the credentials of the environment"}): "
                + "the keys must allow get, put, list and delete on the bucket", e),
            _ => MiniMilvusException.Unavailable(text + Doubt(condition), e),
        };
    }

    private static MiniMilvusException Conflict(string text, Exception e) => new(ErrorKind.Conflict, ErrorReason.Unspecified, text, e);

    private static MiniMilvusException Invalid(string text, Exception e) => new(ErrorKind.Invalid, ErrorReason.InvalidParameter, text, e);

    private static string Text(string operation, string key, S3Options options) => $"{operation} of '{key}' in {options.Name}";

    private static string Doubt(PutCondition? condition) => condition is null ? "" : "; the put may or may not have happened";

    private static string Root(Exception e) => e is OperationCanceledException ? "timed out" : (e.InnerException ?? e).Message;
}
