using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Host.Security;
using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Engine.Composition;

/// <summary>A login protects nothing while root has the password that everybody knows, so it has no default.</summary>
internal static class RootLogin
{
    /// <summary>Without a login, root's password protects nothing. A client that changes it names the default as the old one.</summary>
    public static string PasswordOf(SecurityOptions security) =>
        security is { AuthorizationEnabled: false, DefaultRootPassword: "" } ? RootPassword.Public : security.DefaultRootPassword;

    /// <summary>The other roles start without it: they only serve /webui/, which then rejects root.</summary>
    public static void RequirePassword(HostOptions options, AccessControl access)
    {
        if (options.Has(Roles.Proxy) && !access.HasRootPassword())
        {
            throw MiniMilvusException.Invalid("a login is required, but root has no password yet: "
                + "set the variable MINIMILVUS__Common__Security__DefaultRootPassword to a password of your choice");
        }
    }
}
