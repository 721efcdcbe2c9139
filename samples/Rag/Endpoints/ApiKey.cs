namespace MiniMilvus.Rag.Endpoints;

/// <summary>The key to send to a model endpoint, if any, and the warning to show for that choice, if any.</summary>
internal sealed record ApiKey(string? Value, string? Warning)
{
    public const string OwnVariable = "RAG_API_KEY";

    private const string OpenAiVariable = "OPENAI_API_KEY";
    private const string OpenAiHost = "api.openai.com";

    /// <summary>
    /// RAG_API_KEY is set for this program, so any endpoint gets it; an empty value means no key. OPENAI_API_KEY is often set for other
    /// programs, so only OpenAI gets it.
    /// </summary>
    /// <param name="environment">Looks up a variable. Keys are not options, so that they stay out of shell histories.</param>
    public static ApiKey For(Uri address, Func<string, string?> environment)
    {
        var isExposed = address.Scheme != Uri.UriSchemeHttps && !address.IsLoopback;
        if (environment(OwnVariable)?.Trim() is { } own)
        {
            return own.Length == 0
                ? new ApiKey(null, null)
                : new ApiKey(own, isExposed ? $"{OwnVariable} is sent unencrypted to {address.Host}. Use https to protect it." : null);
        }
        var isOpenAi = address.Scheme == Uri.UriSchemeHttps && address.Host == OpenAiHost;
        return new ApiKey(isOpenAi && environment(OpenAiVariable)?.Trim() is { Length: > 0 } key ? key : null, null);
    }

    /// <summary>Keeps the key out of messages.</summary>
    public override string ToString() => nameof(ApiKey);
}
