namespace MiniMilvus.Storage.Meta;

/// <summary>A process that wants to own the metadata in a bucket.</summary>
/// <param name="Process">Its <see cref="ProcessMark"/>.</param>
/// <param name="Nonce">Random letters and digits, which distinguish its objects from those of any other owner.</param>
internal sealed record BucketOwner(string Process, string Nonce)
{
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(4);
    public static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(8);

    /// <summary>Longer than the lease, to allow for clocks whose rates differ by 10%.</summary>
    public static readonly TimeSpan TakeoverDelay = TimeSpan.FromSeconds(9);

    /// <summary>
    /// Without a lease, a takeover is immediate, and every read asks the bucket. All owners of a journal must agree on this.
    /// </summary>
    public bool HasLease { get; init; } = true;

    /// <summary>How often a candidate looks for a heartbeat, and an owner without a lease for its fence.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>False only for a process that is known to have exited. Its lease need not be waited for.</summary>
    public Func<string, bool> IsAlive { get; init; } = _ => true;

    /// <summary>Called with the current owner's name before waiting for its lease.</summary>
    public Action<string>? Waiting { get; init; }

    /// <summary>Called when that owner first renews its lease. It may throw to end the wait.</summary>
    public Action<string>? FoundAlive { get; init; }

    /// <summary>Called once if the store stops before it is disposed. After a takeover, the error is Fenced.</summary>
    public Action<Exception>? Failed { get; init; }

    public string Id => $"{Nonce} {Process}";

    public static string ProcessOf(string id) => id.Split(' ', 2)[^1];
}
