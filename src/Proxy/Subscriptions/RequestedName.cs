using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>
/// The collection name or alias in a request. A stream reads one collection, so it must not pass a moment at which the name moved to
/// another (C1).
/// </summary>
/// <param name="collection">What the name referred to when the request arrived.</param>
internal sealed class RequestedName(string database, string name, CollectionRecord collection, Catalog catalog, FormerOwners owners)
{
    public CollectionId Collection => collection.Id;

    public string Path { get; } = $"{database}/{name}";

    private bool IsAlias => collection.Name != name;

    public bool WasLostBy(CollectionRecord? owner, Timestamp after = default) =>
        owner is not null && FormerName.WasLostAfter(owner, database, name, after);

    /// <summary>A stream follows a renamed collection, but not once writes to the name go elsewhere, even temporarily.</summary>
    /// <param name="since">The tick at which the stream started.</param>
    public void RequireRefersTo(CollectionRecord known, Timestamp since)
    {
        var snapshot = catalog.Current;
        var hasMoved = snapshot.FindCollection(database, name) is not { } found ? IsAlias && Exists(known.Id)
            : found.Id != known.Id ? Exists(known.Id) || (known.Database, known.Name) != (database, name)
            : WasLostBy(found, since) && OtherOwners(since).Any();
        if (hasMoved)
        {
            throw ResumeToken.CannotContinue($"'{name}' no longer refers to the collection of this stream, or did not in the meantime");
        }
    }

    /// <summary>Unlike a token, a start time does not say which collection the consumer has been reading.</summary>
    public void RequireNoOtherOwner(Timestamp since)
    {
        if (OtherOwners(since).Any(other => other.CreatedAt <= since))
        {
            throw ResumeToken.CannotContinue($"'{name}' has referred to another collection since the start time");
        }
    }

    /// <summary>Only a collection that was dropped and created again, empty, begins with unused subscription names.</summary>
    public void RequireNoneLeftBehind(List<SubscriptionRecord> leftBehind)
    {
        var wasCreatedWithName = !IsAlias && collection is { FormerNames: null, Restored: null };
        if (leftBehind.Find(s => !wasCreatedWithName || Exists(s.Collection)) is { } left)
        {
            throw ResumeToken.CannotContinue(
                $"'{name}' has moved to another collection since subscription '{left.Name}' was opened; drop the subscription");
        }
    }

    private IEnumerable<CollectionRecord> OtherOwners(Timestamp since) =>
        owners.Of(database, name).Where(owner => owner.Id != collection.Id && WasLostBy(owner, since));

    /// <summary>Otherwise its streams end with the drop.</summary>
    private bool Exists(CollectionId id) => catalog.Current.FindCollection(id)?.State == DdlState.Created;
}
