namespace MiniMilvus.Woodpecker;

/// <summary>How old writers are fenced on object storage.</summary>
public enum ObjectFence
{
    /// <summary>Put-if-absent: exactly one of several puts to a key succeeds.</summary>
    ConditionalPut,

    /// <summary>
    /// For stores without conditional puts: before it acknowledges entries, the writer checks that it still holds a lock in the metadata
    /// store.
    /// </summary>
    Lock,
}
