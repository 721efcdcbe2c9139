using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;

namespace MiniMilvus.Host.Cli;

/// <summary>
/// <c>minimilvus run</c>: starts the roles, says where they listen, stops on SIGTERM and Ctrl-C, or with the program that started it.
/// </summary>
internal static class RunVerb
{
    /// <param name="logStores">How many log stores to start beside it.</param>
    /// <param name="parent">A stream that ends when the program that started this one does; null when nobody's end matters.</param>
    public static async Task<int> RunAsync(HostOptions options, int logStores, Stream? parent, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, s => Stop(s, stop));
        // A terminal sends Ctrl-C to the parent too, which stops this process when it is done with it.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, s => Stop(s, parent is null ? stop : null));
        if (parent is not null)
        {
            // The read blocks for as long as the server runs: a thread of its own, not one of the pool's few.
            new Thread(() => StopAtEnd(parent, stop)) { IsBackground = true, Name = "stdin" }.Start();
        }

        options = logStores > 0 ? TrialStores.Fit(options) : options;
        using var collection = IdleCollection.Start(TimeProvider.System);
        using var stores = new TrialStores(options, logStores, Console.Out);
        try
        {
            await ServeAsync(options, Console.Out, Console.Error, stop.Token);
            return 1;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
    }

    /// <summary>Runs the server until a role fails for another reason than an outage. The log has that failure.</summary>
    internal static async Task ServeAsync(HostOptions options, TextWriter output, TextWriter errors, CancellationToken ct)
    {
        await using var ports = new KestrelPorts(options);
        var loop = new OutageLoop(ports, Announce, reason => errors.WriteLine($"minimilvus: {reason}"));
        try
        {
            await loop.RunAsync(ports.Setup, ct);
        }
        catch (MiniMilvusException e) when (!options.IsStandalone)
        {
            throw new MiniMilvusException(e.Kind, e.Reason, $"{Describe(options)} cannot start: {e.Message}", e);
        }

        void Announce()
        {
            var addresses = ports.Announce();
            output.WriteLine($"MiniMilvus is ready: gRPC {addresses.Grpc}, HTTP {addresses.Http}, data in {options.DataPlace}");
        }
    }

    private static string Describe(HostOptions options)
    {
        var (host, port) = options.RolePort > 0 ? (options.RoleListen, options.RolePort) : (options.Listen, options.GrpcPort);
        var coordinator = options.Has(Roles.Coordinator) || options.CoordinatorAddress.Length == 0
            ? ""
            : $" (coordinator {options.CoordinatorAddress})";
        return port > 0 ? $"{options.Roles} at {host}:{port}{coordinator}" : $"{options.Roles} at {host}{coordinator}";
    }

    private static void StopAtEnd(Stream parent, CancellationTokenSource stop)
    {
        try
        {
            parent.CopyTo(Stream.Null);
            stop.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // It has stopped for another reason.
        }
    }

    private static void Stop(PosixSignalContext signal, CancellationTokenSource? stop)
    {
        signal.Cancel = true;
        stop?.Cancel();
    }
}
