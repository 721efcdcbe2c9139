namespace MiniMilvus.Host;

/// <summary>The roles that a process can run.</summary>
[Flags]
public enum Roles
{
    None = 0,
    Coordinator = 1,
    StreamingNode = 2,
    QueryNode = 4,
    DataNode = 8,
    Proxy = 16,
    /// <summary>Keeps the active end of the log, for <c>Woodpecker:Storage:Type</c> Quorum; no part of <see cref="All"/>.</summary>
    LogStore = 32,
    All = Coordinator | StreamingNode | QueryNode | DataNode | Proxy,
}
