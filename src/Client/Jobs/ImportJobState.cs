namespace MiniMilvus.Client;

/// <summary>The state of an import job.</summary>
public enum ImportJobState
{
    /// <summary>Not started.</summary>
    Pending,
    /// <summary>In progress. No row is visible yet.</summary>
    Importing,
    /// <summary>All rows are visible.</summary>
    Completed,
    /// <summary>The job left no rows. See <see cref="ImportJobInfo.Reason"/>.</summary>
    Failed,
}
