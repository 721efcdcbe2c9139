using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>The user of a call. A stream outlives the check at its start, so it asks again before it sends anything (C6).</summary>
internal sealed class Caller(ServerCallContext context, AccessControl access)
{
    /// <summary>Empty without authentication.</summary>
    public string User { get; } = context.UserState.TryGetValue(AccessInterceptor.UserKey, out var user) ? (string)user : "";

    public string Peer => context.Peer;

    public bool IsAdministrator => User.Length == 0 || access.IsAdministrator(User);

    public bool MayUse(SubscriptionRecord subscription) => subscription.Owner == User || IsAdministrator;

    /// <inheritdoc cref="Access.ReadableSince"/>
    public Timestamp ReadableSince(CollectionRecord collection) =>
        IsAdministrator ? Timestamp.Zero : access.PermissionsOf(User).ReadableSince(collection);

    /// <exception cref="RpcException">The user may no longer make this request.</exception>
    public void Authorize(IMessage request)
    {
        if (User.Length > 0)
        {
            new AccessInterceptor(access).Authorize(context, request);
        }
    }
}
