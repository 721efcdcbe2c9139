using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Wiring;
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

    /// <summary>
    /// Runs the server until a role fails. During an <see cref="Outage"/> it stops all roles and starts them again, so recovery follows the
    /// same path as after a crash.
    /// </summary>
    internal static async Task ServeAsync(HostOptions options, TextWriter output, TextWriter errors, CancellationToken ct)
    {
        await using var waiting = new WaitingPort(options);
        var hooks = new ServerHooks
        {
            StandingBy = () => waiting.State = "standby",
            WaitsForBucket = true,
            BeforeListening = waiting.DisposeAsync,
            Candidate = Candidate.OfProcess(options, TimeProvider.System),
        };
        string? reported = null;
        while (true)
        {
            waiting.State = "waiting";
            await (Outage.IsPossible(options) || options.Coordinator.EnableActiveStandby ? waiting.OpenAsync(ct) : Task.CompletedTask);
            Exception failure;
            try
            {
                await using var server = await MiniMilvusServer.StartAsync(options, hooks, ct);
                await output.WriteLineAsync(
                    $"MiniMilvus is ready: gRPC {server.GrpcAddress}, HTTP {server.HttpAddress}, data in {options.DataPlace}");
                (failure, reported) = (await server.Failed.WaitAsync(ct), null);
                if (!Outage.Explains(options, failure))
                {
                    return;
                }
            }
            catch (MiniMilvusException e) when (Outage.Explains(options, e))
            {
                failure = e;
            }
            catch (MiniMilvusException e) when (options.Roles != Roles.All)
            {
                throw new MiniMilvusException(e.Kind, e.Reason, $"{Describe(options)} cannot start: {e.Message}", e);
            }

            if (failure.Message != reported)
            {
                await errors.WriteLineAsync($"minimilvus: waiting, and retrying until it succeeds: {reported = failure.Message}");
            }

            // Another coordinator may have taken over.
            options = options with { Coordinator = options.Coordinator with { EnableActiveStandby = true } };
            await Task.Delay(HostLimits.OutagePause, TimeProvider.System, ct);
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
