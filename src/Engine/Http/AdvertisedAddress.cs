using System.Buffers;
using System.Net;
using MiniMilvus.Host;

namespace MiniMilvus.Engine.Http;

/// <summary>The address that a process registers for other roles, which <see cref="HostOptions.RoleAdvertise"/> overrides.</summary>
internal static class AdvertisedAddress
{
    public const string Expected = "HOST or HOST:PORT at which other roles reach this process, such as node-1 or [fd00::1]:19540";

    private static readonly SearchValues<char> s_separators = SearchValues.Create("/\\@?#, ");

    public static bool IsValid(string setting) => setting.Length == 0
        || (!setting.AsSpan().ContainsAny(s_separators) && !setting.EndsWith(':') && Parse(setting) is { Port: not 0 } uri
            && uri.HostNameType is UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6
            && uri.Host is not ("0.0.0.0" or "[::]"));

    /// <param name="bound">HOST:PORT that the internal services listen on.</param>
    public static string Of(HostOptions options, string bound) => options.RoleAdvertise.Length == 0 ? bound
        : Parse(options.RoleAdvertise)!.Port > 0 ? options.RoleAdvertise
        : $"{options.RoleAdvertise}:{Parse(bound)!.Port}";

    /// <summary>A local address with the IP address that the internal services listen on.</summary>
    public static string LocalOf(HostOptions options, string advertised) =>
        options.RoleAdvertise.Length == 0 ? advertised : new IPEndPoint(IPAddress.Parse(options.RoleListen), 0).ToString();

    /// <summary>The scheme has no default port, so a missing port is -1.</summary>
    private static Uri? Parse(string address) => Uri.TryCreate($"tcp://{address}", UriKind.Absolute, out var uri) ? uri : null;
}
