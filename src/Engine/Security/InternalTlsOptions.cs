namespace MiniMilvus.Host.Security;

/// <summary>Milvus's <c>internaltls</c>: the PEM files for mutual TLS between roles. They are reloaded when they change.</summary>
public sealed record InternalTlsOptions
{
    /// <summary>The certificate that this process presents as both server and client, followed by any intermediates.</summary>
    public string ServerPemPath { get; init; } = "";

    public string ServerKeyPath { get; init; } = "";

    /// <summary>The certificate authorities that this process trusts.</summary>
    public string CaPemPath { get; init; } = "";

    /// <summary>The DNS name that every role's certificate must have. Addresses are not checked, because they change.</summary>
    public string Sni { get; init; } = "localhost";
}
