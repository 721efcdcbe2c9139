using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Catalog;

/// <summary>The user who sent a command, and the collection for which the proxy authorized it.</summary>
public sealed record Requester(string User, CollectionId Collection)
{
    /// <summary>A command names its collection, and a concurrent request may have given that name to another one.</summary>
    public void RequireAuthorized(CollectionRecord found)
    {
        if (found.Id != Collection)
        {
            throw MiniMilvusException.Unavailable("the collection name or alias was reassigned during the request; try again");
        }
    }

    /// <summary>Applies <see cref="FairShare"/>.</summary>
    /// <param name="owners">The owner of each item that counts toward the limit.</param>
    public void RequireShare(IEnumerable<string?> owners, int limit, string what, ErrorReason reason)
    {
        var all = owners.ToList();
        FairShare.Require(User, all.Count(owner => owner == User), limit - all.Count, what, reason);
    }
}
