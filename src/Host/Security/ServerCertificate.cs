using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine;

namespace MiniMilvus.Host.Security;

/// <summary>
/// The certificate that clients are shown. Its files are looked at again while connections come; new ones that are no good (half written,
/// expired, of another key) are told once, and the old ones stay in use.
/// </summary>
internal sealed class ServerCertificate
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);
    private readonly TlsOptions _options;
    private readonly bool _asksClients;
    private readonly TimeProvider _time;
    private readonly string _section;
    private readonly Action<SslServerAuthenticationOptions>? _check;
    private readonly Lock _lock = new();
    private Pem _pem;
    private SslServerAuthenticationOptions _current;
    private long _lookedAt;

    /// <summary>Errors: Invalid when a file is missing, expired or does not fit the others.</summary>
    /// <param name="section">The settings' section, for error messages.</param>
    /// <param name="check">Throws Invalid to reject files that loaded.</param>
    public ServerCertificate(
        TlsOptions options, bool asksClients, TimeProvider time, string section = "Tls",
        Action<SslServerAuthenticationOptions>? check = null)
    {
        (_section, _check) = (section, check);
        (_options, _asksClients, _time, _lookedAt) = (options, asksClients, time, time.GetTimestamp());
        _pem = Read();
        _current = Load(_pem);
    }

    public SslServerAuthenticationOptions Current(ILogger logger)
    {
        lock (_lock)
        {
            if (_time.GetElapsedTime(_lookedAt) >= s_interval)
            {
                _lookedAt = _time.GetTimestamp();
                Renew(logger);
            }

            return _current;
        }
    }

    private void Renew(ILogger logger)
    {
        try
        {
            var found = Read();
            if (found != _pem)
            {
                _pem = found; // Also when it is no good: so that it is told once.
                _current = Load(found);
                Log.CertificateRenewed(logger, _options.ServerPemPath);
            }
        }
        catch (MiniMilvusException e)
        {
            Log.CertificateRefused(logger, e.Message);
        }
    }

    private Pem Read() => new(
        Read($"{_section}:ServerPemPath", _options.ServerPemPath), Read($"{_section}:ServerKeyPath", _options.ServerKeyPath),
        _asksClients ? Read($"{_section}:CaPemPath", _options.CaPemPath) : "");

    private static string Read(string setting, string path)
    {
        try
        {
            return path.Length > 0
                ? File.ReadAllText(path)
                : throw MiniMilvusException.Invalid($"setting {setting}: expected a PEM file, because TLS is enabled; found none");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new MiniMilvusException(ErrorKind.Invalid, ErrorReason.InvalidParameter,
                $"setting {setting}: expected a PEM file, '{path}' cannot be read: {e.Message}", e);
        }
    }

    private SslServerAuthenticationOptions Load(Pem pem)
    {
        var chain = new X509Certificate2Collection();
        X509Certificate2 own;
        try
        {
            chain.ImportFromPem(pem.Certificate);
            using var parsed = X509Certificate2.CreateFromPem(pem.Certificate, pem.Key);
            // Through PKCS #12: some platforms do not present a key that was never stored.
            own = X509CertificateLoader.LoadPkcs12(parsed.Export(X509ContentType.Pkcs12), null);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new MiniMilvusException(
                ErrorKind.Invalid, ErrorReason.InvalidParameter,
                $"TLS: expected a certificate in '{_options.ServerPemPath}' and its key in '{_options.ServerKeyPath}', found: {e.Message}",
                e);
        }

        var now = _time.GetUtcNow();
        if (now > own.NotAfter.ToUniversalTime() || now < own.NotBefore.ToUniversalTime())
        {
            var (from, until) = (own.NotBefore.ToUniversalTime(), own.NotAfter.ToUniversalTime());
            var validity = FormattableString.Invariant($"from {from:yyyy-MM-dd HH:mm}Z to {until:yyyy-MM-dd HH:mm}Z");
            throw MiniMilvusException.Invalid(
                $"TLS: expected a certificate that is valid now, but '{_options.ServerPemPath}' is valid {validity}");
        }

        var loaded = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true),
            ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
            ClientCertificateRequired = _asksClients,
            CertificateChainPolicy = _asksClients ? PolicyOf(pem.Authorities) : null,
        };
        _check?.Invoke(loaded);
        return loaded;
    }

    private X509ChainPolicy PolicyOf(string authorities)
    {
        var expected = $"setting {_section}:CaPemPath: expected certificates in '{_options.CaPemPath}'";
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        try
        {
            policy.CustomTrustStore.ImportFromPem(authorities);
        }
        catch (CryptographicException e)
        {
            throw MiniMilvusException.Invalid($"{expected}, found: {e.Message}");
        }

        return policy.CustomTrustStore.Count > 0 ? policy : throw MiniMilvusException.Invalid($"{expected}, found none");
    }

    /// <summary>What the files say.</summary>
    private sealed record Pem(string Certificate, string Key, string Authorities);
}
