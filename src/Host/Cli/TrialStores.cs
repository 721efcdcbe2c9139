using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Host.Http;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Host.Cli;

/// <summary>
/// <c>run --log-stores 3</c>: runs log stores as child processes of the server, to try out failures on one machine. They exit with the
/// server, because that closes their standard input.
/// </summary>
internal sealed class TrialStores : IDisposable
{
    private const int SecretDigits = 32;
    private readonly List<Process> _processes = [];

    /// <summary>The server's settings. If its API requires a login or TLS, the stores use a separate port and a secret.</summary>
    public static HostOptions Fit(HostOptions options)
    {
        options = options with { Woodpecker = options.Woodpecker with { Storage = WoodpeckerStorage.Quorum } };
        if (PortPolicy.AreOne(options))
        {
            return options.GrpcPort > 0 ? options : throw MiniMilvusException.Invalid(
                "--log-stores: expected a fixed gRPC port for the log stores to connect to, found --grpc-port 0");
        }

        return options with
        {
            RolePort = options.RolePort > 0 ? options.RolePort : FreePort(IPAddress.Parse(options.RoleListen)),
            RoleSecret = options.RoleSecret.Length > 0 ? options.RoleSecret : RandomNumberGenerator.GetHexString(SecretDigits),
        };
    }

    public TrialStores(HostOptions options, int count, TextWriter output)
    {
        var (address, port) = PortPolicy.AreOne(options) ? (options.Listen, options.GrpcPort) : (options.RoleListen, options.RolePort);
        for (var i = 1; i <= count; i++)
        {
            var folder = Path.Combine(Path.GetFullPath(options.DataFolder), $"store-{i}");
            string[] command =
            [
                .. ProcessLauncher.Self, "run", "--roles", "LogStore", "--data", folder, "--grpc-port", "0", "--http-port", "0",
                "--log-level", "Warning", "--exit-on-stdin-close",
                "--coordinator", new IPEndPoint(IPAddress.Parse(address), port).ToString(),
                .. options.Security.ChosenAuthorization is { } login
                    ? ["--common.security.authorizationEnabled", $"{login}"]
                    : Array.Empty<string>(),
                .. !options.Security.InternalTlsEnabled ? Array.Empty<string>() :
                [
                    "--common.security.internalTlsEnabled", "true", "--internalTls.sni", options.InternalTls.Sni,
                    "--internalTls.serverPemPath", options.InternalTls.ServerPemPath,
                    "--internalTls.serverKeyPath", options.InternalTls.ServerKeyPath,
                    "--internalTls.caPemPath", options.InternalTls.CaPemPath,
                ],
            ];
            var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true };
            // Not among the arguments, which other users of the machine can read.
            start.Environment["MINIMILVUS__RoleSecret"] = options.RoleSecret;
            var process = ChildProcess.Start(start, onOutput: static _ => { });
            _processes.Add(process);
            output.WriteLine(
                $"log store {i}: process {process.Id}, data in {folder} (kill -9 {process.Id} loses nothing; killing two stops writes)");
        }
    }

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.StandardInput.Close();
            process.Dispose();
        }
    }

    private static int FreePort(IPAddress address)
    {
        using var listener = new TcpListener(address, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
