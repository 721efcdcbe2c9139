namespace MiniMilvus.EndToEnd;

/// <summary>A compose service or a pod, as a container engine would be asked to run it.</summary>
/// <param name="Address">The loopback address that stands in for the container's own.</param>
/// <param name="Command">Includes the image's entry point.</param>
/// <param name="Mounts">The paths at which volumes are mounted.</param>
/// <param name="Probes">Commands that succeed in a healthy container.</param>
internal sealed record Container(
    string Name, string Address, string[] Command, Dictionary<string, string> Environment, string[] Mounts, string[][] Probes)
{
    public const string EntryPoint = "/app/docker-entrypoint.sh";

    /// <summary>The contents of mounted secrets, by path.</summary>
    public Dictionary<string, string> Files { get; init; } = [];

    /// <summary>The init containers of its pod.</summary>
    public Container[] Inits { get; init; } = [];

    /// <summary>Prepends the image's entry point. The installed MinIO stands in for its fork.</summary>
    public static string[] CommandOf(string? image, IEnumerable<string> arguments) => image?.Split(':')[0] switch
    {
        "quay.io/coreos/etcd" => [.. arguments],
        "docker.io/pgsty/silo" => ["minio", .. arguments],
        _ => [EntryPoint, .. arguments],
    };

    public bool Is(string role) => Command.Contains(role);
}
