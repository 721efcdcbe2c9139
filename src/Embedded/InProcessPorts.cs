using Microsoft.Extensions.Logging;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Embedded;

/// <summary>
/// The ports of a server without a network. No call can arrive before the start has ended, because only then does the program get its
/// client. They only check that the program has the packages that the database needs.
/// </summary>
internal sealed class InProcessPorts : IPorts
{
    public static Task<Server> StartServerAsync(HostOptions options, ILoggerFactory logs, CancellationToken ct)
    {
        InstructionSets.Choose(options.SimdType);
        return Server.StartAsync(new(options, Platform.Real, logs, MemoryPlan.OfLibrary), new InProcessPorts(), ct);
    }

    public Task<PreparedPorts> PrepareAsync(ServerSetup setup, CancellationToken ct)
    {
        RequiredPackages.Check(setup.Options);
        return Task.FromResult(new PreparedPorts());
    }

    public async Task<string> ListenAsync(OpenProcess open, CancellationToken ct)
    {
        await RequiredPackages.CheckAsync(open.Stores.Meta, ct).ConfigureAwait(false);
        return "embedded";
    }
}
