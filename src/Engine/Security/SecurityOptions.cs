using System.ComponentModel.DataAnnotations;

namespace MiniMilvus.Host.Security;

/// <summary>Milvus's <c>common.security</c>.</summary>
public sealed record SecurityOptions
{
    /// <summary>The API's port: 0 = plain text, 1 = TLS, 2 = TLS, and clients show a certificate, too.</summary>
    [Range(0, 2)]
    public int TlsMode { get; init; }

    /// <summary>Whether connections between roles use mutual TLS (<see cref="InternalTlsOptions"/>).</summary>
    public bool InternalTlsEnabled { get; init; }

    /// <summary>
    /// Whether clients have to log in, and may do what their roles may. A server listens only on loopback until it is set to either value.
    /// </summary>
    public bool AuthorizationEnabled { get => ChosenAuthorization ?? false; init => ChosenAuthorization = value; }

    internal bool? ChosenAuthorization { get; private init; }

    /// <summary>Whether the ports accept only local connections from the account that runs the server (on Linux, also root).</summary>
    public bool OwnerOnly { get; init; }

    /// <summary>
    /// The password of root, until users or roles are first changed. It also replaces a stored <c>Milvus</c>. A server with a login needs
    /// it unless another password has been stored.
    /// </summary>
    public string DefaultRootPassword { get; init; } = "";
}
