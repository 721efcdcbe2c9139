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

    /// <summary>Whether clients must log in. Data that has required a login needs it set to either value from then on.</summary>
    public bool AuthorizationEnabled { get => ChosenAuthorization ?? false; init => ChosenAuthorization = value; }

    internal bool? ChosenAuthorization { get; private init; }

    /// <summary>Whom the server serves while <see cref="AuthorizationEnabled"/> is not set.</summary>
    public DefaultAccess DefaultAccess { get; init; } = OperatingSystem.IsLinux() ? DefaultAccess.Owner : DefaultAccess.Machine;

    internal bool ServesOnlyOwner => ChosenAuthorization is null && DefaultAccess == DefaultAccess.Owner;

    /// <summary>A root password shows that a login was intended.</summary>
    internal bool MayServeOtherMachines =>
        ChosenAuthorization is not null || (DefaultAccess == DefaultAccess.Everybody && DefaultRootPassword.Length == 0);

    /// <summary>
    /// The password of root, until users or roles are first changed. It also replaces a stored <c>Milvus</c>. A server with a login needs
    /// it unless another password has been stored.
    /// </summary>
    public string DefaultRootPassword { get; init; } = "";
}
