namespace MiniMilvus.EndToEnd.Chaos;

internal enum FaultKind
{
    /// <summary>SIGKILL, then a restart.</summary>
    Kill,

    /// <summary>SIGTERM, then a restart.</summary>
    Terminate,

    /// <summary>SIGSTOP, then SIGCONT.</summary>
    Pause,
    CutFromCoordinators,

    /// <summary>Other nodes cannot reach the node. Its own connections still work.</summary>
    CutFromPeers,
    CutFromEtcd,
    CutFromBucket,
}

/// <param name="Index">
/// Selects a shard of the workload, and the fault hits the node that serves it. For proxies and log stores, it selects the node itself. A
/// fault of a coordinator always hits the leader.
/// </param>
/// <param name="Duration">Null if the fault lasts until the clients have made progress in spite of it.</param>
internal sealed record Fault(FaultKind Kind, string Role, int Index, TimeSpan? Duration = null)
{
    /// <summary>Whether the node stays down for the rest of the test, which saves the time of a restart.</summary>
    public bool IsPermanent { get; init; }

    public override string ToString() => $"{Kind} {Role}{(Duration is { } time ? $" for {time.TotalSeconds:0.0} s" : "")}";
}

/// <summary>Every fault of every role, in seeded order, in steps of one or two simultaneous faults.</summary>
internal static class FaultSchedule
{
    private static readonly FaultKind[] s_signals = [FaultKind.Kill, FaultKind.Terminate, FaultKind.Pause];

    private static readonly Dictionary<string, FaultKind[]> s_faults = new()
    {
        ["coordinator"] = [.. s_signals, FaultKind.CutFromPeers, FaultKind.CutFromEtcd, FaultKind.CutFromBucket],
        ["streamingnode"] = [.. s_signals, FaultKind.CutFromCoordinators, FaultKind.CutFromPeers, FaultKind.CutFromBucket],
        ["querynode"] = [.. s_signals, FaultKind.CutFromCoordinators, FaultKind.CutFromPeers, FaultKind.CutFromBucket],
        ["datanode"] = [.. s_signals, FaultKind.CutFromCoordinators, FaultKind.CutFromBucket],
        ["proxy"] = [.. s_signals, FaultKind.CutFromCoordinators],
        ["logstore"] = [.. s_signals, FaultKind.CutFromCoordinators, FaultKind.CutFromPeers],
        ["etcd"] = [FaultKind.Kill, FaultKind.Pause],
        ["minio"] = [FaultKind.Kill, FaultKind.Pause],
    };

    /// <summary>
    /// Faults last 1 to 13 s, so that some end before they are detected and others outlast every lease. Each step is then repeated with
    /// lasting faults, except those of etcd and MinIO, which have no replacement.
    /// </summary>
    public static List<Fault[]> Create(int seed, IEnumerable<string> roles)
    {
        var random = new Random(seed);
        var faults = roles.Distinct().SelectMany(role => s_faults[role], (role, kind) =>
            new Fault(kind, role, random.Next(6), TimeSpan.FromMilliseconds(random.Next(1_000, 13_000)))).ToArray();
        random.Shuffle(faults);
        var steps = new List<Fault[]>();
        for (var i = 0; i < faults.Length; i += steps[^1].Length)
        {
            var isPair = i + 1 < faults.Length && faults[i].Role != faults[i + 1].Role && random.Next(3) > 0;
            steps.Add(faults[i..(i + (isPair ? 2 : 1))]);
        }

        return [.. steps.SelectMany(step => new[] { step, Lasting(step) }).Where(step => step.Length > 0)];

        static Fault[] Lasting(Fault[] step) =>
            [.. step.Where(f => f.Role is not ("etcd" or "minio")).Select(f => f with { Duration = null })];
    }
}
