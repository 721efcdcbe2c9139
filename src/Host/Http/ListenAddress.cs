using System.Net;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Http;

/// <summary>The address of the API and HTTP ports. Other machines may reach them only if the operator has decided on the login.</summary>
internal static class ListenAddress
{
    public static IPAddress Of(HostOptions options)
    {
        var address = IPAddress.Parse(options.Listen);
        if (!IPAddress.IsLoopback(address) && options.Security.ChosenAuthorization is null)
        {
            throw MiniMilvusException.Invalid($"other machines can reach {address}, so the login must be switched on or off: "
                + "set the variable MINIMILVUS__Common__Security__AuthorizationEnabled to true, "
                + "or to false to let everybody who can connect read, change and delete all data");
        }

        return address;
    }
}
