namespace MiniMilvus.StreamingNode.Ticks;

/// <summary>Whether idle ticks enter the log (<c>StreamingNode:TimeTickPersist</c>, decision 6).</summary>
public enum TimeTickPersistence
{
    /// <summary>Ticks are published in memory on demand; an idle channel writes nothing.</summary>
    Lazy,

    /// <summary>A tick is appended every interval, as older designs do; kept for comparison.</summary>
    All,
}
