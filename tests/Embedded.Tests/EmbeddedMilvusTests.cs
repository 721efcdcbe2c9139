using System.Collections.Concurrent;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host;

namespace MiniMilvus.Embedded.Tests;

public sealed class EmbeddedMilvusTests : IDisposable
{
    private static readonly EmbeddedMilvusOptions s_options = new() { Settings = AnyDisk.Settings };

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Embedded_database_and_server_open_each_others_folder()
    {
        await using (var db = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options))
        {
            await InsertAsync(await CreateAsync(db.Client), 1, 2);
        }

        var options = TestHost.In(_folder.Path);
        await using (var server = await MiniMilvusServer.StartAsync(options, default))
        {
            using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"));
            Assert.Equal([1, 2], await SearchAsync(client));
            await InsertAsync(client.GetCollection("points"), 3);
        }

        await using var again = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        Assert.Equal([1, 2, 3], await SearchAsync(again.Client));
    }

    [Fact]
    [System.Runtime.Versioning.SupportedOSPlatform("linux")]
    public async Task New_folder_is_private_to_its_owner()
    {
        Tools.RequireLinux();
        var data = Path.Combine(_folder.Path, "data");

        await using var db = await EmbeddedMilvus.OpenAsync(data, s_options);

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(data));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Second_open_of_a_folder_is_rejected_and_the_first_continues()
    {
        await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        var points = await CreateAsync(db.Client);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => EmbeddedMilvus.OpenAsync(_folder.Path));

        Assert.Equal(ErrorKind.Conflict, error.Kind);
        Assert.Contains("through a server", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<MiniMilvusException>(() => EmbeddedMilvus.OpenAsync(_folder.Path)); // The failure kept the lock.
        await InsertAsync(points, 1);
        Assert.Equal([1], await SearchAsync(db.Client));
    }

    [Fact]
    public async Task Temporary_databases_are_independent_and_deleted_on_disposal()
    {
        await using var other = await EmbeddedMilvus.OpenTemporaryAsync(s_options);
        var db = await EmbeddedMilvus.OpenTemporaryAsync(s_options);
        await CreateAsync(db.Client);
        Assert.False(await other.Client.HasCollectionAsync("points"));

        await db.DisposeAsync();
        await db.DisposeAsync();

        Assert.False(Directory.Exists(db.Folder));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => db.Client.HasCollectionAsync("points"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Every_write_acknowledged_during_disposal_survives()
    {
        var db = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        var points = await CreateAsync(db.Client);
        var writes = Enumerable.Range(0, 50).Select(id => InsertAsync(points, id)).ToList();
        await writes[0];

        await db.DisposeAsync();

        await Task.WhenAll(writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await using var again = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        var acknowledged = writes.Index().Where(w => w.Item.IsCompletedSuccessfully).Select(w => (long)w.Index).ToHashSet();
        Assert.Subset((await SearchAsync(again.Client)).ToHashSet(), acknowledged);
    }

    [Fact]
    public async Task Cancelled_call_fails_as_it_does_over_a_connection()
    {
        await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);

        var error = await Assert.ThrowsAsync<RpcException>(() => db.Client.GetVersionAsync(new CancellationToken(canceled: true)));

        Assert.Equal(StatusCode.Cancelled, error.StatusCode);
    }

    [Fact]
    public async Task Engine_does_not_run_on_the_callers_synchronization_context()
    {
        var (previous, frozen) = (SynchronizationContext.Current, new FrozenContext());
        SynchronizationContext.SetSynchronizationContext(frozen);
        var opening = EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        SynchronizationContext.SetSynchronizationContext(previous);

        Assert.Same(opening, await Task.WhenAny(opening, frozen.Used.Task));
        await using var db = await opening;
        await InsertAsync(await CreateAsync(db.Client), 1);
        Assert.False(frozen.Used.Task.IsCompleted);
    }

    [Fact]
    public async Task Container_opens_the_database_with_its_logger_and_closes_it()
    {
        var logs = new CategoryRecorder();
        var services = new ServiceCollection().AddLogging(l => l.SetMinimumLevel(LogLevel.Debug).AddProvider(logs));
        using (var provider = services.AddEmbeddedMilvus(_folder.Path, s_options).BuildServiceProvider())
        {
            await InsertAsync(await CreateAsync(provider.GetRequiredService<MilvusClient>()), 1);
        }

        Assert.Contains(logs.Categories, c => c.StartsWith("MiniMilvus.Proxy", StringComparison.Ordinal));
        await using var again = await EmbeddedMilvus.OpenAsync(_folder.Path, s_options);
        Assert.Equal([1], await SearchAsync(again.Client));
    }

    [Fact]
    public async Task Slow_read_reaches_the_applications_logger()
    {
        var logs = new CategoryRecorder();
        using var loggers = LoggerFactory.Create(l => l.AddProvider(logs));
        var options = new EmbeddedMilvusOptions
        {
            LoggerFactory = loggers,
            Settings = [.. s_options.Settings, new("Proxy:SlowReadTime", "00:00:00")],
        };
        await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, options);
        await CreateAsync(db.Client);
        Assert.DoesNotContain("MiniMilvus.SlowReads", logs.Categories);

        await SearchAsync(db.Client);
        Assert.Contains("MiniMilvus.SlowReads", logs.Categories);
    }

    [Fact]
    public async Task Settings_take_effect()
    {
        var options = new EmbeddedMilvusOptions { Settings = [new("Coordinator", null), new("Coordinator:PChannels", "3")] };
        await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, options);

        Assert.Equal(3, Directory.GetDirectories(Path.Combine(_folder.Path, "logs")).Length);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Writes_are_rejected_when_the_databases_own_memory_reaches_the_limit()
    {
        // The parts may exceed the total, so only the total can reject a write.
        string[] parts = ["QueryNode:GrowingBytesMax", "StreamingNode:TailBufferBytes"];
        await using var db = await EmbeddedMilvus.OpenAsync(_folder.Path, new()
        {
            Settings =
                [.. AnyDisk.Settings, new("MemoryBytesMax", "1000000"), .. parts.Select(p => KeyValuePair.Create(p, (string?)"99000000"))],
            Client = new() { Retry = MilvusRetryPolicy.None },
        });
        var points = await CreateAsync(db.Client);
        await InsertAsync(points, [.. Enumerable.Range(0, 70_000).Select(id => (long)id)]);

        var error = await Assert.ThrowsAsync<MilvusException>(() => InsertAsync(points, -1));

        Assert.Contains("expected free memory", error.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await SearchAsync(db.Client))[0]);
    }

    [Theory]
    [InlineData("MemoryBytesMaxx", "1", "no such setting")]
    [InlineData("MemoryBytesMax", "much", "expected a whole number")]
    [InlineData("grpcPort", "1", "does not apply")]
    [InlineData("Common:Security:AuthorizationEnabled", "true", "does not apply")]
    public async Task Invalid_setting_is_rejected_before_the_folder_is_touched(string key, string value, string expected)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => EmbeddedMilvus.OpenAsync(_folder.Path, new() { Settings = [new(key, value)] }));

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }

    private static async Task<MilvusCollection> CreateAsync(MilvusClient client)
    {
        var points = await client.CreateCollectionAsync(
            "points", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        await points.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
        await points.LoadAsync();
        await points.WaitForCollectionLoadAsync();
        return points;
    }

    private static Task InsertAsync(MilvusCollection points, params long[] ids) => points.InsertAsync(
        [FieldData.Create("id", ids), FieldData.CreateFloatVector("vector", ids.SelectMany(id => new float[] { id, 0 }).ToArray(), 2)]);

    private static async Task<IReadOnlyList<long>> SearchAsync(MilvusClient client)
    {
        var strong = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong };
        ReadOnlyMemory<float> origin = new float[2];
        return (await client.GetCollection("points").SearchAsync("vector", [origin], SimilarityMetricType.L2, 100, strong)).Ids.LongIds!;
    }

    /// <summary>A blocked UI thread: it never runs what is posted to it.</summary>
    private sealed class FrozenContext : SynchronizationContext
    {
        public TaskCompletionSource Used { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void Post(SendOrPostCallback d, object? state) => Used.TrySetResult();
    }

    private sealed class CategoryRecorder : ILoggerProvider
    {
        public ConcurrentQueue<string> Categories { get; } = new();

        public ILogger CreateLogger(string categoryName) => new Recorder(categoryName, Categories);

        public void Dispose()
        {
        }

        private sealed class Recorder(string category, ConcurrentQueue<string> categories) : ILogger
        {
            public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

            public bool IsEnabled(LogLevel logLevel) => true;

            public void Log<TState>(
                LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
                categories.Enqueue(category);
        }
    }
}
