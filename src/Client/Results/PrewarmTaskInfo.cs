namespace MiniMilvus.Client;

/// <summary>A task that <see cref="MilvusCollection.PrewarmAsync"/> started.</summary>
/// <param name="State">The state.</param>
/// <param name="Progress">The progress of the slowest replica, in percent.</param>
/// <param name="ErrorMessage">The cause of a failure; otherwise empty.</param>
public sealed record PrewarmTaskInfo(PrewarmState State, int Progress, string ErrorMessage);
