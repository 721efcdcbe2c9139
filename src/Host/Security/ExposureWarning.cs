using System.Net;
using MiniMilvus.Engine;

namespace MiniMilvus.Host.Security;

/// <summary>What is said at the start of a server whose API other machines reach, and may use as they like.</summary>
internal static class ExposureWarning
{
    /// <param name="address">Of the API.</param>
    /// <param name="isRootPassword">Only asked where users log in, and so are known.</param>
    public static void Tell(HostOptions options, string address, Func<string, bool> isRootPassword, ILogger logger)
    {
        if (!options.Has(Roles.Proxy) || IPAddress.IsLoopback(IPAddress.Parse(options.Listen)))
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
