using System.Runtime.InteropServices;
using MiniMilvus.Mutations;

if (args is ["--worker", var assembly])
{
    await TestWorker.ServeAsync(assembly);
    Environment.Exit(0); // A failed test may have left a foreground thread running.
}

using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Cancel);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Cancel);
var seconds = int.Parse(Environment.GetEnvironmentVariable("MINIMILVUS_MUTATION_TIMEOUT") ?? "600");
try
{
    return new MutationRun(TimeSpan.FromSeconds(seconds), stop.Token).Execute(args) ? 0 : 1;
}
catch (OperationCanceledException)
{
    return 130;
}

void Cancel(PosixSignalContext signal)
{
    signal.Cancel = true;
    stop.Cancel();
}
