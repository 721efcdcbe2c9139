namespace MiniMilvus.Course;

/// <summary>Is told what passes between the parts of one server. The checker's rules are written against these calls.</summary>
internal abstract class Observer
{
    /// <summary>A task that nobody awaits has failed.</summary>
    public abstract void Failed(Exception error);

    public virtual void Opened(IReadOnlyList<Message> recovered) { }

    public virtual void Submitting(Message message) { }

    public virtual void Submitted(Message message, Task acknowledgment) { }

    public virtual void Appending(IReadOnlyList<Message> group) { }

    public virtual void Placed(IReadOnlyList<Message> group, string segment, int index) { }

    public virtual void Appended(IReadOnlyList<Message> group, Exception? error) { }

    public virtual void Ticking(long timestamp) { }

    public virtual void Published(Message message) { }

    public virtual void Reading(Link reader, long after) { }

    public virtual void Delivered(Link reader, Message message) { }

    public virtual void Applied() { }

    /// <summary>Returns what the query node gets in place of this new segment.</summary>
    public virtual ISegment Created(ISegment segment) => segment;

    public virtual IGraphIndex Created(IGraphIndex index, Graph graph) => index;

    public virtual ILifecycleDataNode Created(ILifecycleDataNode node) => node;

    public virtual ILifecycleQueryNode Created(ILifecycleQueryNode node) => node;

    public virtual void Searching(IQueryNode node, long at) { }

    public virtual void Committed(CatalogState catalog) { }

    public virtual void Truncating(long timestamp) { }

    public virtual void HandedOff(IQueryNode node) { }
}
