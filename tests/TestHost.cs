using MiniMilvus.Host;

namespace MiniMilvus.Tests;

internal static class TestHost
{
    /// <summary>A quiet server on free ports, with the settings of <see cref="AnyDisk"/>.</summary>
    public static HostOptions In(string folder) => new()
    {
        DataFolder = folder, GrpcPort = 0, HttpPort = 0, LogToConsole = false,
        Woodpecker = new HostOptions().Woodpecker with { DiskFreeBytesMin = 0, DiskUsedFractionMax = 1, DiskSlowBytes = 0 },
    };
}
