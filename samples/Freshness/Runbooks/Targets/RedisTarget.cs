using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Launcher;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>A vector set of Redis or Garnet, quantized to int8. The commands of a batch are pipelined.</summary>
internal sealed class RedisTarget(TargetSpec spec, int ef, string folder) : Target
{
    // Writes that queue up must not take the connections of searches.
    private readonly SemaphoreSlim _writers = new(2), _readers = new(16);
    private readonly ConcurrentStack<RespConnection> _idle = new();
    private readonly string _host = spec.Address?.IdnHost ?? "127.0.0.1";
    private readonly int _port = spec.Address?.Port ?? ReservedPorts.Take();
    private string _index = "";

    public override double VectorError => 0.1;

    public override async Task OpenAsync(CancellationToken ct)
    {
        if (spec.Address is null)
        {
            await Start(folder, [.. spec.Command, "--bind", _host, "--port", $"{_port}"])
                .WaitUntilReadyAsync(line => line.Contains("Ready to accept connections", StringComparison.Ordinal), TimeLimit, ct);
        }

        Disconnect();
        var replies = await CallAsync(
            _readers, [Command("INFO server"), Command("CONFIG GET appendonly"), Command("CONFIG GET appendfsync")], ct);
        var info = replies[0].Select(line => line.Split(':')).ToLookup(parts => parts[0], parts => parts[^1]);
        var garnet = info["garnet_version"].FirstOrDefault();

        // Redis's default M gives 32 links on the lowest layer. Garnet's graph has only one layer.
        _index = $"Q8 EF 200 M {(garnet is null ? 16 : 32)}";
        Description = $"{(garnet is null ? $"Redis {info["redis_version"].First()}" : $"Garnet {garnet}")}, vector set, {_index}";
        IsDurable = replies[1] is [_, "yes"];
        Durability = !IsDurable ? "not durable"
            : replies[2] is [_, "always"] ? "syncs every write"
            : "logs every write, may sync later";

        // Fails if the server has no vector sets.
        await CallAsync(_readers, [Command("VCARD runbook_probe")], ct);
    }

    public override Task WriteAsync(int[] keys, float[][] vectors, bool mayExist, CancellationToken ct) =>
        CallAsync(_writers, [.. keys.Zip(vectors, (key, vector) => Command("VADD", vector, $"{key} {_index}"))], ct);

    public override Task DeleteAsync(int[] keys, CancellationToken ct) =>
        CallAsync(_writers, [.. keys.Select(key => Command($"VREM {Name} {key}"))], ct);

    public override async Task<IReadOnlyList<long>> SearchAsync(float[] query, CancellationToken ct) =>
        Parse<long>((await CallAsync(_readers, [Command("VSIM", query, $"COUNT {Scorer.K} EF {ef}")], ct))[0]);

    public override async Task<long> CountAsync(CancellationToken ct) =>
        Parse<long>((await CallAsync(_readers, [Command($"VCARD {Name}")], ct))[0])[0];

    public override async Task<Dictionary<int, float[]>> ReadAsync(int[] keys, bool withVectors, CancellationToken ct)
    {
        var name = withVectors ? "VEMB" : "VISMEMBER";
        var replies = await CallAsync(_readers, [.. keys.Select(key => Command($"{name} {Name} {key}"))], ct);
        return keys.Zip(replies).Where(row => row.Second is not ([] or ["0"]))
            .ToDictionary(row => row.First, row => withVectors ? Parse<float>(row.Second) : []);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Disconnect();
        _writers.Dispose();
        _readers.Dispose();
    }

    protected override Task DropAsync(CancellationToken ct) => CallAsync(_writers, [Command($"DEL {Name}")], ct);

    private static T[] Parse<T>(List<string> reply)
        where T : IParsable<T> => [.. reply.Select(text => T.Parse(text, CultureInfo.InvariantCulture))];

    private static byte[][] Words(string text) => [.. text.Split(' ').Select(Encoding.ASCII.GetBytes)];

    private static byte[] Command(string text) => RespConnection.Encode(Words(text));

    private byte[] Command(string name, float[] vector, string options) =>
        RespConnection.Encode([.. Words($"{name} {Name} FP32"), MemoryMarshal.AsBytes(vector.AsSpan()).ToArray(), .. Words(options)]);

    private async Task<List<string>[]> CallAsync(SemaphoreSlim slots, byte[][] commands, CancellationToken ct)
    {
        await slots.WaitAsync(ct);
        RespConnection? connection = null;
        try
        {
            connection = _idle.TryPop(out var idle) ? idle : await RespConnection.OpenAsync(_host, _port, ct);
            var replies = await connection.CallForValuesAsync(commands.SelectMany(bytes => bytes).ToArray(), commands.Length)
                .WaitAsync(TimeLimit, ct);
            _idle.Push(connection);
            return replies;
        }
        catch
        {
            connection?.Dispose();
            throw;
        }
        finally
        {
            slots.Release();
        }
    }

    private void Disconnect()
    {
        while (_idle.TryPop(out var connection))
        {
            connection.Dispose();
        }
    }
}
