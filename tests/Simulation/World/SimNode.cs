using System.Net.Sockets;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Transport;

namespace MiniMilvus.Simulation.World;

/// <summary>A server process. It starts, restarts and stops the real <see cref="RoleHost"/> as <c>minimilvus run</c> does.</summary>
internal sealed class SimNode(SimWorld world, Roles role, int number, SimMachine machine) : INodeProbe
{
    private CancellationTokenSource _stop = new();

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

    private async Task RunAsync()
    {
        var (process, stop, seams) = (Process, _stop.Token, world.Options.Seams);
        var options = world.Options.For(role, world.Seed, string.Join(',', world.NodesOf(Roles.Coordinator).Select(n => n.Address)));
        options = world.Reconfigure(options);
        var (platform, stores) = Surroundings(world, Machine, process);
        platform = platform with { PortProbe = this };
        var hooks = stores with
        {
            Candidate = new(options.Coordinator.FailoverTimeout, isAlone: true, process.Time),
            WaitsForBucket = true,
            Stations = world.Stations,
            Imports = files => world.Options.ImportFiles ?? files,
            Coordinator = (coordinator, catalog) => new CommitWatch(coordinator, catalog, world),
            Owner = owner => seams.Owner(new WatchedOwner(owner, world.Options.LostAppendReplies, world.Random)),
            QueryLog = seams.QueryNodeLog,
            DataLog = seams.DataNodeLog,
            Queries = node => seams.Queries(new WatchedQueryNode(node, world.Violations)),
            SegmentFiles = (user, files) => user == Roles.QueryNode ? seams.QueryNodeObjects(files) : seams.DataNodeObjects(files),
        };
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var memory = new MemoryBudget(SimOptions.MemoryBytes);
                memory.Watch(() => world.IsMemoryFull ? 1 : 0);
                await ServeAsync(new RoleHost(options, platform, showsNames: true, memory, traces: null) { Hooks = hooks }, stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                world.Log.Add("stopped");
            }
            catch (MiniMilvusException e) when (Outage.Explains(options, e))
            {
                world.Log.Add($"waiting, and retrying until it succeeds: {e.Message}");
                options = options with { Coordinator = options.Coordinator with { EnableActiveStandby = true } };
                await Task.Delay(HostLimits.OutagePause, process.Time);
            }
            catch (Exception e)
            {
                world.Exited(this, e);
                break;
            }
        }

        Kill();
    }

    private async Task ServeAsync(RoleHost host, CancellationToken stop)
    {
        using var serving = new CancellationTokenSource();
        try
        {
            await host.OpenAsync(world.Log, stop);
            world.Network.Listen(new(Process, ServicesOf(host)));
            await host.StartRolesAsync(Address, stop);
            world.Started(this, Host = host, serving.Token);
            await host.WaitForRecoveryAsync(stop);
            await Task.WhenAny(host.Failed, Task.Delay(Timeout.InfiniteTimeSpan, Process.Time, stop));
            await host.HandOverAsync();
            if (host.Failed.IsCompleted)
            {
                throw await host.Failed;
            }
        }
        finally
        {
            Host = null;
            serving.Cancel();
            await host.StopServingAsync();
            await DrainAsync(host.DrainTime);
            await host.DisposeAsync();
        }
    }

    private async Task DrainAsync(TimeSpan limit)
    {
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

    private static SimChannel OpenChannel(SimWorld world, SimProcess process, Uri address, SocketsHttpHandler handler)
    {
        var isCoordinator = world.NodesOf(Roles.Coordinator).Exists(n => n.Name == address.Host);
        return new(world.Network, process, address.Host, new(
            isCoordinator ? TransportLimits.CoordinatorConnectTimeout : handler.ConnectTimeout,
            handler.KeepAlivePingDelay + handler.KeepAlivePingTimeout));
    }

    /// <summary>Finds a service by the name of its generated class, and creates it once.</summary>
    private static Func<string, object> ServicesOf(RoleHost host)
    {
        var (services, created) = (new ServiceCollection(), new Dictionary<string, object>());
        host.AddServices(services);
        return name => created.GetValueOrDefault(name) ?? (created[name] = Create(name.Split('.')[^1]));

        object Create(string name)
        {
            var service = services.Single(s => s.ServiceType.BaseType!.DeclaringType?.Name == name);
            return service.ImplementationInstance ?? service.ImplementationFactory!(null!);
        }
    }
}
