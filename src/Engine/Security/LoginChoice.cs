using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Security;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Security;

/// <summary>Only an explicit choice switches a login off. The metadata therefore records, for good, that one has been required.</summary>
internal static class LoginChoice
{
    public const string Variable = "MINIMILVUS__Common__Security__AuthorizationEnabled";

    private const string MetaKey = "login-required";

    /// <summary>The first cluster version that has the record.</summary>
    private const int RecordedSince = 9;

    public static MiniMilvusException Missing(string reason) => MiniMilvusException.Invalid(
        $"{reason}, so the login must be switched on or off: set the variable {Variable} to true, "
        + "or to false to let everybody who can connect read, change and delete all data");

    /// <summary>Call it before a port opens.</summary>
    public static async Task RequireAsync(IMetaStore meta, SecurityOptions security, CancellationToken ct)
    {
        if (security.ChosenAuthorization is null && await meta.GetAsync(MetaKey, ct) is not null)
        {
            throw Missing("this data has been protected by a login");
        }
    }

    /// <summary>Call it before a login protects the first request. It writes only once, so that a full disk stops no later start.</summary>
    public static async Task RecordAsync(IMetaStore meta, CancellationToken ct)
    {
        if (await meta.GetAsync(MetaKey, ct) is null)
        {
            await meta.TransactAsync([], [new MetaOperation.Put(MetaKey, "true"u8.ToArray())], ct);
        }
    }

    /// <summary>Earlier releases recorded nothing, so stored users or roles count as a login.</summary>
    public static async Task MigrateAsync(IMetaStore meta, int fromVersion, CancellationToken ct)
    {
        if (fromVersion < RecordedSince && await meta.GetAsync(CatalogKeys.Access, ct) is not null)
        {
            await RecordAsync(meta, ct);
        }
    }
}
