using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest;

/// <summary>A request that is refused, or a call that was, with Milvus's code and the HTTP status of the answer.</summary>
internal sealed class RestException(int code, string message, int httpStatus = StatusCodes.Status200OK) : Exception(message)
{
    public const int InvalidParameter = 1100;
    public const int NotAuthenticated = 1800;
    public const int WrongFormat = 1801;
    public const int MissingParameter = 1802;
    public const int WrongRows = 1804;
    public const int WrongKey = 1806;

    public int Code => code;

    public int HttpStatus => httpStatus;

    /// <summary>Null unless the error rejects the request. Routes also apply some rules of the service, before they call it.</summary>
    public static RestException? From(Exception error) => error switch
    {
        RestException own => own,
        MiniMilvusException { Kind: ErrorKind.Invalid } invalid => new(StatusMapper.Of(invalid).Code, invalid.Message),
        MiniMilvusException { Reason: ErrorReason.RateLimited } full => new(StatusMapper.Of(full).Code, full.Message),
        _ => null,
    };

    public static RestException Invalid(string message) => new(InvalidParameter, message);

    public static RestException Conflict(string first, string second) =>
        Invalid($"members '{first}' and '{second}' set the same thing to different values; remove one");

    public static RestException Format(string message) => new(WrongFormat, $"can only accept json format request: {message}");

    public static RestException Rows(string message) => new(WrongRows, $"fail to deal the insert data: {message}");

    public static RestException Key(string message) =>
        new(WrongKey, $"please check the primary key and its type can only in [int, string]: {message}");
}
