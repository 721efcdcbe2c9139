using System.Security.Cryptography;
using Grpc.Core;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Machine;

/// <summary>The clock, randomness, disks, locks, network and threads of a process. The simulation replaces them.</summary>
internal sealed record Platform
{
    public static readonly Platform Real = new();

    /// <summary>Includes a random part, because containers share host names and process ids.</summary>
    public string ProcessName { get; init; } =
        $"{Environment.MachineName}/{Environment.ProcessId}/{RandomNumberGenerator.GetHexString(8, lowercase: true)}";

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public Func<int, byte[]> RandomBytes { get; init; } = RandomNumberGenerator.GetBytes;

    public Folders Folders { get; init; } = new();

    public ProcessTable Processes { get; init; } = ProcessTable.Real;

    public INodeProbe PortProbe { get; init; } = new PortProbe(TimeProvider.System);

    /// <summary>Replaces gRPC's channels. The handler carries the timeouts of the connection.</summary>
    public Func<Uri, SocketsHttpHandler, ChannelBase>? OpenChannel { get; init; }

    /// <summary>Replaces the threads of each pool, given its name.</summary>
    public Func<string, IComputePool>? Compute { get; init; }

    public string RandomHex(int digits) => Convert.ToHexStringLower(RandomBytes(digits / 2));

    public IComputePool CreatePool(OwnedResources owner, string name, int threads, int nice = 0, IComputePool? first = null) =>
        Compute?.Invoke(name) ?? owner.Add(new ThreadComputePool(name, threads, nice, first as ThreadComputePool));
}
