namespace MiniMilvus.EndToEnd;

/// <summary>One server with TLS, for the tests of a class that need no other.</summary>
public sealed class TlsServer : IAsyncLifetime
{
    private readonly DataFolder _folder = new();

    internal CertificateFolder Files { get; } = new();

    internal ServerProcess Process { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Process = await ServerProcess.HostAsync(_folder.Data, Settings(Files, 1));

    public async ValueTask DisposeAsync()
    {
        await (Process?.DisposeAsync() ?? default);
        Files.Dispose();
        _folder.Dispose();
    }

    internal static string[] Settings(CertificateFolder files, int mode) =>
        ["--common.security.tlsMode", $"{mode}", "--tls.serverPemPath", files.Server, "--tls.serverKeyPath", files.ServerKey,
            "--tls.caPemPath", files.Authority];
}
