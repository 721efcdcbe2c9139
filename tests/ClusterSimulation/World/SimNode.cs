using System.Net.Sockets;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.ClusterSimulation.Network;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.ClusterSimulation.World;

/// <summary>A machine with one role. It starts, restarts and stops the real <see cref="RoleHost"/> as <c>minimilvus run</c> does.</summary>
internal sealed class SimNode(ClusterWorld world, Roles role, int number) : INodeProbe
{
    private const long MemoryBytes = 4L << 30;
    private readonly SimulatedDisk _disk = new(world.Time, world.Random.Next());
    private TaskCompletionSource _stop = new();
    private Task _running = Task.CompletedTask;

    public Roles Role => role;

    public string Name { get; } = $"{NameOf(role)}-{number}";

    public string Address => $"{Name}:1";

    public SimProcess Process { get; private set; } = null!;

    /// <summary>Null unless the roles have started.</summary>
    public RoleHost? Host { get; private set; }

    public Readiness Readiness => Host is { Failed.IsCompleted: false } host ? host.Readiness : new(false, "waiting");

    public static string NameOf(Roles role) => role.ToString().ToLowerInvariant();

    public void Start()
    {
        (Process, _stop) = (new(world.Scheduler, Name, TimeSpan.FromMilliseconds(world.Random.Next(-50, 50))), new());
        Process.Post(_ => _running = world.ReportFailureAsync(Name, RunAsync), null);
    }

    public void Kill()
    {
        Host = null;
        Process.Kill();
        _disk.Kill();
        world.Network.Update();
    }

    /// <summary>As SIGTERM. The roles must have started.</summary>
    public async Task StopAsync()
    {
        await Process.CallAsync(async () =>
        {
            _stop.SetResult();
            await _running;
            return true;
        });
        Kill();
    }

    public async ValueTask<bool> HasEndedAsync(string address, CancellationToken ct)
    {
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
        var defaults = new HostOptions();
        var options = MemoryShares.Fit(defaults with
        {
            Roles = role, StorageType = StorageType.Remote, MetaType = MetaType.Etcd,
            CoordinatorAddress = role == Roles.Coordinator ? "" : string.Join(',', world.NodesOf(Roles.Coordinator).Select(n => n.Address)),
            Coordinator = new() { EnableActiveStandby = true },
            Woodpecker = defaults.Woodpecker with { Storage = world.HasLogStores ? WoodpeckerStorage.Quorum : WoodpeckerStorage.Default },
        }, MemoryBytes);
        var hooks = new ServerHooks
        {
            Bucket = new SimBucket(new(world.Network, Process, ClusterWorld.Bucket), world.Objects, world.Random),
            SharedMeta = new SimEtcd(new(world.Network, Process, ClusterWorld.Etcd), world.Meta),

            // All simulated processes have the same process mark, so none may treat that mark as its own.
            Candidate = new Candidate(options.Coordinator.FailoverTimeout, isAlone: false, Process.Time),
        };
        var platform = new Platform
        {
            ProcessName = $"{Name}/{world.Random.Next()}", Time = Process.Time, PortProbe = this, OpenChannel = OpenChannel,
            RandomBytes = count => [.. Enumerable.Range(0, count).Select(_ => (byte)world.Random.Next())],
            Compute = new SimComputePool(Process, world.Random), LogStoreDisk = _disk.Mount(),
        };
        while (true)
        {
            try
            {
                await ServeAsync(new RoleHost(options, platform, showsNames: true, new MemoryBudget(MemoryBytes), null) { Hooks = hooks });
                return;
            }
            catch (MiniMilvusException e) when (Outage.Explains(options, e))
            {
                world.Log.Add(Name, $"waiting, and retrying until it succeeds: {e.Message}");
                await Task.Delay(HostLimits.OutagePause, Process.Time);
            }
        }
    }

    private async Task ServeAsync(RoleHost host)
    {
        try
        {
            await host.OpenAsync(world.Log.For(Name), CancellationToken.None);
            world.Network.Listen(new(Process, ServicesOf(host)));
            await host.StartAsync(Address, CancellationToken.None);
            Host = host;
            await Task.WhenAny(host.Failed, _stop.Task);
            await host.HandOverAsync();
            if (host.Failed.IsCompleted)
            {
                throw await host.Failed;
            }
        }
        finally
        {
            Host = null;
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
        while (connections.Count > 0)
        {
            var idle = connections.FindAll(c => !c.Served.Exists(call => call.IsUnary) || Process.Time.GetElapsedTime(began) >= limit);
            idle.ForEach(c => c.CloseAtCallee());
            connections.RemoveAll(idle.Contains);
            await Task.Delay(TimeSpan.FromMilliseconds(2), Process.Time);
        }
    }

    private SimChannel OpenChannel(Uri address, SocketsHttpHandler handler)
    {
        var isCoordinator = address.Host.StartsWith(NameOf(Roles.Coordinator), StringComparison.Ordinal);
        return new(world.Network, Process, address.Host, new(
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
