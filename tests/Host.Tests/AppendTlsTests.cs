using System.Security.Authentication;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Security;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>Mutual TLS on a log store's append port.</summary>
public sealed class AppendTlsTests : IDisposable
{
    private readonly ManualTime _time = new();
    private readonly CertificateFolder _files = new();
    private readonly CertificateFolder _other = new();
    private readonly AppendRouteTests.RecordingStore _store = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly AppendPort _port;

    public AppendTlsTests()
    {
        _time.WallStep = DateTimeOffset.UtcNow - _time.GetUtcNow();
        _port = AppendPort.Open("127.0.0.1:1", 0, _store, _time, Load(_files));
        _ = _port.RunAsync(_stop.Token);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _port.Dispose();
        _stop.Dispose();
        _files.Dispose();
        _other.Dispose();
    }

    [Fact]
    public async Task Concurrent_appends_arrive_whole()
    {
        using var connection = await AppendConnection.OpenAsync("127.0.0.1", _port.Port, _port.IssueTicket(), Load(_files), default);
        var blocks = new byte[1_000_000];
        new Random(1).NextBytes(blocks);
        int[] sizes = [1, blocks.Length, 16_384, 9, 70_000];
        await Task.WhenAll(sizes.Select(n => connection.AppendAsync(new("log", 1), 1, n, blocks.AsMemory(0, n), false, default).AsTask()));
        Assert.All(sizes, n => Assert.Equal(blocks[..n], _store.Appends[(new("log", 1), 1, n)]));
    }

    [Fact]
    public async Task Valid_ticket_is_not_enough_without_a_trusted_certificate()
    {
        Assert.False(await TryAppendAsync(tls: null));
        Assert.False(await TryAppendAsync(Load(_other)));
        Trust(_other, _files);
        Assert.False(await TryAppendAsync(Load(_other)));
        Assert.Empty(_store.Appends);
    }

    [Fact]
    public async Task Authority_is_replaced_without_a_restart()
    {
        using var original = new CertificateFolder();
        Copy(_files, original);
        var (running, retired) = (Load(_files), Load(original));
        Trust(original, _other);

        // An incomplete replacement is ignored: the new certificate does not match the trusted authority.
        File.Copy(_other.Server, _files.Server, overwrite: true);
        File.Copy(_other.ServerKey, _files.ServerKey, overwrite: true);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await TryAppendAsync(retired));

        Copy(_other, _files);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await TryAppendAsync(running));
        Assert.False(await TryAppendAsync(retired));
    }

    private static void Trust(CertificateFolder files, CertificateFolder also) =>
        File.AppendAllText(files.Authority, "\n" + File.ReadAllText(also.Authority));

    private static void Copy(CertificateFolder from, CertificateFolder to)
    {
        File.Copy(from.Server, to.Server, overwrite: true);
        File.Copy(from.ServerKey, to.ServerKey, overwrite: true);
        File.Copy(from.Authority, to.Authority, overwrite: true);
    }

    private RoleTls Load(CertificateFolder files) => RoleTls.Load(SecuredCoordinator.With(files), _time)!;

    private async Task<bool> TryAppendAsync(RoleTls? tls)
    {
        try
        {
            using var connection = await AppendConnection.OpenAsync("127.0.0.1", _port.Port, _port.IssueTicket(), tls, default);
            await connection.AppendAsync(new("log", 1), 1, 0, new byte[100_000], hasMore: false, default);
            return true;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or MiniMilvusException { Kind: ErrorKind.Unavailable })
        {
            return false;
        }
    }
}
