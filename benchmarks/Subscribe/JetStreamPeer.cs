using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;
using MiniMilvus.Launcher;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace MiniMilvus.Benchmarks.Subscribe;

/// <summary>A NATS server with JetStream on loopback: file storage, one replica, and an ordered consumer, which sends no acks.</summary>
internal sealed class JetStreamPeer(PeerProcess process, string folder, NatsConnection writer, NatsConnection reader) : IAsyncDisposable
{
    public string Name => $"NATS {writer.ServerInfo?.Version}";

    /// <summary>Null if nats-server is not installed.</summary>
    public static async Task<JetStreamPeer?> TryStartAsync(string folder)
    {
        if (BackgroundProcess.Find("nats-server", "/usr/sbin") is not { } program)
        {
            return null;
        }

        Directory.CreateDirectory(folder);
        var port = ReservedPorts.Take();
        var options = new NatsOpts { Url = $"nats://127.0.0.1:{port}" };
        string[] command = [program, "--addr", "127.0.0.1", "--port", $"{port}", "--jetstream", "--store_dir", folder];
        var process = await PeerProcess.StartAsync(folder, "INT", command, async () =>
        {
            await using var probe = new NatsConnection(options);
            await new NatsJSContext(probe).GetAccountInfoAsync();
        });
        var (writer, reader) = (new NatsConnection(options), new NatsConnection(options));
        await writer.ConnectAsync();
        await reader.ConnectAsync();
        return new JetStreamPeer(process, folder, writer, reader);
    }

    public async Task<IChangeFeed> CreateAsync(string name)
    {
        var write = new NatsJSContext(writer);
        await write.CreateStreamAsync(new StreamConfig(name, [name]) { Storage = StreamConfigStorage.File });
        return new Feed(name, write, new NatsJSContext(reader));
    }

    public async ValueTask DisposeAsync()
    {
        await writer.DisposeAsync();
        await reader.DisposeAsync();
        await process.DisposeAsync();
        Directory.Delete(folder, recursive: true);
    }

    /// <summary>A message is the ids followed by the vectors, as raw bytes.</summary>
    private sealed class Feed(string name, NatsJSContext write, NatsJSContext read) : IChangeFeed
    {
        public async Task WriteAsync(long firstId, float[] vectors)
        {
            long[] ids = [.. Enumerable.Range(0, vectors.Length / Bench.Dim).Select(i => firstId + i)];
            byte[] message = [.. MemoryMarshal.AsBytes(ids.AsSpan()), .. MemoryMarshal.AsBytes(vectors.AsSpan())];
            (await write.PublishAsync(name, message)).EnsureSuccess();
        }

        public async IAsyncEnumerable<IReadOnlyList<long>> ReadAsync([EnumeratorCancellation] CancellationToken ct)
        {
            var consumer = await read.CreateOrderedConsumerAsync(name, cancellationToken: ct);
            await foreach (var message in consumer.ConsumeAsync<NatsMemoryOwner<byte>>(cancellationToken: ct))
            {
                yield return Decode(message.Data).Ids;
            }
        }

        private static (long[] Ids, float[] Vectors) Decode(NatsMemoryOwner<byte> message)
        {
            using (message)
            {
                var bytes = message.Memory.Span;
                var idBytes = bytes.Length / (sizeof(long) + (Bench.Dim * sizeof(float))) * sizeof(long);
                var ids = MemoryMarshal.Cast<byte, long>(bytes[..idBytes]).ToArray();
                return (ids, MemoryMarshal.Cast<byte, float>(bytes[idBytes..]).ToArray());
            }
        }
    }
}
