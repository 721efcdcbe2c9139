namespace MiniMilvus.StreamingNode.Ticks;

/// <summary>Whether periodic ticks are written to the log (<c>StreamingNode:TimeTickPersist</c>, decision 6).</summary>
public enum TimeTickPersistence
{
    /// <summary>Ticks are published in memory on demand; an idle channel writes nothing.</summary>
    Lazy,

    /// <summary>A tick is appended at a fixed interval, even on an idle channel. This older design is kept for comparison.</summary>
    All,
}
