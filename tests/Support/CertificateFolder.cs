using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MiniMilvus.Tests;

/// <summary>A certificate authority of the test's own, and what it signed for 127.0.0.1 and for a client: PEM files.</summary>
public sealed class CertificateFolder : IDisposable
{
    private static readonly DateTimeOffset From = DateTimeOffset.UtcNow.AddDays(-1);
    private static readonly DateTimeOffset Until = From.AddDays(30);
    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly X509Certificate2 _authority;
    private byte _serial;

    public CertificateFolder()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=MiniMilvus test authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        _authority = request.CreateSelfSigned(From, Until);
        File.WriteAllText(Authority, _authority.ExportCertificatePem());
        SignServer(Until);
        Sign("client", Client, ClientKey, Until);
    }

    public string Authority => Path.Combine(_folder.Path, "ca.pem");

    public string Server => Path.Combine(_folder.Path, "server.pem");

    public string ServerKey => Path.Combine(_folder.Path, "server.key");

    public string Client => Path.Combine(_folder.Path, "client.pem");

    public string ClientKey => Path.Combine(_folder.Path, "client.key");

    /// <summary>A new certificate and key in the place of the server's old ones.</summary>
    public void SignServer(DateTimeOffset until) => Sign("server", Server, ServerKey, until);

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Delete();
    }

    private void Sign(string name, string file, string keyFile, DateTimeOffset until)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
        // For servers and clients: etcd calls itself with the server's certificate.
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1"), new("1.3.6.1.5.5.7.3.2")], false));
        using var signed = request.Create(_authority, From, until, [++_serial]);
        File.WriteAllText(file, signed.ExportCertificatePem());
        File.WriteAllText(keyFile, key.ExportPkcs8PrivateKeyPem());
    }
}
