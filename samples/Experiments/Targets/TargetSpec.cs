using MiniMilvus.Core.Errors;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>An item of <c>--targets</c>: an engine that the run starts, or the address of a running server.</summary>
/// <param name="Create">Receives a new folder, and the settings of <c>--set</c> and <c>--sweep</c>.</param>
internal sealed record TargetSpec(string Label, Func<string, IReadOnlyDictionary<string, string>, Target> Create)
{
    public const string Forms = "minimilvus, pgvector, pgvector-standby, pgvector-remote-apply, redis, redis-aof, garnet, chroma, the "
        + "minimilvus.dll or native server of another build, http[s]://HOST:PORT (Milvus) or redis://HOST:PORT (Redis or Garnet)";

    /// <summary>The data of a default run fits in memory, and searches use the index even on a small table.</summary>
    private static readonly string[] s_postgres = ["shared_buffers=1GB", "maintenance_work_mem=1GB", "enable_seqscan=off", "jit=off"];

    public string? Address { get; init; }

    public bool IsMilvus { get; init; }

    public bool NeedsUnitVectors { get; init; }

    /// <summary>Killing a server that promises no durability would only show that it restarts empty.</summary>
    public bool IsDurable { get; init; } = true;

    public static async Task<TargetSpec> ParseAsync(string text) => text switch
    {
        _ when text.Split('=', 2) is [{ Length: > 0 } label, var rest] => await ParseAsync(rest) with { Label = label },
        ServerBuild.Own => Build("MiniMilvus", await ServerBuild.FindAsync(text)),
        "pgvector" or "pgvector-standby" or "pgvector-remote-apply" when await PgvectorTarget.FindAsync() is not null =>
            new(text.Replace('-', ' '), (folder, _) => new PgvectorTarget(folder, s_postgres)
            {
                HasStandby = text != "pgvector",
                WaitsForStandby = text == "pgvector-remote-apply",
                PrefersDefaultIndex = true,
            }),
        "redis" => Redis("Redis", await RedisTarget.FindAsync(), "--save", "") with { IsDurable = false },
        "redis-aof" => Redis("Redis (AOF)", await RedisTarget.FindAsync(), "--save", "", "--appendonly", "yes", "--appendfsync", "always"),
        "garnet" => Redis("Garnet", Find("garnet-server", null), "--enable-vector-set-preview") with { IsDurable = false },
        "chroma" when ChromaTarget.Program is not null => new("Chroma", (folder, _) => new ChromaTarget(folder)),
        _ when File.Exists(text) => Build("other build", await ServerBuild.FindAsync(text)),
        _ when Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https" or "redis", Port: > 0 } =>
            uri.UserInfo.Length > 0
                ? throw MiniMilvusException.Invalid("--targets: an address cannot hold credentials; for Milvus, set MILVUS_TOKEN")
                : uri.Scheme != "redis" ? At(uri.Authority, text)
                : new(uri.Authority, (_, _) => new RedisTarget(null, [], uri)) { Address = text, NeedsUnitVectors = true },
        _ => throw MiniMilvusException.Invalid($"--targets: expected {Forms}, found '{text}'"),
    };

    public static TargetSpec At(string label, string address, Uri? metrics = null) =>
        new(label, (_, _) => new Server(address) { Metrics = metrics }) { Address = address, IsMilvus = true };

    /// <param name="packages">Those of conda-forge, or null for a .NET tool.</param>
    public static string Find(string program, string? packages) => BackgroundProcess.Find(program) ?? throw Missing(program, packages);

    public static MiniMilvusException Missing(string name, string? packages) =>
        MiniMilvusException.Invalid($"{name} is not on the PATH. Install it with " + (packages is null
            ? $"'dotnet tool install -g {name}'."
            : $"'micromamba create -p DIR -c conda-forge {packages}', and put DIR/bin first on the PATH."));

    private static TargetSpec Build(string label, ServerBuild build) =>
        new(label, (folder, settings) => Server.Of(build, folder, settings)) { IsMilvus = true };

    private static TargetSpec Redis(string label, params string[] command) =>
        new(label, (folder, _) => new RedisTarget(folder, command)) { NeedsUnitVectors = true };
}
