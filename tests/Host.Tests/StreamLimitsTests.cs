using Microsoft.AspNetCore.Server.Kestrel.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

public sealed class StreamLimitsTests
{
    private readonly KestrelServerLimits _limits = new();

    private TimeSpan SilenceMax => _limits.Http2.KeepAlivePingDelay + _limits.Http2.KeepAlivePingTimeout;

    [Fact]
    public void Idle_client_is_disconnected_gracefully_before_its_ping_times_out()
    {
        StreamLimits.Set(_limits, servesClients: true, memoryBytes: 1 << 30, MessageRoom.Unbounded);
        Assert.InRange(SilenceMax - _limits.KeepAliveTimeout, TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Silent_role_is_disconnected_within_seconds()
    {
        StreamLimits.Set(_limits, servesClients: false, memoryBytes: 1 << 30, MessageRoom.Unbounded);
        Assert.Equal(TimeSpan.FromSeconds(9), SilenceMax);
    }
}
