using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Cache;

/// <summary>A cache on a simulated disk and one thread. The world itself is the bucket, whose replies a test can delay or fail.</summary>
internal sealed class CacheWorld : IObjectStore, IDisposable
{
    public const int Block = 4096;
    private readonly MemoryObjectStore _objects = new();
    private readonly Random _random = new(1);
    private readonly int _thread = Environment.CurrentManagedThreadId;

    public CacheWorld(long diskBytes = 1 << 30, long memoryBytes = 0, long volumeBytes = 1L << 40)
    {
        Disk = new SimulatedDisk(Steps.Time, 1, volumeBytes);
        Options = new CacheOptions { DiskBytesMax = diskBytes, MemoryBytesMax = memoryBytes };
        Restart();
    }

    public Stepper Steps { get; } = new();
    public SimulatedDisk Disk { get; }
    public CacheOptions Options { get; set; }
    public CachingObjectStore Cache { get; private set; } = null!;
    public List<string> Requests { get; } = [];
    public int InFlight { get; private set; }
    public Func<string, Task> BeforeReply { get; set; } = _ => Task.CompletedTask;
    public string[] Files => [.. Steps.Run(Disk.Mount().ListFilesAsync("files", default)).Select(name => $"files/{name}")];

    public void Restart(string deployment = "", IDisk? disk = null)
    {
        Disk.Kill();
        Cache?.Dispose();
        Cache = Steps.Run(
            CachingObjectStore.OpenAsync(this, deployment, disk ?? Disk.Mount(), Options, Steps.Time, NullLogger.Instance, default));
    }

    public byte[] Put(string key, int bytes = Block)
    {
        var (content, pattern) = (new byte[bytes], new byte[1021]);
        _random.NextBytes(pattern);
        for (var at = 0; at < bytes; at += pattern.Length)
        {
            pattern.AsSpan(0, Math.Min(pattern.Length, bytes - at)).CopyTo(content.AsSpan(at));
        }

        Steps.Run(PutAsync(key, new(content), PutCondition.Always, default));
        return content;
    }

    public TaskCompletionSource Hold(Func<string, bool>? which = null)
    {
        var release = new TaskCompletionSource();
        BeforeReply = request => which?.Invoke(request) ?? true ? release.Task : Task.CompletedTask;
        return release;
    }

    public FileView? Map(string key) => Steps.Run(Cache.TryMapAsync(key, default));

    public IDiskFile Open(string path) => Steps.Run(Disk.Mount().OpenAsync(path, DiskOpenMode.OpenOrCreate, default));

    /// <summary>Reads and checks an object, and returns the number of requests that this took.</summary>
    public int Read(string key, string how = "get")
    {
        var before = Requests.Count;
        Steps.Run(ReadAsync(key, how));
        return Requests.Count - before;
    }

    public async Task ReadAsync(string key, string how, CancellationToken ct = default)
    {
        using var found = how switch
        {
            "view" => await Cache.ViewAsync(key, ct),
            "range" => FileView.Of(await Cache.GetRangeAsync(key, 10, 100, ct)),
            _ => FileView.Of(await Cache.GetAsync(key, ct)),
        };
        var expected = await _objects.GetAsync(key, CancellationToken.None);
        Assert.True(found.Bytes.Span.SequenceEqual(how == "range" ? expected.Span.Slice(10, 100) : expected.Span), $"{how} of {key}");
    }

    public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        await ReplyAsync($"get {key}", await _objects.GetAsync(key, ct), ct);

    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        await ReplyAsync($"range {key} {offset}", await _objects.GetRangeAsync(key, offset, bytes, ct), ct);

    public async ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) =>
        await ReplyAsync($"head {key}", await _objects.HeadAsync(key, ct), ct);

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
        _objects.PutAsync(key, content, condition, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _objects.ListAsync(prefix, ct);

    public ValueTask DeleteAsync(string key, CancellationToken ct) => _objects.DeleteAsync(key, ct);

    public void Dispose()
    {
        Cache.Dispose();
        Steps.Dispose();
    }

    private async Task<T> ReplyAsync<T>(string request, T reply, CancellationToken ct)
    {
        Assert.Equal(_thread, Environment.CurrentManagedThreadId);
        Requests.Add(request);
        InFlight++;
        try
        {
            await BeforeReply(request).WaitAsync(ct);
            return reply;
        }
        finally
        {
            InFlight--;
        }
    }
}
