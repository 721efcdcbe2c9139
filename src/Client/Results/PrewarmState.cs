namespace MiniMilvus.Client;

/// <summary>The state of a prewarm task.</summary>
public enum PrewarmState
{
    /// <summary>Unknown.</summary>
    None = 0,
    /// <summary>No query node has started.</summary>
    Pending = 1,
    /// <summary>In progress.</summary>
    Warming = 2,
    /// <summary>Every replica has fetched the loaded data.</summary>
    Completed = 3,
    /// <summary>See <see cref="PrewarmTaskInfo.ErrorMessage"/>.</summary>
    Failed = 4,
}
