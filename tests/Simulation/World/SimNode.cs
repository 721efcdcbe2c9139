using System.Net.Sockets;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Transport;

namespace MiniMilvus.Simulation.World;

/// <summary>A server process. It runs the <see cref="OutageLoop"/> as <c>minimilvus run</c> does, with simulated ports.</summary>
internal sealed class SimNode(SimWorld world, Roles role, int number, SimMachine machine) : INodeProbe, IPorts
{
    private CancellationTokenSource _stop = new();
    private CancellationTokenSource _serving = new();
    private Exception? _failedWhileServing;

    public Roles Role => role;

    public string Name { get; } = $"{(int.IsPow2((int)role) ? NameOf(role) : "server")}-{number}";

    public string Address => $"{Name}:1";

    public SimMachine Machine { get; set; } = machine;

    public SimProcess Process { get => field ?? throw new InvalidOperationException($"{Name} has not started"); private set; }

    /// <summary>Null unless the roles have started. They may still be recovering.</summary>
    public RoleHost? Host { get; private set; }

    public Readiness Readiness => Host is { Failed.IsCompleted: false } host ? host.Readiness : new(false, "waiting");

    public static string NameOf(Roles role) => role.ToString().ToLowerInvariant();

    /// <summary>The clock, disks, network and stores of a new process, which may be a server or a command.</summary>
    public static (Platform Platform, ServerHooks Hooks) Surroundings(SimWorld world, SimMachine machine, SimProcess process)
    {
        var (processes, compute) = (machine.Register(process), new SimComputePool(process, world.Random));
        var platform = new Platform
        {
            ProcessName = processes.Self,
            Processes = processes,
            Folders = machine,
            Time = process.Time,
            RandomBytes = count => [.. Enumerable.Range(0, count).Select(_ => (byte)world.Random.Next())],
            OpenChannel = (address, handler) => OpenChannel(world, process, address, handler),
            Compute = pool => pool == "query" ? world.Options.Seams.Searches(compute) : compute,
        };
        return (platform, new()
        {
            Bucket = new SimBucket(new(world.Network, process, SimWorld.Bucket), world),
            SharedMeta = new SimEtcd(new(world.Network, process, SimWorld.Etcd), world, processes.Self),
            Journal = world.Options.Meta,
        });
    }

    public void Start()
    {
        (Process, _stop) = (new(world.Scheduler, Name, world.NextClockOffset()), new());
        (_serving, _failedWhileServing) = (new(), null);
        Process.Post(_ => _ = RunAsync(), null);
    }

    public void Kill()
    {
        Host = null;
        Process.Kill();
        world.Network.Update();
    }

    /// <summary>As SIGTERM.</summary>
    public Task StopAsync()
    {
        Process.Post(_ => _stop.Cancel(), null);
        return Process.Died;
    }

    /// <summary>A client's call. Throws <see cref="ConnectionLostException"/> if the port is closed, or closes before the reply.</summary>
    public Task<T> CallAsync<T>(Func<RoleHost, Task<T>> call) =>
        Process.CallAsync(() => call(Host ?? throw new ConnectionLostException(Name)));

    public async ValueTask<bool> HasEndedAsync(string address, CancellationToken ct)
    {
        if (address.Length == 0)
        {
            return false; // A standalone server has no port to probe.
        }

        using var channel = new SimChannel(
            world.Network, Process, address.Split(':')[0], new(TransportLimits.CoordinatorConnectTimeout, Timeout.InfiniteTimeSpan));
        try
        {
            await channel.ConnectAsync();
            return false;
        }
        catch (RpcException e)
        {
            return e.Status.DebugException is SocketException;
        }
    }

    Task<string> IPorts.ListenAsync(OpenProcess open, CancellationToken ct)
    {
        world.Network.Listen(new(Process, ServicesOf(open.Process)));
        return Task.FromResult(Address);
    }

    void IPorts.Serve(RoleHost roles) => world.Started(this, Host = roles, (_serving = new()).Token);

    async Task IPorts.DrainAsync(TimeSpan limit)
    {
        _failedWhileServing = Host is { Failed.IsCompleted: true } failed ? await failed.Failed : null;
        Host = null;
        _serving.Cancel();
        world.Network.StopListening(Process);
        var (connections, began) = (world.Network.ConnectionsTo(Process).ToList(), Process.Time.GetTimestamp());
        connections.SelectMany(c => c.Served).Where(call => !call.IsUnary).ToList().ForEach(call => call.Abort());
        while (connections.Count > 0 || (Process.HasCalls && Process.Time.GetElapsedTime(began) < limit))
        {
            var idle = connections.FindAll(c => !c.Served.Exists(call => call.IsUnary) || Process.Time.GetElapsedTime(began) >= limit);
            idle.ForEach(c => c.CloseAtCallee());
            connections.RemoveAll(idle.Contains);
            await Task.Delay(TimeSpan.FromMilliseconds(10), Process.Time);
        }

        Process.DropCalls();
    }

    private async Task RunAsync()
    {
        var (setup, stop) = (CreateSetup(), _stop.Token);
        try
        {
            world.Exited(this, await new OutageLoop(this, ready: () => { }, world.Log.Add).RunAsync(setup, stop));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            if (_failedWhileServing is { } failure && !Outage.Explains(DeploymentPlan.Of(setup.Options), failure))
            {
                world.Exited(this, failure); // A role must not fail during the handover either.
            }
        }
        catch (Exception e)
        {
            world.Exited(this, e);
        }

        Kill();
    }

    private ServerSetup CreateSetup()
    {
        var seams = world.Options.Seams;
        var options = world.Options.For(role, world.Seed, string.Join(',', world.NodesOf(Roles.Coordinator).Select(n => n.Address)));
        options = world.Reconfigure(options);
        var (platform, stores) = Surroundings(world, Machine, Process);
        return new(options, platform with { PortProbe = this }, world.Log, PlanMemory)
        {
            Hooks = stores with
            {
                Stations = world.Stations,
                Imports = files => world.Options.ImportFiles ?? files,
                Coordinator = (coordinator, catalog) => new CommitWatch(coordinator, catalog, world),
                Owner = owner => seams.Owner(new WatchedOwner(owner, world.Options.LostAppendReplies, world.Random, world.Violations)),
                QueryLog = seams.QueryNodeLog,
                DataLog = seams.DataNodeLog,
                Queries = node => seams.Queries(new WatchedQueryNode(node, world.Violations)),
                SegmentFiles = (user, files) => user == Roles.QueryNode ? seams.QueryNodeObjects(files) : seams.DataNodeObjects(files),
            },
        };
    }

    private MemoryPlan PlanMemory(HostOptions options)
    {
        var memory = new MemoryBudget(SimOptions.MemoryBytes);
        memory.Watch(() => world.IsMemoryFull ? 1 : 0);
        return new(options, memory);
    }

    private static SimChannel OpenChannel(SimWorld world, SimProcess process, Uri address, SocketsHttpHandler handler)
    {
        var isCoordinator = world.NodesOf(Roles.Coordinator).Exists(n => n.Name == address.Host);
        return new(world.Network, process, address.Host, new(
            isCoordinator ? TransportLimits.CoordinatorConnectTimeout : handler.ConnectTimeout,
            handler.KeepAlivePingDelay + handler.KeepAlivePingTimeout));
    }

    /// <summary>Finds a service by the name of its generated class, and creates it once.</summary>
    private static Func<string, object> ServicesOf(ProcessContext process)
    {
        var (services, created) = (new ServiceCollection(), new Dictionary<string, object>());
        process.Services.AddTo(services);
        return name => created.GetValueOrDefault(name) ?? (created[name] = Create(name.Split('.')[^1]));

        object Create(string name)
        {
            var service = services.Single(s => s.ServiceType.BaseType!.DeclaringType?.Name == name);
            return service.ImplementationInstance ?? service.ImplementationFactory!(null!);
        }
    }
}
