namespace MiniMilvus.Core.Query;

/// <summary>What a read spends its time on. If it is in several phases at once, the first of them gets the time.</summary>
internal enum ReadPhase
{
    /// <summary>Evaluating the filter, or waiting for the text index that it needs.</summary>
    Filtering,

    /// <summary>Waiting for a shard or a segment to load, or reading a cold segment.</summary>
    Loading,

    /// <summary>Waiting for a log's owner to confirm a tick, or for a shard to apply the log.</summary>
    Log,

    /// <summary>A call to a query node in another process. Its reply divides this time among the other phases.</summary>
    Remote,

    /// <summary>Finding rows and fetching their fields, including the wait for a thread.</summary>
    Searching,
}
