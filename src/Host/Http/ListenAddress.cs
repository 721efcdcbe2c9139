using System.Net;
using MiniMilvus.Engine.Security;

namespace MiniMilvus.Host.Http;

/// <summary>The address of the API and HTTP ports. Other machines may reach them only if the operator has decided on the login.</summary>
internal static class ListenAddress
{
    public static IPAddress Of(HostOptions options)
    {
        var address = IPAddress.Parse(options.Listen);
        if (!IPAddress.IsLoopback(address) && !options.Security.MayServeOtherMachines)
        {
            throw LoginChoice.Missing($"other machines can reach {address}");
        }

        return address;
    }
}
