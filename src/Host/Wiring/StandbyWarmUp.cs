using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using Log = MiniMilvus.Engine.Log;

namespace MiniMilvus.Host.Wiring;

/// <summary>
/// Rehearses a takeover while a node stands by. Loading and compiling this code takes seconds of CPU, which clients would otherwise wait
/// for. The rehearsal is a small cluster inside this process, with its own stores, ports and secret; it only reads the real bucket.
/// </summary>
internal static class StandbyWarmUp
{
    private const Roles Workers = Roles.StreamingNode | Roles.QueryNode | Roles.DataNode;
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);
    private static readonly AsyncLocal<bool> s_isRehearsal = new();

    /// <summary>Whether the caller is part of a rehearsal. Meters are global to the process, so its instruments must be dropped.</summary>
    public static bool IsRehearsal => s_isRehearsal.Value;

    /// <summary>A native server has nothing to compile.</summary>
    public static bool IsEnabled =>
        RuntimeFeature.IsDynamicCodeCompiled && !IsRehearsal && Environment.GetEnvironmentVariable("MINIMILVUS_REHEARSE") != "0";

    public static async Task RunAsync(HostOptions options, TimeProvider time, ILogger logger, CancellationToken ct)
    {
        s_isRehearsal.Value = true;
        var began = time.GetTimestamp();
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            await RehearseAsync(options, time, either.Token);
            if (DeploymentPlan.Of(options).HasBucket)
            {
                using var clients = new StoreClients(options, Platform.Real, ServerHooks.None);
                var bucket = await clients.ConnectBucketAsync(mayCreate: false, ct);
                await bucket.GetAsync(DeploymentMark.ObjectKey, ct);
            }

            var seconds = time.GetElapsedTime(began).TotalSeconds;
            Log.WarmedUp(logger, seconds);
        }
        catch (Exception e)
        {
            Log.NotWarmedUp(logger, e.Message); // No failure of an optimization may stop the real node.
        }
    }

    internal static async Task RehearseAsync(HostOptions real, TimeProvider time, CancellationToken ct)
    {
        var options = new HostOptions
        {
            Roles = Roles.Coordinator,
            MetaType = MetaType.Etcd,
            StorageType = StorageType.Remote,
            GrpcPort = 0,
            HttpPort = 0,
            RoleSecret = RandomNumberGenerator.GetHexString(32),
            LogToConsole = false,
        };
        using var store = new MemoryMetaStore(time);
        var hooks = new ServerHooks { Bucket = new MemoryObjectStore(), SharedMeta = store, ExportsTelemetry = false };
        if (real.Has(Roles.Coordinator))
        {
            await RehearseCoordinatorAsync(options, hooks, time, ct);
            return;
        }

        var folder = Directory.CreateTempSubdirectory("minimilvus-rehearsal-");
        try
        {
            await RehearseWorkerAsync(real.Roles & Workers, options with
            {
                DataFolder = folder.FullName,
                StorageType = real.StorageType,
                Coordinator = new() { PChannels = 1 },
                Woodpecker = new WoodpeckerOptions
                {
                    Storage = real.Woodpecker.Storage, DiskFreeBytesMin = 0, DiskUsedFractionMax = 1, DiskSlowBytes = 0,
                },
            }, hooks, time, ct);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>The roles run in a server of their own, so that their calls use gRPC. A second server then takes over from it.</summary>
    private static async Task RehearseWorkerAsync(
        Roles roles, HostOptions options, ServerHooks hooks, TimeProvider time, CancellationToken ct)
    {
        await using var servers = new OwnedResources();
        var entry = await StartAsync(options with { Roles = Roles.Coordinator | Roles.Proxy });
        options = options with { CoordinatorAddress = entry.RoleAddress };
        for (var i = 0; options.Woodpecker.IsReplicated && i < options.Woodpecker.Replicas; i++)
        {
            await StartAsync(options with { Roles = Roles.LogStore, DataFolder = Path.Combine(options.DataFolder, $"store-{i}") });
        }

        if (roles != Workers)
        {
            await StartAsync(options with { Roles = Workers & ~roles });
        }

        var first = await StartAsync(options with { Roles = roles });
        using var connections = new Connections(shown: null);
        var client = new RehearsalClient(connections.Connect(entry.GrpcAddress), time);
        await client.CreateAsync(ct);
        if (roles != Roles.StreamingNode)
        {
            await client.WriteAsync(ct);
            await client.FlushAsync(ct);
        }

        await client.WriteAsync(ct);
        await first.DisposeAsync();
        await StartAsync(options with { Roles = roles });
        await client.WriteAsync(ct);
        await client.ReadAsync(ct);

        async Task<MiniMilvusServer> StartAsync(HostOptions node) => servers.Add(await MiniMilvusServer.StartAsync(node, hooks, ct));
    }

    private static async Task RehearseCoordinatorAsync(HostOptions options, ServerHooks hooks, TimeProvider time, CancellationToken ct)
    {
        await using var server = await MiniMilvusServer.StartAsync(options, hooks, ct);
        using var connections = Connections.ToRoles(options.RoleSecret);
        using var session = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            var invoker = connections.Connect(server.RoleAddress);
            var (coordinator, meta) = (new RemoteCoordinator(invoker, time, _ => { }, NullLogger.Instance), new RemoteMetaStore(invoker));
            await coordinator.RegisterAsync(NodeSession.DataNode, server.RoleAddress, session.Token);
            await coordinator.AllocateTimestampsAsync(1, ct);
            await meta.WatchAsync("", (await meta.RangeAsync("", ct)).Revision, ct).FirstAsync(ct);
        }
        finally
        {
            session.Cancel();
        }
    }
}
