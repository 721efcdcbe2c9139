using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Benchmarks.Peers;
using MiniMilvus.Experiments;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>A Redis vector set with its default int8 quantization, and with persistence turned off.</summary>
internal sealed class RedisServer(PeerProcess process, RespConnection[] connections, string version) : IVectorServer
{
    private const int PipelinedRows = 50;

    public string Name => $"Redis {version}";

    public string Configuration => "vector set, int8; not durable; RESP with binary vectors";

    public int ProcessId => process.Id;

    /// <summary>By default a search runs on another thread. NOTHREAD saves that switch, but uses only one core.</summary>
    public IReadOnlyList<string> Modes => ["", "NOTHREAD"];

    public static async Task<string> FindAsync()
    {
        var program = BackgroundProcess.Find("redis-server");
        var version = program is null ? null : await VersionAsync(program);
        return version?.Major >= 8
            ? program!
            : throw new FileNotFoundException(
                $"redis-server: expected version 8 or later on the PATH, found {version?.ToString() ?? "none"}. "
                + "Install it with 'micromamba create -p DIR -c conda-forge redis-server' and add DIR/bin to the PATH.");
    }

    public static async Task<IVectorServer> StartAsync(string program, string folder)
    {
        var port = ReservedPorts.Take();
        string[] command = [program, "--bind", "127.0.0.1", "--port", $"{port}", "--dir", folder, "--save", "", "--appendonly", "no"];
        var process = await PeerProcess.StartAsync(folder, "TERM", command, async () => (await RespConnection.OpenAsync(port)).Dispose());
        var connections = await Task.WhenAll(Enumerable.Range(0, IVectorServer.Clients).Select(_ => RespConnection.OpenAsync(port)));
        return new RedisServer(process, connections, (await VersionAsync(program)).ToString(2));
    }

    /// <summary>CAS moves the search for a row's neighbors to another thread, so that loading uses all cores.</summary>
    public async Task LoadAsync(Dataset data)
    {
        // Concurrent commands must not race to create the set.
        await connections[0].CallAsync(Add(0), replies: 1, linesPerReply: 1);
        var batches = Enumerable.Range(1, data.Rows - 1).Chunk(PipelinedRows).ToArray();
        var next = -1;
        await Task.WhenAll(connections.Select(async connection =>
        {
            for (var i = Interlocked.Increment(ref next); i < batches.Length; i = Interlocked.Increment(ref next))
            {
                await connection.CallAsync(batches[i].SelectMany(Add).ToArray(), batches[i].Length, linesPerReply: 1);
            }
        }));

        byte[] Add(int row) => Command("VADD", data.Row(row), $"{row} CAS Q8 EF {IVectorServer.EfConstruction} M {IVectorServer.M}");
    }

    public async Task<long> CountAsync() => long.Parse(
        (await connections[0].CallAsync(RespConnection.Encode(Words("VCARD vectors")), 1, 1))[1..], CultureInfo.InvariantCulture);

    public Task<VectorSearch> PrepareAsync(Dataset data, int k, int ef, string mode)
    {
        var options = $"COUNT {k} EF {ef} {mode}";
        byte[][] commands = [.. Enumerable.Range(0, Dataset.Queries).Select(query => Command("VSIM", data.Query(query), options))];
        return Task.FromResult<VectorSearch>(async (client, query) =>
            [.. (await connections[client].CallForValuesAsync(commands[query], replies: 1))[0].Select(int.Parse)]);
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(connections, connection => connection.Dispose());
        return process.DisposeAsync();
    }

    private static async Task<Version> VersionAsync(string program) =>
        Version.Parse((await PeerProcess.RunAsync(TimeSpan.FromSeconds(30), program, "--version")).Split("v=")[1].Split(' ')[0]);

    private static byte[] Command(string name, ReadOnlyMemory<float> vector, string options) =>
        RespConnection.Encode([.. Words($"{name} vectors FP32"), MemoryMarshal.AsBytes(vector.Span).ToArray(), .. Words(options)]);

    private static byte[][] Words(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.ASCII.GetBytes)];
}
