using MiniMilvus.Core.Errors;
using MiniMilvus.Launcher;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>An item of <c>--targets</c>: a command that starts a server, or the address of a running one.</summary>
internal sealed record TargetSpec(string Label, bool IsRedis, string[] Command, Uri? Address = null)
{
    public const string Forms = "minimilvus, redis, redis-aof, garnet, the minimilvus.dll or native server of another build, "
        + "http[s]://HOST:PORT (Milvus) or redis://HOST:PORT (Redis or Garnet)";

    /// <summary>The /metrics page of a MiniMilvus at an address.</summary>
    public Uri? Metrics { get; init; }

    public static TargetSpec Parse(string text) => text switch
    {
        _ when text.Split('=', 2) is [{ Length: > 0 } label, var rest] => Parse(rest) with { Label = label },
        "minimilvus" => new("MiniMilvus", false, ServerProgram.Command(ServerProgram.Own)),
        "redis" => new("Redis", true, [Find("redis-server"), "--save", ""]),
        "redis-aof" => new("Redis (AOF)", true, [.. Parse("redis").Command, "--appendonly", "yes", "--appendfsync", "always"]),
        "garnet" => new("Garnet", true, [Find("garnet-server"), "--enable-vector-set-preview"]),
        _ when File.Exists(text) => new("other build", false, ServerProgram.Command(text)),
        _ when Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https" or "redis", Port: > 0 } =>
            uri.UserInfo.Length == 0
                ? new(uri.Authority, uri.Scheme == "redis", [], uri)
                : throw MiniMilvusException.Invalid("--targets: an address cannot hold credentials; for Milvus, set MILVUS_TOKEN"),
        _ => throw MiniMilvusException.Invalid($"--targets: expected {Forms}, found '{text}'"),
    };

    private static string Find(string program) => BackgroundProcess.Find(program)
        ?? throw MiniMilvusException.Invalid($"--targets: {program} is not on the PATH; docs/runbooks.md explains how to install it");
}
