using System.Net;
using MiniMilvus.Engine;

namespace MiniMilvus.Host.Security;

/// <summary>Warns of an API that other machines reach without a login, and of a login that the public password opens.</summary>
internal static class ExposureWarning
{
    /// <param name="address">Of the API.</param>
    /// <param name="isRootPassword">Only asked where users log in, and so are known.</param>
    public static void Tell(HostOptions options, string address, Func<string, bool> isRootPassword, ILogger logger)
    {
        if (!options.Has(Roles.Proxy) || (!options.Security.AuthorizationEnabled && IPAddress.IsLoopback(IPAddress.Parse(options.Listen))))
        {
            return;
        }

        if (!options.Security.AuthorizationEnabled)
        {
            Log.OpenToAll(logger, address);
        }
        else if (isRootPassword(SecurityOptions.KnownRootPassword))
        {
            Log.KnownPassword(logger, address);
        }
    }
}
