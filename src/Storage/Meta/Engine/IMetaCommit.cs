namespace MiniMilvus.Storage.Meta;

/// <summary>Makes the records of a <see cref="MetaEngine"/> durable in order: in a folder, in a bucket, or not at all.</summary>
internal interface IMetaCommit
{
    /// <summary>Throws Unavailable while no change can be stored. Called under the engine's lock, before the change is made.</summary>
    /// <param name="isGrowth">Whether the change adds keys. Other changes may free space, so they are rejected later.</param>
    void RequireRoom(bool isGrowth);

    /// <summary>
    /// Takes the next record, under the engine's lock. The task ends when it is durable, after <paramref name="publish"/> was called.
    /// </summary>
    Task Append(MetaRecord record, Action publish, CancellationToken ct);

    /// <summary>Ends when everything appended so far is durable.</summary>
    Task SettledAsync(CancellationToken ct);

    /// <summary>Starts the work; called outside the engine's lock.</summary>
    void Kick();
}
