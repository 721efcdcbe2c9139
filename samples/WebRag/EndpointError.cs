using System.ClientModel;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Endpoints;

internal static partial class EndpointError
{
    private const int CharsMax = 300;

    /// <summary>One line that says why a request failed, in the endpoint's own words if it replied.</summary>
    /// <param name="keySetting">The setting that holds the endpoint's key.</param>
    public static string Describe(Exception error, TimeSpan timeout, string keySetting) => error switch
    {
        AggregateException { InnerExceptions: [.., var last] } => Describe(last, timeout, keySetting),
        OperationCanceledException => $"no reply within {timeout.TotalSeconds:F0} s",
        ClientResultException { Status: 401 } rejected =>
            $"HTTP 401: {OneLine(MessageIn(BodyOf(rejected)))} (set {keySetting} to this endpoint's key)",
        ClientResultException { Status: > 0 } rejected => $"HTTP {rejected.Status}: {OneLine(MessageIn(BodyOf(rejected)))}",
        _ => OneLine(error.Message),
    };

    public static string BodyOf(ClientResultException error) => error.GetRawResponse()?.Content.ToString() ?? "";

    [GeneratedRegex("""(?<="message"\s*:\s*")([^"\\]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})+""")]
    private static partial Regex JsonMessage();

    /// <summary>Servers nest the message at different depths.</summary>
    private static string MessageIn(string body) => JsonMessage().Match(body) is { Success: true } m ? Regex.Unescape(m.Value) : body;

    private static string OneLine(string text) =>
        string.Join(' ', text[..Math.Min(text.Length, CharsMax)].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
}
