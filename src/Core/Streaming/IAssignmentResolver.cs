namespace MiniMilvus.Core.Streaming;

/// <summary>
/// Finds the owner of a pchannel (AssignmentService). Implementations cache; <see cref="InvalidateAsync"/> reports a wrong answer.
/// </summary>
public interface IAssignmentResolver
{
    ValueTask<(Catalog.ChannelAssignment Assignment, IStreamingHandler Handler)> ResolveAsync(PChannel channel, CancellationToken ct);

    /// <summary>
    /// Says that <paramref name="assignment"/> did not work; the next resolve waits for a newer one or gives up within a bound.
    /// </summary>
    ValueTask InvalidateAsync(Catalog.ChannelAssignment assignment, CancellationToken ct);

    /// <summary>Completes when <paramref name="assignment"/> may have been replaced: at once, if the resolver cannot watch it.</summary>
    ValueTask WaitForChangeAsync(Catalog.ChannelAssignment assignment, CancellationToken ct) => default;
}
