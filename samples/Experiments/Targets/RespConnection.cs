using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace MiniMilvus.Experiments;

/// <summary>The part of the Redis protocol that measurements need: pipelined commands with textual replies.</summary>
internal sealed class RespConnection : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly byte[] _buffer = new byte[64 * 1024];
    private StreamReader? _lines;

    public static Task<RespConnection> OpenAsync(int port) => OpenAsync("127.0.0.1", port, CancellationToken.None);

    public static async Task<RespConnection> OpenAsync(string host, int port, CancellationToken ct)
    {
        var connection = new RespConnection();
        await connection._socket.ConnectAsync(host, port, ct);
        return connection;
    }

    public static byte[] Encode(params ReadOnlySpan<byte[]> arguments)
    {
        using var to = new MemoryStream();
        to.Write(Encoding.ASCII.GetBytes($"*{arguments.Length}\r\n"));
        foreach (var argument in arguments)
        {
            to.Write(Encoding.ASCII.GetBytes($"${argument.Length}\r\n"));
            to.Write(argument);
            to.Write("\r\n"u8);
        }

        return to.ToArray();
    }

    /// <summary>Sends commands and waits for all replies, each of so many lines.</summary>
    /// <returns>The first bytes of what came back last.</returns>
    public async Task<string> CallAsync(ReadOnlyMemory<byte> commands, int replies, int linesPerReply)
    {
        var sending = SendAsync(commands);
        var (lines, wanted, startsLine, last) = (0, replies * linesPerReply, true, "");
        while (lines < wanted)
        {
            var read = await _socket.ReceiveAsync(_buffer);
            if (read == 0)
            {
                throw new IOException("Redis closed the connection");
            }

            for (var i = 0; i < read; i++)
            {
                if (startsLine && _buffer[i] == '-')
                {
                    throw new InvalidOperationException($"Redis answered {Encoding.ASCII.GetString(_buffer, i, read - i)}");
                }

                startsLine = _buffer[i] == '\n';
                lines += startsLine ? 1 : 0;
            }

            last = Encoding.ASCII.GetString(_buffer, 0, Math.Min(read, 4096));
        }

        await sending;
        return last;
    }

    /// <summary>Sends commands and returns the values of each reply: one for each line of a string, and none for a null.</summary>
    public async Task<List<string>[]> CallForValuesAsync(ReadOnlyMemory<byte> commands, int replies)
    {
        var (sending, values) = (SendAsync(commands), new List<string>[replies]);
        for (var i = 0; i < replies; i++)
        {
            await ReadValuesAsync(values[i] = []);
        }

        await sending;
        return values;
    }

    public void Dispose()
    {
        _socket.Dispose();
        _lines?.Dispose();
    }

    private async ValueTask ReadValuesAsync(List<string> values)
    {
        switch (await ReadLineAsync())
        {
            case ['+' or ':', .. var value]:
                values.Add(value);
                break;
            case ['*', .. var count]:
                for (var left = int.Parse(count, CultureInfo.InvariantCulture); left > 0; left--)
                {
                    await ReadValuesAsync(values);
                }

                break;
            case ['$', .. var length]:
                for (var left = int.Parse(length, CultureInfo.InvariantCulture); left >= 0; left -= values[^1].Length + "\r\n".Length)
                {
                    values.Add(await ReadLineAsync());
                }

                break;
            case var error:
                throw new InvalidOperationException($"Redis answered {error}");
        }
    }

    private async ValueTask<string> ReadLineAsync()
    {
        _lines ??= new(new NetworkStream(_socket), Encoding.Latin1, detectEncodingFromByteOrderMarks: false, _buffer.Length);
        return await _lines.ReadLineAsync() ?? throw new IOException("Redis closed the connection");
    }

    private async Task SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            bytes = bytes[await _socket.SendAsync(bytes)..];
        }
    }
}
