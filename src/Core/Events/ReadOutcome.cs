namespace MiniMilvus.Core.Events;

/// <summary>How a read ended.</summary>
public enum ReadOutcome
{
    Completed,
    Failed,

    /// <summary>A timeout of the server ended it.</summary>
    TimedOut,

    /// <summary>Its caller gave up. A client whose deadline expires cancels the call, so the server cannot tell the two apart.</summary>
    Cancelled,
}
