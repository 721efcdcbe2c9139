using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Ownership;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// Keeps a process alive while its coordinator, etcd or bucket is unreachable. It stops the <see cref="Server"/> and starts a new one, so
/// recovery from an <see cref="Outage"/> follows the same path as recovery from a crash.
/// </summary>
/// <param name="ready">Called after each successful start.</param>
/// <param name="waiting">Told why the process waits. Repeats are suppressed.</param>
internal sealed class OutageLoop(IPorts ports, Action ready, Action<string> waiting)
{
    private string? _reported;

    /// <summary>Returns the failure of a role that no outage explains, and throws that of a start. Cancel it to stop the server.</summary>
    public async Task<Exception> RunAsync(ServerSetup setup, CancellationToken ct)
    {
        var time = setup.Platform.Time;
        setup = setup with { Candidate = Candidate.OfProcess(setup.Options, time) };
        while (true)
        {
            var plan = DeploymentPlan.Of(setup.Options);
            Exception failure;
            try
            {
                failure = await ServeAsync(setup with { Resolved = resolved => plan = resolved }, ct);
            }
            catch (MiniMilvusException e) when (Outage.Explains(plan, e))
            {
                failure = e;
            }

            if (!Outage.Explains(plan, failure))
            {
                return failure;
            }

            if (failure.Message != _reported)
            {
                _reported = failure.Message;
                waiting($"waiting, and retrying until it succeeds: {failure.Message}");
            }

            // Another coordinator may have taken over, so this one must be prepared to stand by.
            var options = setup.Options with { Coordinator = setup.Options.Coordinator with { EnableActiveStandby = true } };
            setup = setup with { Options = options, ProcessAge = () => TimeSpan.Zero };
            await Task.Delay(HostLimits.OutagePause, time, ct);
        }
    }

    private async Task<Exception> ServeAsync(ServerSetup setup, CancellationToken ct)
    {
        await using var server = await Server.StartAsync(setup, ports, ct);
        _reported = null;
        ready();
        return await server.Failed.WaitAsync(ct);
    }
}
