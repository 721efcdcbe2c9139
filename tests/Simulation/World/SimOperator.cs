using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.World;

/// <summary>Runs an operator's commands, one at a time, each in a new process that suffers the faults of the world.</summary>
/// <param name="name">The name of the processes in the log and in the network.</param>
internal sealed class SimOperator(SimWorld world, string name = "operator")
{
    /// <summary>By default, a machine of its own in a cluster, and otherwise the server's current one.</summary>
    public SimMachine Machine { get => field ?? world.Front.Machine; set; } = world.Options.IsCluster ? new(world) : null;

    /// <summary>By default, the settings of a server with all roles, which name no coordinator.</summary>
    public HostOptions Options { get; set; } = world.Options.For(Roles.All, world.Seed, "");

    /// <summary>Faults that strike only these commands, beside those of the world.</summary>
    public IFaultPlan Faults { get; set; } = NoFaults.Instance;

    /// <summary>The process of the latest command.</summary>
    public SimProcess? Process { get; private set; }

    /// <summary>The lines that the latest command has printed.</summary>
    public List<string> Output { get; private set; } = [];

    /// <summary>Throws what the command throws, or <see cref="ConnectionLostException"/> if its process is killed.</summary>
    public async Task<T> RunAsync<T>(Func<CommandContext, Task<T>> command)
    {
        var process = Process = new SimProcess(world.Scheduler, name, world.NextClockOffset());
        var (platform, hooks) = SimNode.Surroundings(world, Machine, process);
        var context = new CommandContext(Options, new LineWriter(world.Log, Output = [])) { Platform = platform, Hooks = hooks };
        world.Commands.Add((process, Machine, Faults));
        try
        {
            return await process.CallAsync(() => command(context));
        }
        finally
        {
            world.Commands.RemoveAll(running => running.Process == process);
            process.Kill();
            world.Network.Update();
        }
    }

    public Task RunAsync(Func<CommandContext, Task> command) => RunAsync(async context =>
    {
        await command(context);
        return true;
    });

    private sealed class LineWriter(SimLog log, List<string> lines) : StringWriter
    {
        public override void WriteLine(string? value)
        {
            var pending = GetStringBuilder().Append(value);
            lines.Add(pending.ToString());
            log.Add($"prints: {pending}");
            pending.Clear();
        }

        public override Task WriteLineAsync(string? value)
        {
            WriteLine(value);
            return Task.CompletedTask;
        }
    }
}
