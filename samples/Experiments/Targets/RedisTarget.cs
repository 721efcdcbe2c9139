using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>Vector sets of Redis or Garnet, quantized to int8. The commands of a batch are pipelined.</summary>
internal sealed class RedisTarget(string? folder, string[] command, Uri? address = null) : Target(folder)
{
    // Writes that queue up must not take the connections of searches.
    private readonly SemaphoreSlim _writers = new(2), _readers = new(16);
    private readonly ConcurrentStack<RespConnection> _idle = new();
    private readonly string _host = address?.IdnHost ?? "127.0.0.1";
    private readonly int _port = address?.Port ?? ReservedPorts.Take();
    private bool _isGarnet, _isLogged;

    public override double VectorError => 0.1;

    /// <summary>By default a search runs on another thread. NOTHREAD saves that switch, but uses only one core.</summary>
    public override IReadOnlyList<string> Modes => ["", "NOTHREAD"];

    public static async Task<string> FindAsync() => TargetSpec.Find("redis-server", "redis-server") is var program
        && Version.Parse((await RunToolAsync(program, "--version")).Split("v=")[1].Split(' ')[0]).Major >= 8
            ? program
            : throw TargetSpec.Missing("Redis 8 or later", "redis-server");

    /// <summary>The first write creates a set. This fails if the server has no vector sets.</summary>
    public override Task CreateAsync(Table table, CancellationToken ct) => CountAsync(table, ct);

    /// <summary>CAS moves the search for a row's neighbors to another thread, so that loading uses all cores.</summary>
    public override async Task LoadAsync(Table table, int rows, Func<long, float[]> vectorOf, CancellationToken ct)
    {
        await WriteAsync(table, [0], [vectorOf(0)], mayExist: false, ct); // Concurrent commands must not race to create the set.
        await InBatchesAsync(
            1, rows, 50, inFlight: 8, keys => CallAsync(_readers, [.. keys.Select(k => Add(table, k, vectorOf(k), "CAS"))], ct));
    }

    public override async Task CheckpointAsync(CancellationToken ct)
    {
        // An automatic rewrite that is still running lacks the last rows.
        foreach (var text in command.Contains("--appendonly") ? ["PING", "BGREWRITEAOF"] : Array.Empty<string>())
        {
            await CallAsync(_writers, [Command(text)], ct);
            while ((await CallAsync(_readers, [Command("INFO persistence")], ct))[0].Contains("aof_rewrite_in_progress:1"))
            {
                await Task.Delay(PollInterval, ct);
            }
        }
    }

    /// <summary>Redis 8.8.0 does not log a VADD that overwrites an element, so a durable update removes the element first.</summary>
    public override async Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
    {
        byte[][] adds = [.. keys.Zip(vectors, (key, vector) => Add(table, key, vector, ""))];
        await CallAsync(_writers, !(mayExist && _isLogged) ? adds
            : [Command("MULTI"), .. keys.Select(key => Command($"VREM {table.Name} {key}")), .. adds, Command("EXEC")], ct);
        return 0;
    }

    public override async Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct)
    {
        await CallAsync(_writers, [.. keys.Select(key => Command($"VREM {table.Name} {key}"))], ct);
        return 0;
    }

    public override async Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct) =>
        Parse<long>((await CallAsync(
            _readers, [Command($"VSIM {table.Name}", query, $"COUNT {options.Limit} EF {options.Ef} {options.Mode}")], ct))[0]);

    public override async Task<long> CountAsync(Table table, CancellationToken ct) =>
        Parse<long>((await CallAsync(_readers, [Command($"VCARD {table.Name}")], ct))[0])[0];

    public override async Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct)
    {
        var name = withVectors ? "VEMB" : "VISMEMBER";
        var replies = await CallAsync(_readers, [.. keys.Select(key => Command($"{name} {table.Name} {key}"))], ct);
        return keys.Zip(replies).Where(row => row.Second is not ([] or ["0"]))
            .ToDictionary(row => row.First, row => withVectors ? Parse<float>(row.Second) : []);
    }

    public override Task DropAsync(Table table, CancellationToken ct) => CallAsync(_writers, [Command($"DEL {table.Name}")], ct);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Disconnect();
        _writers.Dispose();
        _readers.Dispose();
    }

    protected override Task<string[]> PrepareAsync(string folder, CancellationToken ct) =>
        Task.FromResult<string[]>([.. command, "--bind", _host, "--port", $"{_port}"]);

    /// <summary>DBSIZE fails while the server loads its data.</summary>
    protected override async Task ConnectAsync(CancellationToken ct)
    {
        Disconnect();
        var replies = await CallAsync(
            _readers, [Command("INFO server"), Command("CONFIG GET appendonly"), Command("CONFIG GET appendfsync"), Command("DBSIZE")], ct);
        var info = replies[0].Select(line => line.Split(':')).ToLookup(parts => parts[0], parts => parts[^1]);
        (_isGarnet, _isLogged) = (info.Contains("garnet_version"), replies[1] is [_, "yes"]);
        Name = _isGarnet ? $"Garnet {info["garnet_version"].First()}" : $"Redis {info["redis_version"].First()}";
        Configuration = "vector set, int8; " + (!_isLogged ? "not durable"
            : replies[2] is [_, "always"] ? "syncs every write (appendfsync always); updates with MULTI, VREM, VADD, EXEC"
            : "logs every write, may sync later");
    }

    private static T[] Parse<T>(List<string> reply)
        where T : IParsable<T> => [.. reply.Select(text => T.Parse(text, CultureInfo.InvariantCulture))];

    private static byte[][] Words(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.ASCII.GetBytes)];

    private static byte[] Command(string text) => RespConnection.Encode(Words(text));

    /// <summary>Redis has 2M links on the lowest layer. Garnet's graph has only one layer.</summary>
    private byte[] Add(Table table, long key, float[] vector, string mode) => Command($"VADD {table.Name}", vector,
        $"{key} {mode} Q8 EF {table.Index.Parameters["efConstruction"]} M {table.Index.Parameters["M"] * (_isGarnet ? 2 : 1)}");

    private static byte[] Command(string name, float[] vector, string options) =>
        RespConnection.Encode([.. Words($"{name} FP32"), MemoryMarshal.AsBytes(vector.AsSpan()).ToArray(), .. Words(options)]);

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
