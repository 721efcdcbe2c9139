using MiniMilvus.Storage.Etcd;

namespace MiniMilvus.Host;

/// <summary>The etcd, for <see cref="MetaType.Etcd"/>. Only the coordinator talks to it; the other roles ask the coordinator.</summary>
public sealed record EtcdSettings : EtcdOptions
{
    /// <summary>
    /// How long the coordinator's ownership outlives it. A restart on the same machine does not wait for it. If this is not set,
    /// <c>minimilvus run</c> with a standby uses <c>Coordinator:FailoverTimeout</c> instead.
    /// </summary>
    public TimeSpan SessionTimeToLive { get; init; } = TimeSpan.FromSeconds(10);
}
