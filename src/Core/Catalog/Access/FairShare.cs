using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Keeps one user from using up a shared limit: a user may take more only while holding less than is still free. One user thus gets half
/// of the limit, the next one half of the rest, and so on.
/// </summary>
public static class FairShare
{
    /// <param name="user">Null for an administrator and without authentication. Only the limit itself applies then.</param>
    /// <param name="reason">RateLimited if capacity is freed over time, which makes the error retriable.</param>
    public static void Require(string? user, long held, long free, string what, ErrorReason reason)
    {
        if (user is not null && held >= free)
        {
            var message = $"user {user} already has {held} {what}; the remaining {free} are reserved for other users";
            throw reason == ErrorReason.RateLimited
                ? MiniMilvusException.Unavailable(reason, message)
                : MiniMilvusException.Invalid(reason, message);
        }
    }
}
