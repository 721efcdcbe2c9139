namespace MiniMilvus.Client;

/// <summary>The state of a compaction.</summary>
public enum CompactionState
{
    /// <summary>The compaction has failed. The protocol has no other state for that.</summary>
    Undefined = 0,
    /// <summary>In progress.</summary>
    Executing = 1,
    /// <summary>Finished, or unknown to the server.</summary>
    Completed = 2,
}
