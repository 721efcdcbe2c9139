using System.ComponentModel.DataAnnotations;

namespace MiniMilvus.Host.Security;

/// <summary>Milvus's <c>tls</c>: PEM files. They are read again when they change.</summary>
public sealed record TlsOptions
{
    /// <summary>The server's certificate, followed by those between it and its authority.</summary>
    public string ServerPemPath { get; init; } = "";

    public string ServerKeyPath { get; init; } = "";

    /// <summary>The authorities of clients' certificates, in mode 2.</summary>
    public string CaPemPath { get; init; } = "";
}
