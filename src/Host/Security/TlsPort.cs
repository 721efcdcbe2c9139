using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using MiniMilvus.Engine;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Security;

/// <summary>A port that speaks TLS. Who does not is refused, with a line in the log and, where it still reads, the reason.</summary>
internal sealed class TlsPort(ServerCertificate certificate, TimeProvider time)
{
    /// <summary>A TLS connection begins with a handshake record.</summary>
    private const byte Handshake = 0x16;
    private static readonly TimeSpan s_handshakeTime = TimeSpan.FromSeconds(10);

    /// <summary>A client that tries again and again is told of once in this time.</summary>
    private static readonly TimeSpan s_logInterval = TimeSpan.FromSeconds(10);

    private static ReadOnlySpan<byte> Reason => "this port requires TLS: use https"u8;

    /// <summary>Settings, none; then GOAWAY with INADEQUATE_SECURITY and the reason.</summary>
    private static readonly byte[] s_goAway = GoAway(Reason);

    private static readonly byte[] s_badRequest =
        [.. "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"u8, .. Reason, (byte)'\n'];

    private long _loggedAt = time.GetTimestamp() - (time.TimestampFrequency * 60);
    private ILogger _logger = Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

    public void Use(ListenOptions listen)
    {
        listen.Use(next => connection => GuardAsync(connection, next));
        listen.UseHttps(
            new TlsHandshakeCallbackOptions { HandshakeTimeout = s_handshakeTime, OnConnection = _ => new(certificate.Current(_logger)) });
    }

    /// <summary>The ports are set up before there is a logger.</summary>
    public void LogTo(ILogger logger) => _logger = logger;

    private async Task GuardAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var deadline = new CancellationTokenSource(s_handshakeTime, time);
        try
        {
            var read = await connection.Transport.Input.ReadAsync(deadline.Token);
            var isTls = read.Buffer.IsEmpty || read.Buffer.FirstSpan[0] == Handshake;
            var isHttp2 = HttpPreface.IsHttp2(read.Buffer) != false;
            connection.Transport.Input.AdvanceTo(read.Buffer.Start);
            if (!isTls)
            {
                Tell(connection);
                await connection.Transport.Output.WriteAsync(isHttp2 ? s_goAway : s_badRequest, deadline.Token);
                return;
            }
        }
        catch (OperationCanceledException)
        {
            connection.Abort(); // It says nothing.
            return;
        }

        await next(connection);
    }

    private void Tell(ConnectionContext connection)
    {
        var last = Volatile.Read(ref _loggedAt);
        if (time.GetElapsedTime(last) >= s_logInterval && Interlocked.CompareExchange(ref _loggedAt, time.GetTimestamp(), last) == last)
        {
            Log.PlainTextRefused(_logger, connection.RemoteEndPoint?.ToString() ?? "");
        }
    }

    private static byte[] GoAway(ReadOnlySpan<byte> reason) =>
        [0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, (byte)(8 + reason.Length), 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 12, .. reason];
}
