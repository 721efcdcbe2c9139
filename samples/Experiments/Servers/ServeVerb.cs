using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Host.Cli;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Experiments;

/// <summary>
/// The child's side of <see cref="ServerProcess"/>: the real server with instruments attached. It exits when its standard input closes, so
/// it cannot outlive its parent.
/// </summary>
internal static class ServeVerb
{
    public const string Name = "serve";

    /// <summary>The entry point of the native build (<c>--native</c>). Without instruments, it has the server's own commands.</summary>
    public static Task<int> Main(string[] args)
    {
        Gen0Size.Enlarge();
        return args is [Name] ? RunAsync() : CommandLine.RunAsync(args);
    }

    public static async Task<int> RunAsync()
    {
        // A terminal sends Ctrl-C to this process too. The parent ends it after cleaning up.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => signal.Cancel = true);
        var request = JsonSerializer.Deserialize(Console.ReadLine()!, ServerJson.Default.ServerRequest)!;
        var (trace, lag) = (new StationTrace(request.Trace), new LaggingReader.Control());
        CountingObjectStore? objects = null;
        StartStage[] stages = [];
        var (leaseWait, stop) = (TimeSpan.Zero, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        new Thread(Obey) { IsBackground = true }.Start();
        try
        {
            var options = ServerSettings.Parse(request.Settings).Options;
            var hooks = new ServerHooks
            {
                Stations = trace,
                Objects = store => objects = new CountingObjectStore(store),
                QueryLog = reader => new LaggingReader(reader, lag, Clock.Real),
                WaitedForLease = wait => leaseWait = wait,
            };
            await using (var server = await MiniMilvusServer.StartAsync(options, hooks, default))
            {
                stages = [.. server.StartTimes.Stages.Select(stage => new StartStage(stage.Name, stage.Duration.TotalMilliseconds))];
                Reply(true);
                if (await Task.WhenAny(server.Failed, stop.Task) != stop.Task)
                {
                    await Console.Error.WriteLineAsync((await server.Failed).Message);
                    return 1;
                }
            }

            Reply(true);
            await Task.Delay(Timeout.Infinite); // A successor that saw this process exit would not need its release of the lease.
        }
        catch (MiniMilvusException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
        }

        return 1;

        void Obey()
        {
            while (Console.ReadLine() is { } line)
            {
                switch (JsonSerializer.Deserialize(line, ServerJson.Default.ServerCommand))
                {
                    case ServerCommand.Trace command:
                        Reply(trace.Restart(command.Stations));
                        break;
                    case ServerCommand.ReadGauge command:
                        Reply(ReadGauge(command.Name));
                        break;
                    case ServerCommand.Lag command:
                        (lag.Seconds, lag.DropsSignalledTicks) = (command.Milliseconds / 1000, command.DropsSignalledTicks);
                        Reply(true);
                        break;
                    case ServerCommand.ReadLeaseWait:
                        Reply(leaseWait.TotalMilliseconds);
                        break;
                    case ServerCommand.ReadStages:
                        Reply(stages);
                        break;
                    case ServerCommand.Stop:
                        stop.SetResult();
                        break;
                    case ServerCommand.CountRequests command:
                        Reply(objects!.ByClass.Where(c => c.Key.StartsWith(command.Prefix, StringComparison.Ordinal))
                            .Aggregate(default(ObjectRequestTotals), (sum, c) => sum + c.Value));
                        break;
                }
            }

            Environment.Exit(0);
        }
    }

    private static long ReadGauge(string name)
    {
        long? found = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name)
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => found = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return found ?? throw new InvalidOperationException($"the server has no gauge {name}");
    }

    private static void Reply<T>(T value) => Console.WriteLine(JsonSerializer.Serialize(value, typeof(T), ServerJson.Default));
}
